// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.Mockito.mock;

import io.keptlog.cluster.ownership.Brokers;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.cluster.ownership.FormatUpgrade;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.message.ScheduleStamp;
import io.keptlog.storage.CatalogJson;
import io.keptlog.storage.Format;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.zip.GZIPOutputStream;
import org.apache.pulsar.metadata.api.MetadataStoreConfig;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.api.extended.MetadataStoreExtended;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/** Several brokers on one metadata store in memory, whose clients can crash at every step. */
class ClusterCatalogTest {
    private static final String HEAD = "/keptlog/catalog";
    private static final long NEVER_EXPIRES = Instant.now().getEpochSecond() + 1_000_000;

    private MetadataStoreExtended store;
    /** JSON of every state that the head has ever named, without the revoked sessions. */
    private final Set<String> committed = ConcurrentHashMap.newKeySet();

    @BeforeEach
    void open() throws Exception {
        store = MetadataStoreExtended.create(
                "memory:" + System.nanoTime(), MetadataStoreConfig.builder().build());
    }

    @AfterEach
    void close() throws Exception {
        store.close();
    }

    private static ClusterCatalog catalog(ClusterMetadata metadata, int newestFormat) {
        return new ClusterCatalog(metadata, InstantSource.system(), QuorumPolicy.DEFAULT, newestFormat);
    }

    private ClusterCatalog catalog() {
        return catalog(new ClusterMetadata(store), CatalogValues.FORMAT);
    }

    /** A broker's connection to the store. */
    private final class Client {
        private final Random random;
        private final double mishap;
        private boolean crashed;
        final List<String> reads = new ArrayList<>();
        final ClusterMetadata metadata = new ClusterMetadata((MetadataStoreExtended) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {MetadataStoreExtended.class}, this::call));

        Client(long seed, double mishap) {
            this.random = new Random(seed);
            this.mishap = mishap;
        }

