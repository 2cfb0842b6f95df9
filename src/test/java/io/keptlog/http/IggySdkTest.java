// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.math.BigInteger;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.iggy.Iggy;
import org.apache.iggy.client.blocking.ConsumerGroupsClient;
import org.apache.iggy.client.blocking.ConsumerOffsetsClient;
import org.apache.iggy.client.blocking.IggyBaseClient;
import org.apache.iggy.client.blocking.MessagesClient;
import org.apache.iggy.client.blocking.PartitionsClient;
import org.apache.iggy.client.blocking.PersonalAccessTokensClient;
import org.apache.iggy.client.blocking.StreamsClient;
import org.apache.iggy.client.blocking.SystemClient;
import org.apache.iggy.client.blocking.TopicsClient;
import org.apache.iggy.client.blocking.UsersClient;
import org.apache.iggy.client.blocking.http.IggyHttpClient;
import org.apache.iggy.consumergroup.Consumer;
import org.apache.iggy.exception.IggyAuthenticationException;
import org.apache.iggy.exception.IggyAuthorizationException;
import org.apache.iggy.exception.IggyException;
import org.apache.iggy.exception.IggyOperationNotSupportedException;
import org.apache.iggy.exception.IggyServerException;
import org.apache.iggy.identifier.ConsumerId;
import org.apache.iggy.identifier.StreamId;
import org.apache.iggy.identifier.TopicId;
import org.apache.iggy.identifier.UserId;
import org.apache.iggy.message.HeaderKey;
import org.apache.iggy.message.HeaderValue;
import org.apache.iggy.message.Message;
import org.apache.iggy.message.Partitioning;
import org.apache.iggy.message.PollingStrategy;
import org.apache.iggy.system.OptionsScope;
import org.apache.iggy.topic.CompressionAlgorithm;
import org.apache.iggy.topic.Durability;
import org.apache.iggy.topic.TopicDetails;
import org.apache.iggy.topic.TopicOptions;
import org.apache.iggy.user.GlobalPermissions;
import org.apache.iggy.user.Permissions;
import org.apache.iggy.user.StreamPermissions;
import org.apache.iggy.user.TopicPermissions;
import org.apache.iggy.user.UserStatus;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.springframework.boot.test.web.server.LocalServerPort;

/** The unmodified Java client of Apache Iggy 0.9.0, over a real port. */
@ServerTest
class IggySdkTest {
    /** The client itself refuses these over HTTP, because they belong to connections. */
    private static final Set<String> NOT_OVER_HTTP = Set.of(
            "ConsumerGroupsClient.joinConsumerGroup(Long, Long, Long)",
            "ConsumerGroupsClient.joinConsumerGroup(StreamId, TopicId, ConsumerId)",
            "ConsumerGroupsClient.leaveConsumerGroup(Long, Long, Long)",
            "ConsumerGroupsClient.leaveConsumerGroup(StreamId, TopicId, ConsumerId)",
            "ConsumerGroupsClient.syncConsumerGroup(Long, Long, Long)",
            "ConsumerGroupsClient.syncConsumerGroup(StreamId, TopicId, ConsumerId)",
            "SystemClient.getMe()");

    private static final BigInteger NEVER = BigInteger.ONE.shiftLeft(64).subtract(BigInteger.ONE);
    private static final GlobalPermissions NOTHING =
            new GlobalPermissions(false, false, false, false, false, false, false, false, false, false);

    private final Set<String> called = new TreeSet<>();

    @LocalServerPort
    private int port;

    private IggyHttpClient stranger() {
        return Iggy.httpClientBuilder()
                .blocking()
                .url("http://127.0.0.1:" + port)
                .build();
    }

    private IggyHttpClient login(String username, String password) {
        IggyHttpClient client = stranger();
        client.users().login(username, password);
        return client;
    }

    private IggyHttpClient root() {
        return login(Client.USERNAME, Client.PASSWORD);
    }

    private static long newTopic(IggyHttpClient client, String stream) {
        client.streams().createStream(stream);
        return createTopic(client.topics(), StreamId.of(stream), 1, "events").id();
    }

    private static TopicDetails createTopic(TopicsClient topics, StreamId stream, long partitions, String name) {
        return topics.createTopic(
                stream, partitions, CompressionAlgorithm.None, BigInteger.ZERO, BigInteger.ZERO, name);
    }

    // --- every call ---

    private static String describe(Method method) {
        return method.getDeclaringClass().getSimpleName() + "." + method.getName()
                + Arrays.stream(method.getParameterTypes())
                        .map(Class::getSimpleName)
                        .collect(Collectors.joining(", ", "(", ")"));
    }

