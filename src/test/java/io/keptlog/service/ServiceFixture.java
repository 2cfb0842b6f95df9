// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import static io.keptlog.storage.TestLogs.soon;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.durability.DurabilityStrategy.DurabilityStrategies;
import io.keptlog.durability.DurabilityStrategy.PersistedStrategy;
import io.keptlog.durability.DurabilityStrategy.ReplicatedStrategy;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.carry.Carrier;
import io.keptlog.service.carry.Needs;
import io.keptlog.service.carry.RetriedCopies;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.CatalogService.TopicView;
import io.keptlog.service.catalog.DeletionWorker;
import io.keptlog.service.catalog.PartitionCreator;
import io.keptlog.service.catalog.TopicOption.TopicSettings;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.GroupStarts;
import io.keptlog.service.read.OffsetService;
import io.keptlog.service.read.PollService;
import io.keptlog.service.retention.DiskSpace;
import io.keptlog.service.retention.RetentionService;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.send.ProduceService.Partitioning;
import io.keptlog.service.users.UserService.PasswordHashing;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLogs;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.TestLogs;
import io.keptlog.storage.UpgradingCatalog;
import io.keptlog.storage.file.FaultyFiles;
import io.keptlog.storage.file.InterceptedFiles.Call;
import io.keptlog.storage.file.SimulatedFiles;
import io.keptlog.storage.journal.FileOffsetStore;
import io.keptlog.storage.log.format.PartitionPaths;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;

/** All use cases over the file store on a simulated disk, with a clock that tests turn by hand. */
public final class ServiceFixture implements AutoCloseable {
    public static final int GROUPS_PER_TOPIC = 20;
    public static final Duration TIMEOUT = Duration.ofSeconds(30);
    /** Stores passwords as they are, because hashing them is slow. */
    public static final PasswordHashing NO_HASHING = new PasswordHashing() {
        @Override
        public String hash(String password) {
            return password;
        }

        @Override
        public boolean matches(String password, String hash) {
            return password.equals(hash);
        }
    };

    private final AtomicReference<Instant> now = new AtomicReference<>(Instant.parse("2026-11-30T10:00:00Z"));
    public final InstantSource clock = now::get;
    public final SimulatedFiles disk = new SimulatedFiles(1);
    public final FaultyFiles files = new FaultyFiles(disk);
    public final StoreNode node = StoreNode.simulated(files, clock);
    public final UpgradingCatalog catalogStore = new UpgradingCatalog(node.catalog);
    public final PartitionLogs logs = node.store;
    public final FileOffsetStore offsetStore = node.offsets;
    public final OpenLogs openLogs = new OpenLogs(logs);
    public final DeletionWorker removals = new DeletionWorker(catalogStore, logs, offsetStore);
    public final PartitionCreator creator = new PartitionCreator(catalogStore, logs, openLogs);
    public final ResizeGate resizes = new ResizeGate(catalogStore, CatalogLease.OF_ONE_NODE, clock);
    public final CatalogService catalog =
            new CatalogService(catalogStore, openLogs, creator, resizes, removals, clock, Optional.empty());
    public final DurabilityStrategies strategies =
            new DurabilityStrategies(new ReplicatedStrategy(), new PersistedStrategy());
    public final ProduceService produce = new ProduceService(
            catalogStore, openLogs, ArchiveService.NONE, resizes, strategies, ServiceObserver.NONE, TIMEOUT);
    public final PollService poll =
            new PollService(catalogStore, openLogs, offsetStore, strategies, ServiceObserver.NONE, TIMEOUT);
    public final OffsetService offsets = new OffsetService(catalogStore, openLogs, offsetStore, strategies, TIMEOUT);
    public final GroupStarts starts = new GroupStarts(catalogStore, openLogs, node.reports, clock);
    public final GroupService groups =
            new GroupService(catalogStore, openLogs, offsetStore, starts, clock, GROUPS_PER_TOPIC);
    public final RetentionService retention = retention(catalogStore, ArchiveService.NONE);

    public RetentionService retention(Catalog topics, ArchiveService archive) {
        return new RetentionService(
                topics,
                openLogs,
                offsetStore,
                node.reports,
                archive,
                carrier(ArchiveService.NONE),
                DiskSpace.AMPLE,
                ServiceObserver.NONE,
                clock,
                Duration.ofHours(1));
    }

    /** For topics whose groups do not claim. */
    public Carrier carrier(ArchiveService archive) {
        var nobodyClaims = new ClaimRouter() {
            @Override
            public <R> R call(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline) {
                throw new AssertionError("a group that has never claimed was asked");
            }
        };
        return new Carrier(
                catalogStore,
                openLogs,
                new Needs(catalogStore, nobodyClaims, clock),
                creator,
                archive,
                new RetriedCopies(catalogStore, nobodyClaims),
                new BufferPool());
    }

    public void passes(Duration time) {
        now.updateAndGet(t -> t.plus(time));
    }

    public static Identifier id(long number) {
        return new Identifier.Numeric(number);
    }

    public static TopicSettings settings(Map<String, String> options) {
        return new TopicSettings(
                Map.of("compression_algorithm", "none", "message_expiry", "0", "max_topic_size", "0"), options);
    }

    /** Stream 0 "orders" with topic 0 "events". */
    public TopicView aTopic(int partitionsCount, Map<String, String> options) {
        catalog.createStream("orders", Map.of());
        return catalog.createTopic(id(0), "events", partitionsCount, settings(options));
    }

    /** Produces to partition 0 of that topic. */
    public void produce(String... payloads) {
        produce.produce(id(0), id(0), new Partitioning.PartitionId(0), batch(payloads), null);
    }

    public PartitionLog log(int partition) {
        return logs.find(new PartitionRef(0, 0, partition));
    }

    public Path directory(int partition) {
        return PartitionPaths.inPlace(node.data.root(), new PartitionRef(0, 0, partition))
                .directory();
    }

    public FaultyFiles.Hold holdSyncs() {
        return files.hold(Call.SYNC, path -> true);
    }

    /** Fails every later fsync of a file in this directory. */
    public void failSyncs(Path directory) {
        files.failFrom(Call.SYNC, path -> path.startsWith(directory), 1, () -> new IOException("the disk fails"));
    }

    /** Appends a message to a partition of a replicated topic, and fails its fsync. */
    public void fence(int partition) {
        log(partition).append(batch("never synced"), soon());
        failSyncs(directory(partition));
        TestLogs.refused(ErrorCode.SYNC_FAILED, () -> StoreNode.persist(log(partition)));
    }

    @Override
    public void close() {
        removals.close();
        node.close();
    }

    /** A batch of these payloads. */
    public static MessageBatch batch(String... payloads) {
        var builder = new BatchBuilder(new BufferPool(), 1024);
        for (int i = 0; i < payloads.length; i++) {
            builder.begin();
            byte[] payload = payloads[i].getBytes(StandardCharsets.UTF_8);
            builder.payload(payload, 0, payload.length);
            builder.end(0, i + 1, 0);
        }
        return builder.build();
    }
}
