// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.keptlog.access.AuditLog;
import io.keptlog.access.LoginThrottle;
import io.keptlog.cli.CommandRun;
import io.keptlog.cli.client.Credentials;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerOptions;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.internal.Outage;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.service.identity.IdentityService;
import io.keptlog.service.identity.Issuer;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Calls;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.EventStream;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import io.keptlog.system.harness.TestIssuer;
import io.keptlog.system.harness.TestTokens;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.test.web.servlet.MockMvc;
import tools.jackson.databind.json.JsonMapper;

/** The token of an outside issuer at every entrance. IdentityServiceTest has the kinds of wrong tokens. */
@ServerTest
@DirtiesContext
class OutsideIdentityTest {
    @AutoClose
    private static final TestIssuer ISSUER = new TestIssuer();

    private static final String WORKER = "{'global': {'manage_streams': true}}";
    private static final String MANAGER = "{'global': {'manage_streams': true, 'manage_users': true}}";

    private final Logger logger = (Logger) LoggerFactory.getLogger(AuditLog.LOGGER);
    private final ListAppender<ILoggingEvent> audit = new ListAppender<>();
    private final String subject = Client.freshName("system:serviceaccount:shop:worker");
    private final String token = ISSUER.token(subject);
    private final String stream = Client.freshName("shop");
    private final String topic = Client.topic(stream, "orders");
    private String url;
    private Client root;
    private Client outside;
    private String user;
    private String account;

    @DynamicPropertySource
    static void issuer(DynamicPropertyRegistry settings) {
        settings.add("keptlog.issuers.company.url", ISSUER::url);
        settings.add("keptlog.issuers.company.audience", () -> TestTokens.AUDIENCE);
        settings.add("keptlog.issuers.company.console-client-id", () -> "console");
        settings.add("keptlog.issuers.company.max-session", () -> "2h");
        ISSUER.documents.compute(
                TestIssuer.DISCOVERY, (path, text) -> text.replace(ISSUER.url() + "/token", tokenOrigin() + "/token"));
    }

    private static String tokenOrigin() {
        return ISSUER.url().replace("127.0.0.1", "localhost");
    }

    @BeforeEach
    void aUserWithAnIdentity(@LocalServerPort int port) {
        url = "http://127.0.0.1:" + port;
        root = new Client(url);
        root.createStream(stream);
        root.createTopic(stream, "orders", 1, "replicated");
        account = StreamEntry.defaultAccountId(
                (int) root.get("/streams/" + stream).number("/id"));
        user = create(Client.freshName("worker"), WORKER, subject);
        outside = root.as("Bearer " + token);
        Await.until(
                "the keys are there",
                Duration.ofMinutes(1),
                () -> outside.get("/users/me").status() == 200);
        audit.start();
        logger.addAppender(audit);
    }

    @AfterEach
    void noTokenWasLogged() {
        logger.detachAppender(audit);
        assertThat(audited()).noneMatch(line -> line.matches(".*(eyJ|kpst_)\\w{20}.*"));
    }

    private List<String> audited() {
        return new ArrayList<>(audit.list)
                .stream().map(ILoggingEvent::getFormattedMessage).toList();
    }

    private void awaitAudited(String... parts) {
        Await.until(
                "the audit log has " + List.of(parts),
                Duration.ofSeconds(30),
                () -> audited().stream().anyMatch(line -> Stream.of(parts).allMatch(line::contains)));
    }

    private static String identities(String sub) {
        return "[{'issuer': 'company', 'claims': {'sub': '" + sub + "'}}]";
    }

    private String create(String name, String permissions, String sub) {
        root.post(
                        "/users",
                        "{'username': '" + name + "', 'permissions': " + permissions + ", 'identities': "
                                + identities(sub) + "}")
                .expect(200)
                .has("/identities/0/claims/sub", sub);
        return name;
    }

    private static Reply replace(Client caller, String name, String identities) {
        return caller.put("/users/" + name + "/identities", "{'identities': " + identities + "}");
    }

