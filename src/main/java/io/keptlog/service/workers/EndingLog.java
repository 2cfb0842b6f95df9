// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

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
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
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

    private final Catalog catalog;
    private final DetailFiles files;
    private final InstantSource clock;
    private final ConcurrentLinkedQueue<Waiting> waiting = new ConcurrentLinkedQueue<>();
    private final AtomicLong waitingBytes = new AtomicLong();
    private final ReentrantLock writing = new ReentrantLock();
    private final PeriodicTask writer = new PeriodicTask("job-endings", WRITE_EVERY, this::write);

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
            long incarnation, long offset, long timeMillis, JobEnd end, int deliveries, @Nullable Worker worker) {}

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
        PartitionRef ref = source.partition.ref();
        NamedGroup group = NamedGroup.find(catalog.state(), ref.streamId(), ref.topicId(), source.groupId);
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
            LOG.debug("The details of finished jobs were not kept: partition={} group={}", ref, source.groupId, e);
        }
    }

    /**
     * Returns the newest detail that this server has of each of these jobs.
     *
     * @param endedMillis the Unix time at which they have ended, which shortens the search; null if it is not known
     */
    List<Detail> find(String groupName, List<Job> jobs, @Nullable Long endedMillis) {
        write();
        Map<Long, TreeSet<Long>> wanted = jobs.stream()
                .collect(Collectors.groupingBy(
                        Job::incarnation, Collectors.mapping(Job::offset, Collectors.toCollection(TreeSet::new))));
        var found = new ArrayList<Detail>();
        try {
            files.search(groupName, endedMillis, record -> {
                long incarnation = EndingCodec.incarnation(record);
                TreeSet<Long> offsets = wanted.get(incarnation);
                if (offsets != null
                        && !offsets.isEmpty()
                        && (endedMillis == null || EndingCodec.firstMillis(record) <= endedMillis)) {
                    EndingCodec.decode(record).reversed().stream()
                            .filter(ending -> endedMillis == null || ending.timeMillis() == endedMillis)
                            .forEach(ending -> take(incarnation, ending, offsets, found));
                }
                return found.size() < jobs.size();
            });
        } catch (IOException e) {
            LOG.debug("The details of finished jobs cannot be read: group={}", groupName, e);
        }
        return found;
    }

    private static void take(long incarnation, Ending ending, TreeSet<Long> wanted, List<Detail> found) {
        for (Ending.Run run : ending.runs()) {
            SortedSet<Long> offsets = wanted.subSet(run.fromOffset(), run.toOffset());
            offsets.forEach(offset -> found.add(new Detail(
                    incarnation, offset, ending.timeMillis(), ending.end(), run.deliveries(), ending.worker())));
            offsets.clear();
        }
    }

    /** Deletes the details of deleted groups and purged topics, and old ones. */
    public void cleanUp() {
        NamedGroup.cleanUp(files, catalog, clock.millis());
    }
}
