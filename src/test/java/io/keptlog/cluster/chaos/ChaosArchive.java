// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import io.keptlog.archive.ArchiveCheck;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.cluster.chaos.History.Payloads;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.journal.OffsetRecord;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;

/**
 * The archive of a run. For each partition, a worker writes a result with the durability {@code archived} or without, and then stores an offset in another
 * partition. Afterwards, every commit is held against what the workers were told.
 */
final class ChaosArchive implements AutoCloseable {
    static final String WORKER = "worker";
    private static final Duration HEALED = Duration.ofMinutes(2);

    private final History known;
    private final HistoryFile file;
    private final String url;
    private final ObjectStore store;
    private final Commits commits;
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final Queue<Receipt> receipts = new ConcurrentLinkedQueue<>();

    /** Where the result ends that was written before a worker stored this offset. */
    private final Map<Job, Long> results = new ConcurrentHashMap<>();

    private volatile boolean stopped;
    private long newestSeen;

    /** @param commit the newest one just after the receipt came */
    private record Receipt(int slot, long endOffset, long commit) {}

    private record Job(int slot, long offset) {}

    ChaosArchive(ChaosPlan plan, History known, HistoryFile file) throws IOException {
        this.known = known;
        this.file = file;
        url = Files.createDirectory(plan.directory().resolve("archive")).toUri().toString();
        store = ArchiveUrl.parse(url).open();
        commits = new Commits(store);
        ArchiveMarker.init(store);
    }

    /** A write must end before its client gives up. */
    List<String> settings() {
        return List.of(
                "--keptlog.archive.url=" + url,
                "--keptlog.archive.interval=1s",
                "--keptlog.archive.write-timeout=5s",
                "--keptlog.sqs.master-secret=none");
    }

    void start(List<Client> brokers, long seed) {
        for (int slot = 0; slot < ChaosPlan.SLOTS; slot++) {
            int s = slot;
            threads.execute(() -> {
                try {
                    work(s, brokers, new Random(seed * 53 + s));
                } catch (IOException | RuntimeException | AssertionError e) {
                    known.violation("the worker of slot " + s + " failed: " + e);
                }
            });
        }
    }

    private static int resultSlot(int slot) {
        return (slot + 1) % ChaosPlan.SLOTS;
    }

    private void work(int slot, List<Client> brokers, Random random) throws IOException {
        for (long number = 0, offset = 0; !stopped; number++) {
            Client broker = brokers.get(random.nextInt(brokers.size()));
            long end = send(
                    broker, resultSlot(slot), Payloads.name('a', resultSlot(slot), 0, number), random.nextInt(10) == 0);
            if (end > 0 && offset < known.end(slot)) {
                results.put(new Job(slot, offset), end);
                broker.storeOffset(ChaosPlan.topic(slot), ChaosPlan.partition(slot), WORKER, offset++);
            }
            Await.pause(1 + random.nextInt(2 * Clients.PAUSE_MAX_MILLIS));
        }
    }

    /** @return the offset after the message; 0 without a receipt */
    private long send(Client broker, int slot, String name, boolean archived) throws IOException {
        known.sent(name);
        String[] headers = archived ? new String[] {"Keptlog-Durability", "archived"} : new String[0];
        Reply reply =
                file.append(WORKER, slot, List.of(name), () -> Clients.produce(broker, slot, List.of(name), headers));
        if (reply.status() != 201) {
            if (reply.status() / 100 == 4) {
                known.violation("refused what is right: " + name + ": " + reply);
            }
            return 0;
        }
        long end = reply.number("/confirmations/0/end_offset");
        known.acknowledged(slot, end - 1, name);
        long archivedEnd = reply.number("/confirmations/0/archived_end_offset");
        if (archived && archivedEnd < end) {
            known.violation("an archived receipt ends too early: " + reply);
        }
        if (archivedEnd > 0) {
            receipts.add(new Receipt(slot, archivedEnd, newestCommit()));
        }
        return end;
    }