    private static Reply apply(Client caller, String text) {
        String secret = UUID.randomUUID().toString().replace("-", "");
        Map<String, String> variables = Map.of("S", secret, "T", "kpt_" + secret, "I", "kpin_" + secret);
        return caller.send(
                "POST",
                "/definitions",
                JsonMapper.shared().writeValueAsString(Map.of("text", text, "variables", variables)),
                "Content-Type",
                Client.JSON);
    }

    private Reply assume(String role, String webToken, String more) {
        String form = SqsClient.encode(
                "Action",
                "AssumeRoleWithWebIdentity",
                "RoleArn",
                role,
                "RoleSessionName",
                "test",
                "WebIdentityToken",
                webToken);
        return root.as(null).send("POST", "/", form + more, "Content-Type", "application/x-www-form-urlencoded");
    }

    private String role() {
        return "arn:aws:iam::" + account + ":role/" + user;
    }

    private record Key(SqsClient sqs, String session) {
        Reply call(String action, String json) {
            return sqs.post("/", action, Client.json(json), "X-Amz-Security-Token", session);
        }

        Reply list() {
            return call("ListQueues", "{}");
        }
    }

    private Key key(String more) {
        Reply reply = assume(role(), token + "\n", more).expect(200);
        return new Key(
                new SqsClient(url, root, "", xml(reply, "AccessKeyId"), xml(reply, "SecretAccessKey"), account),
                xml(reply, "SessionToken"));
    }

    private static String xml(Reply reply, String element) {
        return SqsClient.xml(reply, "//" + element).getFirst();
    }

    private Reply send(String... headers) {
        return outside.send("POST", topic + "/events", "one", headers);
    }

    private Reply sendShared(String... headers) {
        return Calls.answers(outside.send("POST", "/calls", Calls.call(topic + "/events", "one"), headers))
                .getFirst();
    }

    @Test
    void aTokenHasItsUsersPermissionsOnEveryRouteAndIsAudited() {
        send().expect(201);
        sendShared().expect(201);
        outside.get("/users").refused(403);
        outside.delete(topic).expect(204);
        awaitAudited("deleteTopic", user, Client.json("'issuer':'company','issuer_subject':'" + subject));
        root.delete("/users/" + token).refused(400, 404);
        awaitAudited("/users/eyJ***");
        root.login(Client.USERNAME, Client.PASSWORD).get("/users").expect(200);
    }

    @Test
    void aHeaderChoosesAmongSeveralUsers() {
        String second = create(Client.freshName("zoë"), "null", subject);

        send().refused(401).has("/users", List.of(user, second));
        assertThat(send("Keptlog-User", user).expect(201).header("Keptlog-Warning"))
                .isEmpty();
        sendShared("Keptlog-User", user).expect(201);
        sendShared("Keptlog-User", Client.encoded(second)).refused(403);
        outside.get(topic + "/events?from=now&wait=200ms", "Keptlog-User", user).expect(200);
        send("Keptlog-User", Client.USERNAME).refused(401);
        assertThat(root.get("/users/me", "Keptlog-User", user).has("/id", 0).header("Keptlog-Warning"))
                .contains("no effect");
    }

    @Test
    void removingTheIdentityOrDeactivatingTheUserLeavesNoWayIn() {
        Key key = key("");
        Reply link = outside.post(topic + "/read-links", "{'expiry': '1d'}").expect(200);
        assertThat(link.number("/expiry_at") / 1_000_000)
                .isLessThanOrEqualTo(Instant.now().getEpochSecond() + 3_600);
        Supplier<List<Integer>> ways = () -> Stream.of(
                        outside.get("/users/me"),
                        send(),
                        root.as(null).get(link.text("/path")),
                        key.list(),
                        assume(role(), token, ""))
                .map(Reply::status)
                .toList();
        assertThat(ways.get()).containsExactly(200, 201, 200, 200, 200);

        replace(root, user, identities("somebody-else")).expect(204);
        assertThat(ways.get()).containsExactly(401, 401, 401, 403, 403);
        awaitAudited("changeIdentities", "sub=somebody-else");

        replace(root, user, identities(subject)).expect(204);
        root.put("/users/" + user, "{'status': 'inactive'}").expect(204);
        assertThat(ways.get()).containsExactly(401, 401, 401, 403, 403);
    }