    /** Notes which methods are called. */
    private <T> T noted(Class<T> type, T client) {
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, arguments) -> {
                    called.add(describe(method));
                    try {
                        return method.invoke(client, arguments);
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                }));
    }

    /** What is called is compared with the client's interfaces, so that a method can be left out only with a reason. */
    @Test
    void everyCallOfTheClientWorksOrIsNotMadeForHttp() throws Exception {
        try (IggyHttpClient client = stranger()) {
            UsersClient users = noted(UsersClient.class, client.users());
            assertThat(users.login(Client.USERNAME, Client.PASSWORD).userId()).isZero();
            system(noted(SystemClient.class, client.system()));
            streams(noted(StreamsClient.class, client.streams()));
            long stream = client.streams().createStream("every-call").id();
            topics(noted(TopicsClient.class, client.topics()), stream);
            long topic = createTopic(client.topics(), StreamId.of(stream), 2, "events")
                    .id();
            partitions(noted(PartitionsClient.class, client.partitions()), client.topics(), stream, topic);
            messages(noted(MessagesClient.class, client.messages()), stream, topic);
            groups(noted(ConsumerGroupsClient.class, client.consumerGroups()), stream, topic);
            offsets(noted(ConsumerOffsetsClient.class, client.consumerOffsets()), stream, topic);
            tokens(noted(PersonalAccessTokensClient.class, client.personalAccessTokens()), users);
            users(users);
            users.logout();
            assertThatThrownBy(() -> client.streams().getStreams()).isInstanceOf(IggyException.class);
        }
        Set<String> all = Arrays.stream(IggyBaseClient.class.getMethods())
                .filter(group -> group.getReturnType().isInterface())
                .flatMap(group -> Arrays.stream(group.getReturnType().getMethods()))
                .map(IggySdkTest::describe)
                .collect(Collectors.toCollection(TreeSet::new));
        assertThat(all).hasSizeGreaterThan(60).containsAll(NOT_OVER_HTTP);
        assertThat(called).containsExactlyInAnyOrderElementsOf(all);
    }

    private static void notOverHttp(ThrowingCallable call) {
        assertThatThrownBy(call).isInstanceOf(IggyOperationNotSupportedException.class);
    }

    private static void system(SystemClient system) {
        assertThat(system.ping()).isEqualTo("pong");
        assertThat(system.getStats().iggyServerVersion()).isEqualTo("0.8.0");
        long id = system.getClients().getFirst().clientId();
        assertThat(system.getClient(id).transport()).isEqualTo("http");
        assertThat(system.getClusterMetadata().nodes()).hasSize(1);
        assertThat(system.describeOptions(OptionsScope.Topic))
                .anyMatch(option -> option.key().equals("durability"));
        notOverHttp(system::getMe);
    }

    private static void streams(StreamsClient streams) {
        long id = streams.createStream("every-call-a").id();
        assertThat(streams.getStreams()).anyMatch(s -> s.id().equals(id));
        assertThat(streams.getStream(id)).isPresent();
        assertThat(streams.getStream(StreamId.of("every-call-a"))).isPresent();
        streams.updateStream(id, "every-call-b");
        streams.updateStream(StreamId.of("every-call-b"), "every-call-c");
        streams.deleteStream(id);
        assertThat(streams.getStream(id)).isEmpty();
        streams.createStream("every-call-c");
        streams.deleteStream(StreamId.of("every-call-c"));
    }

    private static void topics(TopicsClient topics, long stream) {
        StreamId byId = StreamId.of(stream);
        long id = topics.createTopic(stream, 1L, CompressionAlgorithm.None, BigInteger.ZERO, BigInteger.ZERO, "a")
                .id();
        topics.createTopic(byId, 1L, CompressionAlgorithm.Gzip, NEVER, NEVER, "b");
        assertThat(topics.getTopics(stream)).extracting(t -> t.name()).containsExactly("a", "b");
        assertThat(topics.getTopics(byId)).hasSize(2);
        assertThat(topics.getTopic(byId, TopicId.of("b")))
                .hasValueSatisfying(t -> assertThat(t.compressionAlgorithm()).isEqualTo(CompressionAlgorithm.Gzip));
        BigInteger week = BigInteger.valueOf(604_800_000_000L);
        topics.updateTopic(stream, id, CompressionAlgorithm.Gzip, week, NEVER, "a2");
        assertThat(topics.getTopic(stream, id).orElseThrow().messageExpiry()).isEqualTo(week);
        TopicId byName = TopicId.of("a2");
        topics.updateTopic(byId, byName, CompressionAlgorithm.None, BigInteger.ZERO, NEVER, "a");
        var persisted = TopicOptions.builder().durability(Durability.PERSISTED).build();
        TopicDetails synced = topics.createTopic(byId, 1L, CompressionAlgorithm.None, NEVER, NEVER, "c", persisted);
        assertThat(synced.options().get("durability").asString()).isEqualTo("persisted");
        topics.updateTopic(byId, TopicId.of("c"), CompressionAlgorithm.None, NEVER, NEVER, "c2", Map.of());
        topics.deleteTopic(byId, TopicId.of("c2"));
        topics.deleteTopic(stream, id);
        topics.deleteTopic(byId, TopicId.of("b"));
        assertThat(topics.getTopics(stream)).isEmpty();
    }

    private static void partitions(PartitionsClient partitions, TopicsClient topics, long stream, long topic) {
        partitions.createPartitions(stream, topic, 2L);
        partitions.createPartitions(StreamId.of(stream), TopicId.of(topic), 1L);
        assertThat(topics.getTopic(stream, topic).orElseThrow().partitionsCount())
                .isEqualTo(5);
        partitions.deletePartitions(stream, topic, 2L);
        partitions.deletePartitions(StreamId.of(stream), TopicId.of(topic), 1L);
        assertThat(topics.getTopic(stream, topic).orElseThrow().partitions()).hasSize(2);
    }

    private static void messages(MessagesClient messages, long stream, long topic) {
        StreamId streamId = StreamId.of(stream);
        TopicId topicId = TopicId.of(topic);
        Partitioning first = Partitioning.partitionId(0L);
        messages.sendMessages(stream, topic, first, List.of(Message.of("one")));
        assertThat(messages.sendMessages(streamId, topicId, first, List.of(Message.of("two")))
                        .confirmations())
                .extracting(confirmation -> confirmation.baseOffset())
                .containsExactly(BigInteger.ONE);
        assertThat(messages.pollMessages(stream, topic, Optional.of(0L), 1L, PollingStrategy.first(), 10L, false)
                        .messages())
                .hasSize(2);
        Consumer reader = Consumer.of(ConsumerId.of("reader"));
        assertThat(messages.pollMessages(streamId, topicId, Optional.empty(), reader, PollingStrategy.last(), 1L, true)
                        .messages())
                .hasSize(1);
    }

    private static void groups(ConsumerGroupsClient groups, long stream, long topic) {
        StreamId streamId = StreamId.of(stream);
        TopicId topicId = TopicId.of(topic);
        ConsumerId second = ConsumerId.of("second");
        long first = groups.createConsumerGroup(stream, topic, "first").id();
        groups.createConsumerGroup(streamId, topicId, "second");
        assertThat(groups.getConsumerGroups(stream, topic)).hasSize(2);
        assertThat(groups.getConsumerGroups(streamId, topicId)).hasSize(2);
        assertThat(groups.getConsumerGroup(stream, topic, first)).isPresent();
        assertThat(groups.getConsumerGroup(streamId, topicId, second))
                .hasValueSatisfying(g -> assertThat(g.members()).isEmpty());
        notOverHttp(() -> groups.joinConsumerGroup(stream, topic, first));
        notOverHttp(() -> groups.joinConsumerGroup(streamId, topicId, second));
        notOverHttp(() -> groups.leaveConsumerGroup(stream, topic, first));
        notOverHttp(() -> groups.leaveConsumerGroup(streamId, topicId, second));
        notOverHttp(() -> groups.syncConsumerGroup(stream, topic, first));
        notOverHttp(() -> groups.syncConsumerGroup(streamId, topicId, second));
        groups.deleteConsumerGroup(stream, topic, first);
        groups.createConsumerGroup(stream, topic, "third");
        groups.deleteConsumerGroup(streamId, topicId, ConsumerId.of("third"));
        assertThat(groups.getConsumerGroups(stream, topic)).hasSize(1);
    }

    private static void offsets(ConsumerOffsetsClient offsets, long stream, long topic) {
        StreamId streamId = StreamId.of(stream);
        TopicId topicId = TopicId.of(topic);
        Consumer group = Consumer.group(ConsumerId.of("second"));
        assertThat(offsets.getConsumerOffset(streamId, topicId, Optional.of(0L), group))
                .isEmpty();
        offsets.storeConsumerOffset(stream, topic, Optional.of(0L), 9L, BigInteger.ONE);
        offsets.storeConsumerOffset(streamId, topicId, Optional.of(0L), group, BigInteger.ZERO);
        assertThat(offsets.getConsumerOffset(stream, topic, Optional.of(0L), 9L)
                        .orElseThrow()
                        .storedOffset())
                .isEqualTo(BigInteger.ONE);
        assertThat(offsets.getConsumerOffset(streamId, topicId, Optional.of(0L), group)
                        .orElseThrow()
                        .storedOffset())
                .isEqualTo(BigInteger.ZERO);
    }

    private static void tokens(PersonalAccessTokensClient tokens, UsersClient users) {
        tokens.createPersonalAccessToken("for-a-day", Duration.ofDays(1));
        assertThat(tokens.getPersonalAccessTokens())
                .anyMatch(t -> t.name().equals("for-a-day") && t.expiryAt().isPresent());
        tokens.deletePersonalAccessToken("for-a-day");
        String text = tokens.createPersonalAccessToken("every-call", NEVER).token();
        assertThat(tokens.getPersonalAccessTokens())
                .anyMatch(t -> t.name().equals("every-call") && t.expiryAt().isEmpty());
        assertThat(tokens.loginWithPersonalAccessToken(text).userId()).isZero();
        tokens.deletePersonalAccessToken("every-call");
        // That ended the session that was made from the token.
        assertThatThrownBy(tokens::getPersonalAccessTokens).isInstanceOf(IggyAuthenticationException.class);
        users.login(Client.USERNAME, Client.PASSWORD);
        assertThat(tokens.getPersonalAccessTokens()).noneMatch(t -> t.name().equals("every-call"));
    }

    private static void users(UsersClient users) {
        long id = users.createUser("every-call", "a word", UserStatus.Active, Optional.empty())
                .id();
        UserId byName = UserId.of("every-call");
        assertThat(users.getUsers()).anyMatch(u -> u.username().equals("every-call"));
        assertThat(users.getUser(byName)).isPresent();
        users.updatePermissions(id, Optional.of(new Permissions(NOTHING, Map.of())));
        assertThat(users.getUser(id).orElseThrow().permissions()).isPresent();
        users.updatePermissions(byName, Optional.empty());
        assertThat(users.getUser(id).orElseThrow().permissions()).isEmpty();
        users.changePassword(id, "a word", "another word");
        users.changePassword(byName, "another word", "a third word");
        users.updateUser(id, Optional.empty(), Optional.of(UserStatus.Inactive));
        assertThat(users.getUser(id).orElseThrow().status()).isEqualTo(UserStatus.Inactive);
        users.updateUser(byName, Optional.of("every-call-2"), Optional.of(UserStatus.Active));
        users.deleteUser(id);
        users.createUser("every-call", "a word", UserStatus.Inactive, Optional.empty());
        users.deleteUser(byName);
        assertThat(users.getUser(byName)).isEmpty();
    }

    // --- what clients rely on ---

    @Test
    void aUserWithManageJobsIsReadAndAnUpdateKeepsIt() throws IOException {
        Client http = new Client("http://127.0.0.1:" + port).login(Client.USERNAME, Client.PASSWORD);
        String name = http.newUser("{'global': {'manage_jobs': true}, 'streams': {'1': {'manage_jobs': true},"
                + " '2': {'topics': {'3': {'manage_jobs': true}}}}}");
        try (IggyHttpClient client = root()) {
            UserId user = UserId.of(name);
            client.users()
                    .updatePermissions(
                            user, client.users().getUser(user).orElseThrow().permissions());
        }
        http.get("/users/" + name)
                .has("/permissions/global/manage_jobs", true)
                .has("/permissions/streams/1/manage_jobs", true)
                .has("/permissions/streams/2/topics/3/manage_jobs", true);
    }

    @Test
    void messagesAreSentAndPolledInEveryWay() throws IOException {
        try (IggyHttpClient client = root()) {
            newTopic(client, "sdk-messages");
            StreamId stream = StreamId.of("sdk-messages");
            TopicId topic = TopicId.of("events");
            List<Message> ten =
                    IntStream.range(0, 10).mapToObj(i -> Message.of("m" + i)).toList();
            for (Partitioning to :
                    List.of(Partitioning.balanced(), Partitioning.messagesKey("key"), Partitioning.partitionId(0L))) {
                client.messages().sendMessages(stream, topic, to, ten);
            }
            assertThat(offsets(client, PollingStrategy.first())).containsExactly(0, 1, 2, 3, 4);
            assertThat(offsets(client, PollingStrategy.last())).containsExactly(25, 26, 27, 28, 29);
            assertThat(offsets(client, PollingStrategy.offset(BigInteger.valueOf(12))))
                    .startsWith(12);
            assertThat(offsets(client, PollingStrategy.timestamp(BigInteger.ONE)))
                    .startsWith(0);
            assertThat(offsets(client, PollingStrategy.next())).containsExactly(0, 1, 2, 3, 4);
            assertThat(offsets(client, PollingStrategy.next())).containsExactly(5, 6, 7, 8, 9);
        }
    }

    /** Polls five messages; only those that are next are committed. */
    private static List<Integer> offsets(IggyHttpClient client, PollingStrategy strategy) {
        return client
                .messages()
                .pollMessages(
                        StreamId.of("sdk-messages"),
                        TopicId.of("events"),
                        Optional.empty(),
                        Consumer.of(7L),
                        strategy,
                        5L,
                        strategy.equals(PollingStrategy.next()))
                .messages()
                .stream()
                .map(m -> m.header().offset().intValueExact())
                .toList();
    }

    @Test
    void permissionsComeBackAndAreEnforced() throws IOException {
        try (IggyHttpClient client = root()) {
            long topic = newTopic(client, "sdk-guarded");
            long stream = client.streams()
                    .getStream(StreamId.of("sdk-guarded"))
                    .orElseThrow()
                    .id();
            var canPoll = new TopicPermissions(false, false, true, false);
            var inStream = new StreamPermissions(false, false, false, false, false, false, Map.of(topic, canPoll));
            var permissions = new Permissions(NOTHING, Map.of(stream, inStream));
            long id = client.users()
                    .createUser("sdk-reader", "a word", UserStatus.Active, Optional.of(permissions))
                    .id();
            assertThat(client.users().getUser(id).orElseThrow().permissions()).contains(permissions);
            try (IggyHttpClient reader = login("sdk-reader", "a word")) {
                assertThat(reader.messages()
                                .pollMessages(stream, topic, Optional.of(0L), 1L, PollingStrategy.first(), 10L, false)
                                .messages())
                        .isEmpty();
                assertThatThrownBy(() -> reader.messages()
                                .sendMessages(stream, topic, Partitioning.balanced(), List.of(Message.of("x"))))
                        .isInstanceOf(IggyAuthorizationException.class);
                assertThatThrownBy(() -> reader.streams().getStreams()).isInstanceOf(IggyAuthorizationException.class);
            }
        }
    }

    @Test
    void userHeadersOfEveryKindComeBack() throws IOException {
        try (IggyHttpClient client = root()) {
            long topic = newTopic(client, "sdk-headers");
            long stream = client.streams()
                    .getStream(StreamId.of("sdk-headers"))
                    .orElseThrow()
                    .id();
            Map<HeaderKey, HeaderValue> headers = Map.of(
                    HeaderKey.fromString("text"), HeaderValue.fromString("\u00e9"),
                    HeaderKey.fromString("flag"), HeaderValue.fromBool(true),
                    HeaderKey.fromString("int"), HeaderValue.fromInt64(Long.MIN_VALUE),
                    HeaderKey.fromString("float"), HeaderValue.fromFloat64(1.5),
                    HeaderKey.fromString("raw"), HeaderValue.fromRaw(new byte[] {0, -1}));
            client.messages()
                    .sendMessages(stream, topic, Partitioning.balanced(), List.of(Message.of("with headers", headers)));
            Map<HeaderKey, HeaderValue> polled = client.messages()
                    .pollMessages(stream, topic, Optional.of(0L), 1L, PollingStrategy.last(), 1L, false)
                    .messages()
                    .getFirst()
                    .userHeaders();
            assertThat(polled.keySet()).isEqualTo(headers.keySet());
            assertThat(polled.get(HeaderKey.fromString("int")).asInt64()).isEqualTo(Long.MIN_VALUE);
            assertThat(polled.get(HeaderKey.fromString("text")).asString()).isEqualTo("\u00e9");
        }
    }

    @Test
    void errorsCarryTheNumberAndTheReason() throws IOException {
        try (IggyHttpClient client = stranger()) {
            assertThat(client.system().ping()).isEqualTo("pong");
            assertThatThrownBy(() -> client.streams().getStreams()).isInstanceOf(IggyException.class);
            assertThatThrownBy(() -> client.users().login("sdk-nobody", "wrong"))
                    .hasMessageContaining("assword");
            client.users().login(Client.USERNAME, Client.PASSWORD);
            client.streams().createStream("sdk-twice");
            assertThatThrownBy(() -> client.streams().createStream("sdk-twice"))
                    .isInstanceOfSatisfying(IggyServerException.class, e -> {
                        assertThat(e.getErrorId()).contains("1012");
                        assertThat(e.getReason()).contains("sdk-twice");
                    });
        }
    }
}