    /** Without a listing, which would take long in a long run. */
    private synchronized long newestCommit() throws IOException {
        while (commits.exists(newestSeen + 1)) {
            newestSeen++;
        }
        return newestSeen;
    }

    /** Ends the workers. */
    @Override
    public void close() {
        stopped = true;
        threads.close();
    }

    /** Returns when the archive has a complete moment from after this call. Call it when nobody else writes any more. */
    void awaitEverything(List<Client> brokers) {
        var number = new AtomicLong();
        for (Client broker : brokers) {
            Await.until("a complete commit", HEALED, () -> {
                // The first write may get into a commit that has begun already.
                for (int twice = 0; twice < 2; twice++) {
                    if (send(broker, 0, Payloads.name('a', 0, 1, number.getAndIncrement()), true) == 0) {
                        return false;
                    }
                }
                return commits.state(commits.span().newest())
                        .manifest()
                        .summary()
                        .incomplete()
                        .isEmpty();
            });
        }
    }

    /** Checks every commit, and returns a line for the report. */
    String check() throws IOException {
        ArchiveCheck.run(store, Restore.Listener.NONE)
                .findings()
                .forEach(finding -> known.violation("archive: " + finding));
        Map<Long, List<Receipt>> byCommit = receipts.stream().collect(Collectors.groupingBy(Receipt::commit));
        long newest = commits.span().newest();
        long[] before = new long[ChaosPlan.SLOTS];
        int incomplete = 0;
        Commits.State state = null;
        for (long number = 1; number <= newest; number++) {
            state = Commits.after(state, commits.read(number));
            long[] ends = new long[ChaosPlan.SLOTS];
            state.manifest().logs().forEach((ref, log) -> {
                if (hasSlot(ref)) {
                    ends[slot(ref)] = log.endOffset();
                }
            });
            for (int slot = 0; slot < ends.length; slot++) {
                if (ends[slot] < before[slot]) {
                    known.violation("commit " + number + " has less of slot " + slot + " than the one before it");
                }
            }
            for (Receipt receipt : byCommit.getOrDefault(number, List.of())) {
                if (ends[receipt.slot] < receipt.endOffset) {
                    known.violation("not in the archive: " + receipt + ", which ends at " + ends[receipt.slot]);
                }
            }
            checkOffsets(number, state.manifest(), ends);
            incomplete += state.manifest().summary().incomplete().isEmpty() ? 0 : 1;
            before = ends;
        }
        if (byCommit.containsKey(0L) || results.isEmpty()) {
            known.violation("a receipt came before the first commit, or no worker got anything done");
        }
        return "archive: " + newest + " commits, " + incomplete + " without all partitions; " + receipts.size()
                + " receipts and " + results.size() + " results checked";
    }

    /** Also those that a later record of the commit replaces, because they were true at an earlier moment. */
    private void checkOffsets(long number, Manifest manifest, long[] ends) throws IOException {
        for (byte[] bytes : manifest.offsets().decompress().records()) {
            for (OffsetRecord record : OffsetRecord.decode(bytes)) {
                int slot = slot(record.incarnation().ref());
                boolean ahead = hasSlot(record.incarnation().ref())
                        && record.type() == OffsetRecord.Type.STORE
                        && (record.offset() >= ends[slot]
                                || (WORKER.equals(record.consumer().name())
                                        && results.get(new Job(slot, record.offset())) > ends[resultSlot(slot)]));
                if (ahead) {
                    known.violation("commit " + number + " has an offset ahead of its messages " + Arrays.toString(ends)
                            + ": " + record);
                }
            }
        }
    }

    /** The queues are in a later stream. */
    private static boolean hasSlot(PartitionRef ref) {
        return ref.streamId() == 0;
    }

    private static int slot(PartitionRef ref) {
        return ref.topicId() * ChaosPlan.PARTITIONS + ref.partitionId();
    }
}