    @Test
    void anEventStreamEndsWithItsIdentityEvenIfTheTokenMatchesAnotherUser(@LocalServerPort int port) {
        try (EventStream events = EventStream.open(port, topic + "/events", "Authorization: Bearer " + token)
                .expectOk()) {
            create(Client.freshName("heir"), WORKER, subject);
            replace(root, user, "[]").expect(204);

            Await.until(
                    "the stream is refused",
                    Duration.ofSeconds(30),
                    () -> events.next().data().contains("unauthenticated"));
        }
    }

    @Test
    void onlyAManagerOfUsersCreatesWhatWouldOutlastTheIdentity() {
        String own = "users: {" + user + ": {";
        List<Supplier<Reply>> lasting = List.of(
                () -> outside.post("/personal-access-tokens", "{'name': 'mine'}"),
                () -> outside.post("/users/me/access-keys", "{'name': 'mine', 'stream': '%s'}", stream),
                () -> outside.post(topic + "/inboxes", "{'name': 'mine'}"),
                () -> apply(outside, own + "personal_access_tokens: {filed: {secret: '${T}'}}}}"),
                () -> apply(
                        outside, own + "access_keys: {filed: {stream: " + stream + ", id: filed, secret: '${S}'}}}}"),
                () -> apply(
                        outside, "streams: {" + stream + ": {topics: {orders: {inboxes: {filed: {secret: '${I}'}}}}}}"),
                () -> replace(outside, "me", identities(subject)),
                () -> apply(outside, own + "identities: " + identities("my-own") + "}}"));
        lasting.forEach(one -> assertThat(one.get().refused(403).text()).contains("manage_users"));
        outside.put("/users/me/password", "{'current_password': '', 'new_password': 'a word'}")
                .refused(403);
        apply(outside, own + "password: '${S}'}}").refused(403);
        outside.post("/users/refresh-token", "{'token': '%s'}", token).refused(401);
        outside.post("/personal-access-tokens/login", "{'token': '%s'}", token).refused(401);
        root.as(user, "").get("/users/me").refused(401);

        root.put("/users/" + user + "/permissions", "{'permissions': " + MANAGER + "}")
                .expect(204);
        String stronger = root.newUser("{'global': {'manage_servers': true}}");
        replace(outside, stronger, identities("me")).refused(403);
        apply(outside, "users: {" + stronger + ": {identities: " + identities("me") + "}}")
                .refused(403);
        lasting.forEach(one -> one.get().expect(200, 204));
        root.get("/users/" + user + "/personal-access-tokens").has("/0/expiry_at", null);
    }

    @Test
    void bothEntrancesRefuseTheSameIdentities() {
        for (String wrong : List.of(
                "null",
                "[null]",
                "{}",
                "[{'issuer': 'company'}]",
                "[{'issuer': 'company', 'claims': {}}]",
                "[{'claims': {'sub': 'a'}}]",
                identities(""),
                identities("x".repeat(501)),
                identities("a").replace("company", "other"),
                identities("a").replace("'a'", "null"),
                identities("a").replace("'a'", "['a']"),
                identities("a").replace("}}", "}, 'groups': 'b'}"))) {
            replace(root, user, wrong).refused(400);
            apply(root, "users: {" + user + ": {identities: " + wrong + "}}").refused(400);
        }
        replace(root, "0", identities("a")).refused(400);
        apply(root, "users: {root: {identities: " + identities("a") + "}}").refused(400);
        root.post("/users", "{'username': 'neither', 'identities': []}")
                .refused(400)
                .has("/field", "password");
        send().expect(201);
    }

    @Test
    void aDefinitionsFileKeepsExportsAndRemovesIdentities() {
        String file = "users: {" + user + ": {identities: %s}}";
        String exported = root.get("/definitions").text("/text");
        apply(root, exported).expect(200).has("/changes", List.of());
        apply(root, "users: {" + user + ": {status: active}}").expect(200);
        apply(root, file.formatted("[]") + "\n---\n" + file.formatted(identities("a")))
                .refused(400);
        send().expect(201);

        apply(root, file.formatted("[]"))
                .expect(200)
                .has("/changes/0/details/0", "-identity company {sub=" + subject + "}");
        send().refused(401);
        apply(root, exported).expect(200);
        send().expect(201);
    }