        private Object call(Object proxy, Method method, Object[] arguments) throws Throwable {
            synchronized (store) {
                boolean happens = random.nextDouble() < mishap;
                if (happens && random.nextBoolean()) {
                    crashed = true;
                }
                if (crashed) {
                    return CompletableFuture.failedFuture(new MetadataStoreException("crashed before the request"));
                }
                CompletableFuture<?> answer;
                try {
                    answer = (CompletableFuture<?>) method.invoke(store, arguments);
                } catch (InvocationTargetException e) {
                    throw e.getCause();
                }
                answer.exceptionally(e -> null).get(10, TimeUnit.SECONDS);
                String path = (String) arguments[0];
                if (method.getName().equals("get")) {
                    reads.add(path);
                }
                if (method.getName().equals("put") && !answer.isCompletedExceptionally()) {
                    if (path.equals(HEAD)) {
                        committed.add(storedState());
                    }
                    if (happens && random.nextBoolean()) {
                        // After a lost connection, the store repeats the request, which then conflicts with itself.
                        crashed = random.nextBoolean();
                        return CompletableFuture.failedFuture(
                                new MetadataStoreException.BadVersionException("made before"));
                    }
                }
                crashed = happens;
                return crashed
                        ? CompletableFuture.failedFuture(new MetadataStoreException("crashed after the request"))
                        : answer;
            }
        }
    }

    private String storedState() {
        var metadata = new ClusterMetadata(store);
        SharedValue head = SharedValue.decode(metadata.get(HEAD), CatalogValues.FORMAT);
        var streams = new TreeMap<Integer, StreamValue>();
        head.streams()
                .forEach((id, version) -> streams.put(
                        id,
                        StreamValue.decode(
                                version,
                                metadata.get("/keptlog/streams/" + id + "-" + version)
                                        .bytes())));
        return json(CatalogValues.state(head, streams, SharedValue.MISSING));
    }

    private static String json(CatalogState s) {
        return new String(
                CatalogJson.encode(new CatalogState(
                        s.nextStreamId(), s.streams(), s.nextUserId(), s.users(), s.removals(), Map.of())),
                StandardCharsets.UTF_8);
    }

    private static CatalogChange.StreamCreated stream(CatalogState state, String name) {
        return new CatalogChange.StreamCreated(state.nextStreamId(), 1_000, name, Map.of());
    }

    private static CatalogChange.TopicCreated topic(StreamEntry stream, String name, int partitions, Random random) {
        return new CatalogChange.TopicCreated(
                stream.id(),
                stream.nextTopicId(),
                System.nanoTime(),
                name,
                TopicOptions.DEFAULT,
                IntStream.range(0, partitions)
                        .mapToObj(i -> new PartitionEntry(i, 1_700_000_000_000_000L, random.nextLong()))
                        .toList());
    }

    private static CatalogChange.UserCreated user(CatalogState state) {
        return new CatalogChange.UserCreated(
                new UserEntry(state.nextUserId(), 1, "root", "hash", true, 0, null, null, new TreeMap<>()));
    }

    @Test
    @Tag("long")
    void everyStateReadWasCommittedWhenBrokersCrashBetweenAnySteps() throws Exception {
        long seed = Long.getLong("catalog.seed", 1);
        catalog(new Client(0, 0).metadata, CatalogValues.FORMAT).change(ClusterCatalogTest::user);
        var made = new ConcurrentHashMap<String, Boolean>();
        var refused = ConcurrentHashMap.<String>newKeySet();
        var uncertain = ConcurrentHashMap.<String>newKeySet();
        // Revoked session → the user's generation at that time.
        var revoked = new ConcurrentHashMap<String, Integer>();
        try (var pool = Executors.newFixedThreadPool(4)) {
            var brokers = new ArrayList<Future<?>>();
            for (int b = 0; b < 4; b++) {
                var random = new Random(seed + b);
                String broker = "b" + b;
                brokers.add(pool.submit(() -> {
                    ClusterCatalog catalog = null;
                    for (int i = 0; i < 250; i++) {
                        String name = broker + "-" + i;
                        try {
                            if (catalog == null) {
                                catalog = catalog(new Client(random.nextLong(), 0.03).metadata, CatalogValues.FORMAT);
                                catalog.deleteUnusedValues();
                            }
                            act(catalog, random, name, made, uncertain, revoked);
                        } catch (KeptlogException e) {
                            // What comes after the change can fail, too.
                            if (e.code() != ErrorCode.SYNC_FAILED && !made.containsKey(name)) {
                                refused.add(name);
                            }
                            catalog = null;
                        }
                    }
                    return null;
                }));
            }
            for (Future<?> broker : brokers) {
                broker.get(120, TimeUnit.SECONDS);
            }
        }
        CatalogState last = catalog().state();
        List<String> topics = last.streams().values().stream()
                .flatMap(s -> s.topics().values().stream())
                .map(t -> t.name())
                .toList();
        made.keySet().removeAll(uncertain);
        made.forEach((name, wanted) -> assertThat(topics.contains(name))
                .as("seed %d, topic %s", seed, name)
                .isEqualTo(wanted));
        assertThat(topics).as("seed %d", seed).doesNotHaveDuplicates().doesNotContainAnyElementsOf(refused);
        assertThat(made).hasSizeGreaterThan(200);

        // A value for the next revision must stay until that is taken, because its broker may still commit it.
        catalog().change(s -> new CatalogChange.PasswordChanged(0, "last", null));
        catalog().deleteUnusedValues();
        assertThat(store.getChildrenFromStore("/keptlog/streams").get(10, TimeUnit.SECONDS))
                .as("values of streams, seed %d", seed)
                .hasSameSizeAs(SharedValue.decode(new ClusterMetadata(store).get(HEAD), CatalogValues.FORMAT)
                        .streams()
                        .keySet());
    }

    /** Makes a random change and reads the state. Topics are called like the step that created them. */
    private void act(
            ClusterCatalog catalog,
            Random random,
            String name,
            Map<String, Boolean> made,
            Set<String> uncertain,
            Map<String, Integer> revoked) {
        int kind = random.nextInt(20);
        if (kind < 3) {
            String session = UserEntry.newSession(0);
            // The state after the change may already have another broker's new password.
            int[] generation = new int[1];
            catalog.change(s -> {
                generation[0] = s.users().get(0).generation();
                return new CatalogChange.SessionRevoked(session, NEVER_EXPIRES);
            });
            revoked.put(session, generation[0]);
        } else if (kind == 3) {
            catalog.change(s -> new CatalogChange.PasswordChanged(0, name, null));
        } else if (kind == 4) {
            catalog.change(s -> new CatalogChange.RemovalsDone(List.copyOf(s.removals())));
        } else if (kind == 5) {
            var gone = new ArrayList<String>();
            try {
                catalog.change(s -> {
                    gone.clear();
                    StreamEntry first = s.streams().isEmpty()
                            ? null
                            : s.streams().firstEntry().getValue();
                    if (first == null || first.topics().size() < 15) {
                        return stream(s, name);
                    }
                    first.topics().values().forEach(t -> gone.add(t.name()));
                    return new CatalogChange.StreamDeleted(first.id());
                });
            } catch (KeptlogException e) {
                uncertain.addAll(gone);
                throw e;
            }
            gone.forEach(topic -> made.put(topic, false));
        } else {
            CatalogChange change = catalog.change(s -> s.streams().size() < 5
                    ? stream(s, name)
                    : topic(List.copyOf(s.streams().values()).get(random.nextInt(5)), name, random.nextInt(4), random));
            if (change instanceof CatalogChange.TopicCreated) {
                made.putIfAbsent(name, true);
            }
        }
        var before = new HashMap<>(revoked);
        CatalogState state = random.nextBoolean() ? catalog.state() : catalog.refresh();
        assertThat(committed).contains(json(state));
        state = catalog.refresh();
        int generation = state.users().get(0).generation();
        before.values().removeIf(then -> then < generation);
        assertThat(state.revokedSessions().keySet()).containsAll(before.keySet());
    }

    /** As earlier versions stored it. */
    private void storeInOneValue(CatalogState state) throws IOException {
        var json = JsonMapper.builder().build();
        var image = (ObjectNode) json.readTree(CatalogJson.encode(state));
        image.put("format", 1);
        var bytes = new ByteArrayOutputStream();
        try (var zip = new GZIPOutputStream(bytes)) {
            zip.write(json.writeValueAsBytes(image));
        }
        new ClusterMetadata(store).create(HEAD, bytes.toByteArray());
    }

    /** Streams with one topic each. */
    private static CatalogState streams(int count, int partitions) {
        var random = new Random(count);
        CatalogState state = CatalogState.EMPTY.apply(user(CatalogState.EMPTY));
        for (int i = 0; i < count; i++) {
            state = state.apply(stream(state, "stream " + i));
            state = state.apply(topic(state.streams().get(i), "topic", partitions, random));
        }
        return state;
    }

    @Test
    void theCatalogOfAnEarlierVersionIsTakenOver() throws IOException {
        CatalogState old = streams(3, 2);
        old = old.apply(new CatalogChange.StreamDeleted(1))
                .apply(new CatalogChange.SessionRevoked("0.ended", NEVER_EXPIRES));
        storeInOneValue(old);
        ClusterCatalog catalog = catalog();
        assertThat(CatalogJson.encode(catalog.state())).isEqualTo(CatalogJson.encode(old));
        assertThatThrownBy(() -> catalog.change(s -> stream(s, "too early")))
                .isInstanceOfSatisfying(
                        KeptlogException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.CATALOG_FENCED));
        catalog.raiseFormat(CatalogValues.PREVIOUS_FORMAT);
        assertThat(catalog.format()).isEqualTo(CatalogValues.PREVIOUS_FORMAT);
        assertThat(CatalogJson.encode(catalog().state())).isEqualTo(CatalogJson.encode(old));
        catalog.change(s -> stream(s, "next"));
        assertThat(catalog().state().revokedSessions()).containsOnlyKeys("0.ended");
    }

    @Test
    void aChangeWritesOnlyItsStreamAndARefreshReadsOnlyThat() throws IOException {
        storeInOneValue(streams(200, 500));
        ClusterCatalog catalog = catalog();
        catalog.raiseFormat(CatalogValues.FORMAT);
        var client = new Client(0, 0);
        ClusterCatalog other = catalog(client.metadata, CatalogValues.FORMAT);
        assertThat(client.reads).hasSize(202);
        client.reads.clear();
        CatalogState before = other.state();

        catalog.change(s -> topic(s.streams().get(7), "added", 1, new Random(1)));
        CatalogState after = other.refresh();
        assertThat(after.streams().get(7).topics()).hasSize(2);
        assertThat(client.reads).hasSize(3).last().asString().startsWith("/keptlog/streams/7-");
        assertThat(after.streams().values())
                .filteredOn(stream -> before.streams().get(stream.id()) != stream)
                .hasSize(1);
        assertThat(new ClusterMetadata(store).get(HEAD).bytes())
                .as("head of 100,000 partitions")
                .hasSizeLessThan(10_000);
    }

    @Test
    void aStreamHasRoomForAScheduleForEachOf10000Customers() {
        var random = new Random(1);
        var schedules = new TreeMap<String, ScheduleEntry>();
        for (int slot = 0; slot < 10_000; slot++) {
            String customer = new UUID(random.nextLong(), random.nextLong()).toString();
            var settings = new ScheduleEntry.Settings(
                    random.nextInt(60) + " " + random.nextInt(24) + " * * *",
                    0,
                    "Europe/Berlin",
                    "billing.report",
                    "{\"customer\":\"" + customer + "\",\"kind\":\"daily\",\"format\":\"pdf\"}",
                    customer,
                    new TreeMap<>(),
                    "application/json",
                    false,
                    0,
                    false);
            long id = ScheduleStamp.newId(slot, random);
            var since = new ScheduleEntry.TimeAndCount(random.nextLong(1L << 41), 0);
            var places = List.of(new ScheduleEntry.Place(0, id));
            schedules.put(customer, new ScheduleEntry(customer, settings, 0, since, null, id, places));
        }
        ClusterCatalog catalog = catalog();
        catalog.change(s -> stream(s, "orders"));
        catalog.change(s -> topic(s.streams().get(0), "reports", 1, random));
        var topics = new TreeMap<>(catalog.refresh().streams().get(0).topics());
        topics.replaceAll((id, topic) -> topic.withSchedules(schedules));

        var value = new StreamValue("v", new StreamEntry(0, 1, "orders", Map.of(), 1, topics), Set.of());

        assertThat(value.encodeLimited(0)).hasSizeLessThan(ClusterMetadata.METADATA_VALUE_MAX_BYTES * 3 / 4);
    }

    @Test
    void aValueThatIsTooLargeIsRefusedByName() throws Exception {
        ClusterCatalog catalog = catalog();
        catalog.change(s -> stream(s, "orders"));
        assertThatThrownBy(() -> catalog.change(s -> topic(s.streams().get(0), "huge", 150_000, new Random(1))))
                .isInstanceOfSatisfying(KeptlogException.class, e -> {
                    assertThat(e.code()).isEqualTo(ErrorCode.NO_SPACE);
                    assertThat(e.reason()).contains("The stream 'orders'").contains("1000000");
                });
        String hash = new Random(1)
                .ints(2_000_000, 'a', 'z')
                .collect(StringBuilder::new, StringBuilder::appendCodePoint, StringBuilder::append)
                .toString();
        assertThatThrownBy(() -> catalog.change(s -> new CatalogChange.UserCreated(
                        new UserEntry(0, 1, "root", hash, true, 0, null, null, new TreeMap<>()))))
                .isInstanceOfSatisfying(
                        KeptlogException.class, e -> assertThat(e.reason()).contains("list of streams and users"));
        assertThat(catalog.refresh().findStream(new Identifier.Name("orders")).topics())
                .isEmpty();
        assertThat(store.getChildrenFromStore("/keptlog/streams").get(10, TimeUnit.SECONDS))
                .hasSize(1);
    }

    @Test
    void aNewFormatIsUsedWhenAllBrokersKnowItAndRefusesOlderOnes() {
        var metadata = new ClusterMetadata(store);
        var newer = new Brokers(metadata, new Broker("1", "newer", "a:1", "a:2", 3), 10_000, address -> {});
        newer.keepAlive();
        metadata.create(
                "/keptlog/brokers/2",
                """
                {"id":"2","name":"older","httpAddress":"b:1","peerAddress":"b:2","catalogFormat":2,"unheardOf":{}}
                """
                        .getBytes(StandardCharsets.UTF_8));
        ClusterCatalog older = catalog(metadata, 2);
        ClusterCatalog catalog = catalog(metadata, 3);
        var upgrade = new FormatUpgrade(catalog, newer, mock(), List.of());
        upgrade.raiseIfAllAreReady();
        assertThat(catalog.format()).isEqualTo(2);
        catalog.change(s -> stream(s, "for both"));
        assertThat(older.refresh().streams()).hasSize(1);

        metadata.delete("/keptlog/brokers/2");
        upgrade.raiseIfAllAreReady();
        assertThat(catalog.format()).isEqualTo(3);
        assertThat(catalog(metadata, 3).state().streams()).hasSize(1);
        for (ThrowingCallable start : List.<ThrowingCallable>of(
                () -> catalog(metadata, 2), older::refresh, () -> older.change(s -> stream(s, "lost")))) {
            assertThatThrownBy(start).isInstanceOfSatisfying(KeptlogException.class, e -> assertThat(e.reason())
                    .contains("format 3")
                    .contains("up to 2"));
        }
    }

    @Test
    void aBrokerOfThePreviousReleaseCanReadWhatIsStoredBeforeTheFormatIsRaised() {
        var metadata = new ClusterMetadata(store);
        ClusterCatalog previous = catalog(metadata, CatalogValues.PREVIOUS_FORMAT);
        ClusterCatalog upgraded = catalog(metadata, CatalogValues.FORMAT);
        upgraded.change(s -> new CatalogChange.SessionRevoked("0.ended", NEVER_EXPIRES));

        assertThat(Format.values()).noneMatch(upgraded::uses);
        assertThat(previous.refresh().revokedSessions()).containsOnlyKeys("0.ended");

        upgraded.raiseFormat(CatalogValues.FORMAT);
        assertThat(Format.values()).allMatch(upgraded::uses);
        assertThatThrownBy(previous::refresh).hasMessageContaining("format " + CatalogValues.FORMAT);
    }

    @Test
    void brokersOfEarlierVersionsRegisterWithoutAFormat() {
        var metadata = new ClusterMetadata(store);
        metadata.create(
                "/keptlog/brokers/1",
                """
                {"id":"1","name":"old","httpAddress":"b:1","peerAddress":"b:2"}
                """
                        .getBytes(StandardCharsets.UTF_8));
        var brokers = new Brokers(metadata, new Broker("2", "new", "a:1", "a:2", 2), 10_000, address -> {});
        brokers.keepAlive();
        assertThat(brokers.live()).extracting(Broker::name).containsExactly("new", "old");
        assertThat(brokers.live()).extracting(Broker::catalogFormat).containsExactly(2, 0);
    }
}
