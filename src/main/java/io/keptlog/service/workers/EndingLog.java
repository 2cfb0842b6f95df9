// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.google.common.collect.Lists;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.claims.Ending;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.Worker;
import io.keptlog.storage.Catalog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps when the jobs of this server's partitions have ended, after how many deliveries, and at which worker. An ending
 * waits in memory for a few seconds, so that an acknowledgement needs no further write. The details are helpful, but
 * harmless to lose: a crash loses the last seconds, and a job's state does not depend on them. Thread-safe.
 */
public final class EndingLog implements Ending.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(EndingLog.class);

    private static final Duration WRITE_EVERY = Duration.ofSeconds(5);

    /**
     * The endings that wait in memory are limited to this size. A write begins early when they reach a quarter of it.
     */
    private static final long WAITING_MAX_BYTES = 4 << 20;

    private static final int ENDING_BYTES = 320;
    private static final int RUN_BYTES = 40;
    private static final int ENDINGS_PER_RECORD = 512;
    private static final int WRITING_WAIT_MILLIS = 500;

    /** A lookup tries so many of the newest endings in memory before it writes them all and searches the files. */
    private static final int RECENT_MAX = 256;

    /** The records of a file can take about a megabyte once they are decoded. */
    private static final int FILES_KEPT_MAX = 4;

    private final Catalog catalog;
    private final DetailFiles files;
    private final InstantSource clock;
    private final ConcurrentLinkedDeque<Waiting> waiting = new ConcurrentLinkedDeque<>();
    private final AtomicLong waitingBytes = new AtomicLong();
    private final ReentrantLock writing = new ReentrantLock();
    private final PeriodicTask writer = new PeriodicTask("job-endings", WRITE_EVERY, this::write);

    /** Senders ask for neighbouring jobs one after the other, and would each read and decode the same file. */
    private final Cache<DetailFiles.Version, List<Stored>> lastRead = Caffeine.newBuilder()
            .maximumSize(FILES_KEPT_MAX)
            .executor(Runnable::run)
            .build();

    private record Source(PartitionSpec partition, int groupId) {}

    private record Waiting(Source source, Ending ending) {
        long bytes() {
            return ENDING_BYTES + (long) RUN_BYTES * ending.runs().size();
        }
    }

    /** Identifies a job of a group. */
    record Job(long incarnation, long offset) {}

    /** The details of one job's end. */
    public record Detail(
            long incarnation,
            long offset,
            long timeMillis,
            JobEnd end,
            int deliveries,
            @Nullable Worker worker) {}

    public EndingLog(Catalog catalog, DetailFiles files, InstantSource clock) {
        this.catalog = catalog;
        this.files = files;
        this.clock = clock;
    }

    public void start() {
        writer.start(WRITE_EVERY);
    }

    public void stop() {
        writer.close();
        write();
    }

    @Override
    public void ended(PartitionSpec partition, int groupId, Ending ending) {
        var one = new Waiting(new Source(partition, groupId), ending);
        long bytes = waitingBytes.addAndGet(one.bytes());
        if (bytes > WAITING_MAX_BYTES) {
            // The disk is stalled, and no worker must wait for it because of these details.
            waitingBytes.addAndGet(-one.bytes());
            return;
        }
        waiting.add(one);
        if (bytes >= WAITING_MAX_BYTES / 4 && bytes - one.bytes() < WAITING_MAX_BYTES / 4) {
            writer.wake();
        }
    }

    /** Writes the endings that wait in memory. Those that cannot be written are dropped. */
    private void write() {
        if (!Deadline.inMillis(WRITING_WAIT_MILLIS).tryLock(writing)) {
            return;
        }
        try {
            takeWaiting().forEach(this::write);
        } finally {
            writing.unlock();
        }
    }

    private Map<Source, List<Ending>> takeWaiting() {
        var taken = new HashMap<Source, List<Ending>>();
        for (long left = waitingBytes.get(); left > 0 && !waiting.isEmpty(); ) {
            Waiting one = waiting.remove();
            taken.computeIfAbsent(one.source, first -> new ArrayList<>()).add(one.ending);
            waitingBytes.addAndGet(-one.bytes());
            left -= one.bytes();
        }
        return taken;
    }

    private void write(Source source, List<Ending> endings) {
        NamedGroup group = groupOf(source);
        if (group == null) {
            return;
        }
        try {
            for (List<Ending> some : Lists.partition(endings, ENDINGS_PER_RECORD)) {
                files.add(
                        group.fileName(),
                        some.getFirst().timeMillis(),
                        EndingCodec.encode(source.partition.incarnation(), some));
            }
        } catch (IOException | KeptlogException e) {
            LOG.debug(
                    "The details of finished jobs were not kept: partition={} group={}",
                    source.partition.ref(),
                    source.groupId,
                    e);
        }
    }

    /**
     * Returns the newest detail that this server has of each of these jobs.
     *
     * @param endedMillis the Unix time at which they have ended, which shortens the search; null if it is not known
     */
    List<Detail> find(String groupName, List<Job> jobs, @Nullable Long endedMillis) {
        Map<Long, TreeSet<Long>> wanted = jobs.stream()
                .collect(Collectors.groupingBy(
                        Job::incarnation, Collectors.mapping(Job::offset, Collectors.toCollection(TreeSet::new))));
        List<Detail> found = takeRecent(groupName, wanted, endedMillis);
        if (found.size() == jobs.size()) {
            return found;
        }
        write();
        try {
            for (DetailFiles.Version file : files.versions(groupName, endedMillis)) {
                for (Stored record : read(file)) {
                    TreeSet<Long> offsets = wanted.get(record.incarnation);
                    if (offsets != null
                            && !offsets.isEmpty()
                            && (endedMillis == null || record.firstMillis <= endedMillis)) {
                        for (Ending ending : record.endings().reversed()) {
                            if (endedMillis == null || ending.timeMillis() == endedMillis) {
                                take(record.incarnation, ending, offsets, found);
                            }
                        }
                    }
                    if (found.size() == jobs.size()) {
                        return found;
                    }
                }
            }
        } catch (IOException e) {
            LOG.debug("The details of finished jobs cannot be read: group={}", groupName, e);
        }
        return found;
    }

    private List<Stored> read(DetailFiles.Version file) throws IOException {
        List<Stored> records = lastRead.getIfPresent(file);
        if (records == null) {
            records = new ArrayList<>();
            for (ByteBuffer record : files.read(file)) {
                records.add(new Stored(record));
            }
            lastRead.put(file, records);
        }
        return records;
    }

    /** A record of a file, which is decoded when a lookup first needs it. */
    private static final class Stored {
        final long incarnation;
        final long firstMillis;
        private final ByteBuffer bytes;
        private volatile @Nullable List<Ending> endings;

        Stored(ByteBuffer bytes) throws IOException {
            this.bytes = bytes;
            incarnation = EndingCodec.incarnation(bytes);
            firstMillis = EndingCodec.firstMillis(bytes);
        }

        List<Ending> endings() throws IOException {
            List<Ending> decoded = endings;
            if (decoded == null) {
                decoded = EndingCodec.decode(bytes.duplicate());
                endings = decoded;
            }
            return decoded;
        }
    }

    /**
     * Finds jobs that have only just ended, and removes them from {@code wanted}. A sender that waits for a result asks
     * at that moment, and should not have to wait for a write and a read of the files.
     */
    private List<Detail> takeRecent(String groupName, Map<Long, TreeSet<Long>> wanted, @Nullable Long endedMillis) {
        var found = new ArrayList<Detail>();
        int jobs = wanted.values().stream().mapToInt(TreeSet::size).sum();
        Iterator<Waiting> newest = waiting.descendingIterator();
        for (int tried = 0; tried < RECENT_MAX && found.size() < jobs && newest.hasNext(); tried++) {
            Waiting one = newest.next();
            long incarnation = one.source.partition.incarnation();
            TreeSet<Long> offsets = wanted.get(incarnation);
            if (offsets != null && (endedMillis == null || one.ending.timeMillis() == endedMillis)) {
                NamedGroup group = groupOf(one.source);
                if (group != null && group.fileName().equals(groupName)) {
                    take(incarnation, one.ending, offsets, found);
                }
            }
        }
        return found;
    }

    private @Nullable NamedGroup groupOf(Source source) {
        PartitionRef ref = source.partition.ref();
        return NamedGroup.find(catalog.state(), ref.streamId(), ref.topicId(), source.groupId);
    }

    private static void take(long incarnation, Ending ending, TreeSet<Long> wanted, List<Detail> found) {
        for (Ending.Run run : ending.runs()) {
            if (wanted.isEmpty() || run.toOffset() <= wanted.first() || run.fromOffset() > wanted.last()) {
                continue;
            }
            SortedSet<Long> offsets = wanted.subSet(run.fromOffset(), run.toOffset());
            offsets.forEach(offset -> found.add(new Detail(
                    incarnation, offset, ending.timeMillis(), ending.end(), run.deliveries(), ending.worker())));
            offsets.clear();
        }
    }

    /** Deletes the details of deleted groups and purged topics, and old ones. */
    public void cleanUp() {
        lastRead.invalidateAll();
        NamedGroup.cleanUp(files, catalog, clock.millis());
    }
}