    @Test
    void aFileDoesNotBringBackAnIdentityThatWasRemovedByHand() {
        String staying = identities(subject + "-staying");
        String both = (identities(subject) + staying).replace("][", ", ");
        String file = "name: " + user + "\nusers: {%s: {identities: %s}}";
        apply(root, file.formatted(user, both)).expect(200);
        replace(root, user, staying).expect(204);
        apply(root, file.formatted(user, "[]")).expect(200);

        Reply again = apply(root, file.formatted(user, both)).expect(200);

        send().refused(401);
        assertThat(again.text("/warnings/0")).contains(subject, "is not brought back");
        root.get("/users/" + user).has("/identities/0/claims/sub", subject + "-staying");

        String renamed = Client.freshName("renamed");
        root.put("/users/" + user, "{'username': '" + renamed + "'}").expect(204);
        apply(root, file.formatted(renamed, both)).expect(200);
        apply(root, file.formatted(user, both)).expect(200);
        send().refused(401);

        replace(root, renamed, both).expect(204);
        apply(root, file.formatted(renamed, both)).expect(200).has("/warnings", List.of());
        send().expect(201);
    }

    @Test
    void aFileGivesTheIdentityOfADeletedUserOnlyToOtherUsers() {
        String file = "users: {%s: {identities: " + identities(subject) + "}}";
        apply(root, file.formatted(user)).expect(200);
        root.delete("/users/" + user).expect(204);

        apply(root, file.formatted(user)).expect(200);
        outside.get("/users/me").refused(401);

        String other = Client.freshName("other");
        apply(root, file.formatted(other)).expect(200);
        outside.get("/users/me").has("/username", other);
    }

    @Test
    void aFleetWithExpiredTokensLocksNobodyOut(@Autowired MockMvc mvc) {
        var fleet = new Client(
                ServerTestConfiguration.transport(mvc, "127.0.0.9"),
                "Bearer " + TestTokens.sign(ISSUER.claims(subject).claim("exp", 1)));
        int attempts = LoginThrottle.LOGIN_FAILURES_PER_ADDRESS_MAX + 50;
        for (int i = 0; i < attempts; i++) {
            fleet.get("/users/me").refused(401);
        }
        assertThat(audited())
                .filteredOn(line -> line.contains("The token expired"))
                .isNotEmpty()
                .hasSizeLessThan(attempts);
        fleet.as("Bearer " + token).get("/users/me").expect(200);
        fleet.as(root.newUser("null"), "a word").get("/users/me").expect(200);
    }

    @Test
    void aRunningWorkerWaitsForAnIssuerToRenewItsTokenButNotForAnIdentity() throws IOException {
        ServerRefused expired = refusalOf(TestTokens.sign(ISSUER.claims(subject).claim("exp", 1)));
        ServerRefused unknown = refusalOf(ISSUER.token("stranger"));
        var hours = new AtomicLong();
        var outage = new Outage(() -> Duration.ofHours(hours.incrementAndGet()).toNanos());
        assertThat(outage.isFinal(expired)).as("at the start").isTrue();

        outage.succeeded();

        assertThat(Stream.of(expired, expired, unknown, unknown).map(outage::isFinal))
                .containsExactly(false, false, false, true);
    }

    @Test
    void aWorkerGivesUpWhenATokenHasExpiredThatNothingCanRenew() throws IOException {
        String expired = TestTokens.sign(ISSUER.claims(subject).claim("exp", 1));
        var outage = new Outage(() -> 0);
        outage.succeeded();

        try (var client =
                new ServerOptions(Map.of("KEPTLOG_CLIENT_URL", url, "KEPTLOG_CLIENT_TOKEN", expired)).connect()) {
            assertThat(outage.isFinal(catchThrowableOfType(ServerRefused.class, () -> client.get("/users/me"))))
                    .isTrue();
        }
    }

    @Test
    void aTokenWithManyGroupsFitsIntoARequestAFormAndAFile(@TempDir Path directory) throws IOException {
        String large = TestTokens.sign(ISSUER.claims(subject).claim("groups", "x".repeat(9_500)));
        Path file = Files.writeString(directory.resolve("token"), large, StandardCharsets.UTF_16);

        assertThat(CommandRun.of("user show me --url " + url + " --token-file " + file)
                        .out())
                .contains(user);
        assume(role(), large, "").expect(200);
    }

    @Test
    void anIdentityThatAnybodyCouldMatchIsRefusedUnlessItSaysSo() {
        String broad = "[{'issuer': 'company', 'claims': {'aud': '" + stream + "', '/email_verified': 'true'}}]";
        String meant = broad.replace("}}]", "}, 'allow_anybody': true}]");

        for (Reply refusal : List.of(
                replace(root, user, broad),
                replace(root, user, meant.replace(": true", ": false")),
                root.post("/users", "{'username': '" + user + "-2', 'identities': " + broad + "}"),
                apply(root, "users: {" + user + ": {identities: " + broad + "}}"))) {
            assertThat(refusal.refused(400).text("/reason")).contains("Anybody", "allow_anybody");
        }
        root.get("/users/" + user).has("/identities/0/claims/sub", subject);

        apply(root, "users: {" + user + ": {identities: " + meant + "}}").expect(200);
        replace(root, user, identities(subject)).expect(204);
        assertThat(replace(root, user, meant).expect(204).header("Keptlog-Warning"))
                .isEmpty();
        // An identity that the user has already can be sent back as it was read.
        replace(root, user, broad).expect(204);
    }

    @Test
    void aTemporaryKeyEndsWhenItsIssuerGetsAnotherUrl(@Autowired IdentityService identities) {
        Key key = key("");
        List<Issuer> before = identities.issuers();
        var moved = new Issuer("company", "https://other.invalid", "keptlog", Duration.ofHours(1), null, () -> "");
        key.list().expect(200);

        ReflectionTestUtils.setField(identities, "issuers", List.of(moved));
        try {
            assertThat(key.list().expect(403).text()).contains("another URL");
        } finally {
            ReflectionTestUtils.setField(identities, "issuers", before);
        }
    }

    @Test
    void theIssuersSettingShortensATemporaryKey() {
        Instant expiry = Instant.parse(xml(assume(role(), token, "&DurationSeconds=43200"), "Expiration"));

        assertThat(expiry)
                .isBetween(
                        Instant.now().plus(Duration.ofHours(1)), Instant.now().plus(Duration.ofHours(2)));
    }

    private ServerRefused refusalOf(String sent) throws IOException {
        try (var client = new ServerClient(List.of(URI.create(url)), Credentials.token(sent, "a file"), null)) {
            return catchThrowableOfType(ServerRefused.class, () -> client.get("/users/me"));
        }
    }

    @Test
    void onlyAdministratorsLearnWhyATokenIsRefused() {
        String wrong = TestTokens.sign(ISSUER.claims(subject).audience("account"));
        assertThat(root.as("Bearer " + wrong).get("/streams").refused(401).text())
                .doesNotContain("audience");
        outside.post("/identities/explain", "{'token': '%s'}", wrong).refused(403);
        assertThat(root.post("/identities/explain", "{'token': '%s'}", wrong)
                        .has("/accepted", false)
                        .text("/reason"))
                .contains("audience is [account]");
    }

    @Test
    void stsRefusesWithTheCodesOfAws() {
        assertThat(xml(assume(role(), "garbage", "").expect(400), "Code")).isEqualTo("InvalidIdentityToken");
        assertThat(xml(
                        assume(role(), TestTokens.sign(ISSUER.claims(subject).claim("exp", 1)), "")
                                .expect(400),
                        "Code"))
                .isEqualTo("ExpiredTokenException");
        for (String role : List.of(role().replace(user, "root"), role().replace(account, "999999999999"))) {
            assertThat(xml(assume(role, token, "").expect(403), "Code")).isEqualTo("AccessDenied");
        }
        assume(user, token, "").expect(400);
        for (String more : List.of(
                "&DurationSeconds=899", "&DurationSeconds=43201", "&Policy=%7B%7D", "&PolicyArns.member.1.arn=a")) {
            assume(role(), token, more).expect(400);
        }
    }

    @Test
    void aTemporaryKeyNeedsAllOfItsPartsAndEndsWithTheSigningKey() {
        Key key = key("");
        assertThat(key.call("CreateQueue", "{'QueueName': 'jobs'}").expect(200).text("/QueueUrl"))
                .contains(account);
        awaitAudited("assumeRoleWithWebIdentity", subject, key.sqs.keyId());
        awaitAudited("jobs", subject, key.sqs.keyId());
        SqsClient.refused(new Key(key.sqs.withSecret("guess"), key.session).list(), 403, "SignatureDoesNotMatch");
        SqsClient.refused(new Key(key.sqs, key("&DurationSeconds=43200").session).list(), 403, "ExpiredToken");
        SqsClient.refused(new Key(key.sqs, "kpst_!").list(), 403, "ExpiredToken");
        SqsClient.refused(key.sqs.call("ListQueues", "{}"), 403, "InvalidClientTokenId");
        new Key(SqsClient.of(url, root, stream), "left-over-from-aws").list().expect(200);

        root.send("POST", "/signing-key/rotate", "").expect(200, 204);

        SqsClient.refused(key.list(), 403, "ExpiredToken");
        key("").list().expect(200);
        send().expect(201);
    }

    @Test
    void theJavaClientFollowsItsTokenFile(@TempDir Path directory) throws IOException {
        create(Client.freshName("other"), "null", subject);
        Path file = Files.writeString(directory.resolve("token"), token + "\n");
        try (var client = KeptlogClient.builder()
                        .urls(url)
                        .tokenFile(file)
                        .actAs(user)
                        .build();
                var producer = client.newProducer().build()) {
            producer.send(stream, "orders", Message.json("1")).join();
            replace(root, user, identities(subject + "-renewed")).expect(204);
            Files.writeString(file, ISSUER.token(subject + "-renewed"));
            producer.send(stream, "orders", Message.json("2")).join();
        }
        assertThat(root.get(topic + "/events").at("/events")).hasSize(2);
    }

    @Test
    void theCommandsManageExplainAndUseIdentities(@TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("token"), token);
        Path list = Files.writeString(directory.resolve("list"), Client.json(identities(subject)));
        String asRoot = " --url " + url + " --username root --password-file "
                + Files.writeString(directory.resolve("password"), Client.PASSWORD);
        String second = Client.freshName("second");

        assertThat(CommandRun.of("user create " + second + " --identities " + list + asRoot)
                        .err())
                .isEmpty();
        assertThat(CommandRun.of("token explain " + file + asRoot).out()).contains(user + " or " + second, subject);
        assertThat(CommandRun.of("user show me --url " + url + " --token-file " + file + " --act-as " + second)
                        .out())
                .contains(second, "Identity: company");

        Files.writeString(list, Client.json("[{'issuer': 'company', 'claims': {'groups': 'ops', 'groups': 'staff'}}]"));
        assertThat(CommandRun.of("user identities " + second + " " + list + asRoot)
                        .err())
                .contains("Duplicate", "groups");

        Files.writeString(list, "[]");
        for (String name : List.of(user, second)) {
            assertThat(CommandRun.of("user identities " + name + " " + list + asRoot)
                            .exitCode())
                    .isZero();
        }
        CommandRun refused = CommandRun.of("token explain " + file + asRoot);
        assertThat(refused.out()).contains("no user has an identity");
        assertThat(refused.exitCode()).isOne();
    }

    @Test
    void theConsoleMayCallOnlyItsIssuers() {
        Reply offered =
                root.as(null).get("/sign-in").has("/0/url", ISSUER.url()).has("/0/client_id", "console");
        assertThat(offered.header("Content-Security-Policy"))
                .contains("connect-src 'self' " + ISSUER.url() + " " + tokenOrigin() + ";");
    }
}
