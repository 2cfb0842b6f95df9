// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.storage.CatalogJson;
import io.keptlog.storage.UpgradingCatalog;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.test.util.ReflectionTestUtils;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** What a file has set and then drops is reset or switched off, and declaring it again undoes that. */
class DroppedDefinitionsTest extends DefinitionsFixture {
    private static final String USER = "users: {web: {password: '${PASSWORD}'}}\n";
    private static final String NO_USERS = "users: {}\n";
    private static final String HOOK = "hook: {secret: 'kpin_${SECRET}', keep_headers: [X-Event]}";

    private final String billing = orders + "/consumer-groups/billing";

    @AfterEach
    void deleteTheSecondUser() {
        root.delete("/users/" + web + "-admin");
    }

    private Reply applyNamed(String text) {
        return apply("name: shop\n" + text);
    }

    private static String ordersWith(String members) {
        return "streams: {shop: {topics: {orders: {" + members + "}}}}\n";
    }

    private static List<String> details(Reply reply) {
        return reply.at("/changes")
                .valueStream()
                .flatMap(change -> change.path("details").valueStream())
                .map(JsonNode::asString)
                .toList();
    }

    private boolean logsIn() {
        return root.as(web, password).get("/users/me").status() == 200;
    }

    private void setStatus(String status) {
        root.put("/users/" + web, "{'status': '%s'}", status).expect(204);
    }

    private int callHook() {
        return root.as(null).post("/inboxes/kpin_" + secret, "{}").status();
    }

    private String optionOfBilling(String key) {
        return root.get(billing).expect(200).text("/options/" + key + "/value");
    }

    @Test
    void aDroppedUserIsInactiveUntilItIsDeclaredAgain() {
        applyNamed(USER);
        Client session = root.login(web, password);

        assertThat(details(send(root, file("name: shop\n" + NO_USERS), true)))
                .containsExactly("switched off, because the file no longer declares it");
        assertThat(logsIn()).isTrue();
        applyNamed(NO_USERS);
        assertThat(logsIn()).isFalse();
        session.get("/users/me").expect(401);
        applyNamed(NO_USERS).has("/changes", List.of());

        assertThat(details(applyNamed(USER))).containsExactly(DroppedThings.DECLARED_AGAIN);
        assertThat(logsIn()).isTrue();
    }

    @Test
    void aFileUndoesNoStatusThatSomebodyHasSetByHand() {
        applyNamed(USER);
        applyNamed(NO_USERS);
        setStatus("active");
        applyNamed(NO_USERS);
        assertThat(logsIn()).isTrue();

        setStatus("inactive");
        applyNamed(USER);
        assertThat(logsIn()).isFalse();
        applyNamed(NO_USERS);
        applyNamed(USER);
        assertThat(logsIn()).isFalse();
    }

    @Test
    void aDroppedStatusIsActive() {
        applyNamed(USER.replace("password:", "status: inactive, password:"));
        apply("name: shop-other\n" + USER);
        assertThat(logsIn()).isFalse();
        applyNamed(USER);
        assertThat(logsIn()).isTrue();
    }

    @Test
    void aFileWithoutTheListKeepsItsUsersAndSaysSo() {
        applyNamed(USER);
        assertThat(warnings(applyNamed(ordersWith(""))))
                .singleElement()
                .asString()
                .contains(web, "'users: {}'");
        assertThat(logsIn()).isTrue();
        applyNamed(NO_USERS);
        assertThat(logsIn()).isFalse();
    }

    @Test
    void onlyTheLastFileThatDeclaresAUserSwitchesItOff() {
        applyNamed(USER);
        apply("name: shop-other\nusers: {web-admin: }");
        apply("name: shop-other\n" + USER);
        assertThat(warnings(applyNamed(NO_USERS))).singleElement().asString().contains(shop + "-other");
        assertThat(logsIn()).isTrue();
        apply("name: shop-other\n" + NO_USERS);
        assertThat(logsIn()).isFalse();
    }

    /** Applies a file without a name, as 'keptlog apply' does from this machine and directory. */
    private Reply applyAt(String directory, String text) {
        return applyFrom(directory + "/" + shop + ".yaml", text);
    }

    private Reply applyFrom(String location, String text) {
        DefinitionsFile file = file(text);
        Map<String, Object> body = Map.of("text", file.text(), "variables", file.variables(), "location", location);
        return root.send(
                "POST", "/definitions", JsonMapper.shared().writeValueAsString(body), "Content-Type", Client.JSON);
    }

    @ParameterizedTest
    @ValueSource(strings = {"pc:/ours", "ci:/theirs"})
    void aFileThatMayBeAnotherOneSwitchesNothingOff(String directory) {
        String shared = "streams: {shop: {queues: {a: , b: , c: {%s}}}}\n";
        String theirs = shared.formatted("") + "users: {web-admin: }\n";
        applyAt("pc:/ours", shared.formatted("max_in_flight: 3") + USER).expect(200);

        assertThat(applyAt(directory, theirs).refused(400).text("/reason")).contains(web, "max_in_flight", "'name: ");
        assertThat(warnings(applyAt(directory, "name: shop\n" + theirs).expect(200)))
                .singleElement()
                .asString()
                .contains(web);
        applyAt(directory, "name: shop\n" + theirs).expect(200).has("/changes", List.of());
        assertThat(logsIn()).isTrue();

        assertThat(details(applyAt("pc:/ours", shared.formatted("") + NO_USERS)))
                .contains("max_in_flight= (was 3)");
        assertThat(logsIn()).isFalse();
    }

    @Test
    void aSmallFileFromAnotherMachineDropsItsUserOnceItHasTheOfferedName() {
        String second = "users: {web-admin: }";
        applyAt("ci-1:/build", "users: {web: {password: '${PASSWORD}'}, web-admin: }")
                .expect(200);

        String reason = applyAt("ci-2:/build", second).refused(400).text("/reason");
        applyAt("ci-3:/build", reason.replaceAll(".*'(name: [^']+)'.*", "$1\n") + second)
                .expect(200);

        assertThat(logsIn()).isFalse();
    }

    @Test
    void aFileDoesNotInheritTheUsersOfOneThatItResembles() {
        String shared = "streams: {shop: {queues: {a: , b: , c: }}}\n";
        applyAt("pc:/ours", shared + USER).expect(200);
        applyAt("pc:/theirs", shared).expect(200);
        applyAt("pc:/theirs", shared + NO_USERS).refused(400);

        applyAt("pc:/theirs", "name: shop\n" + shared).expect(200);
        applyAt("pc:/theirs", "name: shop\n" + shared + NO_USERS).expect(200);

        assertThat(logsIn()).isTrue();
    }

    @Test
    void aPipedPartKeepsTheOptionsThatItLacksAndSaysSo() {
        apply(ordersWith("groups: {billing: {lease: 1m}}"));
        assertThat(warnings(apply(ordersWith("groups: {billing: {backoff: 9s}}"))))
                .singleElement()
                .asString()
                .contains("lease", "'name: file-");
        assertThat(optionOfBilling("lease")).isEqualTo("1m");
    }

    @Test
    void aFileWithoutANameIsAppliedAgainAndGrowsFromAnywhere() {
        String text = FILE.replace("users:", "users:\n  web-admin:");
        for (String version : List.of(FILE, text)) {
            applyAt("ci-1:/build", version).expect(200);
            applyAt("ci-2:/build", version).expect(200).has("/changes", List.of());
            apply(version).has("/changes", List.of());
            applyAt("ci-3:/build", version).expect(200).has("/changes", List.of());
        }
        assertThat(logsIn()).isTrue();
    }

    @Test
    void aGuessRefusesNothingThatWouldStayAnyway() {
        String text = "streams: {shop: {queues: {mails: }, topics: {orders: {%s}, mails: {%s}}}}\n"
                + "users: {web-admin: {%s}, %s}";
        applyNamed(USER);
        applyAt(
                        "ci-1:/build",
                        text.formatted(
                                "options: {segment_size: 1MiB}",
                                "options: {message_expiry: 30d}",
                                "status: inactive",
                                "web: "))
                .expect(200);
        root.put("/users/" + web + "-admin", "{'status': 'active'}").expect(204);

        applyAt("ci-2:/build", text.formatted("", "", "", "")).expect(200).has("/changes", List.of());
    }

    @Test
    void aRefusalNamesTheThingWhoseSettingWouldBeReset() {
        applyAt("ci-1:/build", ordersWith("options: {message_expiry: 1h}")).expect(200);

        assertThat(applyAt("ci-2:/build", ordersWith("")).refused(400).text("/reason"))
                .contains("message_expiry for the topic " + shop + "/orders");
    }

    @Test
    void aServerAppliesTheRestOfAFileThatMayBeAnotherOne(@Autowired DefinitionsService definitions) {
        String next = "users: {web-admin: }";
        forgetAllFiles();
        try {
            definitions.applyAtStart(file(USER).at("/etc/v1.yaml"), shop);
            List<String> warnings = List.of();
            for (int start = 0; start < 2; start++) {
                warnings = definitions
                        .applyAtStart(file(next).at("/etc/v2.yaml"), shop)
                        .warnings();
                assertThat(warnings).singleElement().asString().contains(web, "'name: file-");
            }
            root.get("/users/" + web + "-admin").expect(200);
            assertThat(logsIn()).isTrue();

            String name = warnings.getFirst().replaceAll(".*'(name: [^']+)'.*", "$1\n");
            definitions.applyAtStart(file(name + next).at("/etc/v2.yaml"), shop);
            assertThat(logsIn()).isFalse();
        } finally {
            forgetAllFiles();
        }
    }

    private void forgetAllFiles() {
        catalog.change(state -> new CatalogChange.DefinitionsApplied(
                List.of(), List.of(), List.of(), state.definitions().withKnownFiles(List.of())));
    }

    @Test
    void aFileUnderANewFileNameStillDropsItsTokensKeysAndSchedules() {
        String schedule = "---\n" + ordersWith("schedules: {%s: {cron: '@yearly', payload: x}}");
        applyFrom("ci:/tmp/" + shop + ".1", FILE + schedule.formatted("before")).expect(200);

        String lists = "users: {web: {personal_access_tokens: {}, access_keys: {}}}\n";
        applyFrom("ci:/tmp/" + shop + ".2", lists + schedule.formatted("after")).expect(200);

        withToken().get("/users/me").expect(401);
        assertThat(root.as(web, password).get("/access-keys").json()).isEmpty();
        root.get(orders + "/schedules/before").has("/paused", true);
    }

    @Test
    void theWarningSaysHowToEndTheClaimOfAFileThatIsGone() {
        applyFrom("pc:/" + shop + ".yml", USER).expect(200);
        applyAt("pc:", USER).expect(200);
        String warning = warnings(applyAt("pc:", NO_USERS).expect(200)).getFirst();
        assertThat(warning).contains("'name: file-", "'users: {}'");

        apply(warning.replaceAll(".*'(name: [^']+)'.*", "$1\n") + NO_USERS);

        assertThat(logsIn()).isFalse();
    }

    @Test
    void aFileThatGetsANameKeepsItsUsers() {
        applyAt("ci-1:/build", USER).expect(200);
        applyAt("ci-2:/build", "name: shop\n" + USER).expect(200);
        applyNamed(NO_USERS);
        assertThat(logsIn()).isFalse();
    }

    @Test
    void aFileLeavesTheTokensAndKeysThatOnlyAnotherHasDeclared() {
        String lists = "users: {web: {personal_access_tokens: {}, access_keys: {}}}";
        applyNamed(FILE);

        apply("name: shop-other\n" + lists).has("/changes", List.of());

        assertThat(applyNamed(lists).at("/changes").findValuesAsString("action"))
                .containsExactly("delete", "delete");
    }

    @Test
    void aFileLeavesTheSchedulesThatOnlyAnotherHasDeclared() {
        String schedule = ordersWith("schedules: {%s: {cron: '@yearly', payload: x}}");
        applyNamed(schedule.formatted("ours"));

        apply("name: shop-other\n" + schedule.formatted("theirs"));
        root.get(orders + "/schedules/ours").has("/paused", false);

        applyNamed(ordersWith("schedules: {}"));
        root.get(orders + "/schedules/ours").has("/paused", true);
        root.get(orders + "/schedules/theirs").has("/paused", false);
    }

    @Test
    void nobodySwitchesOffWhatTheyMayNotChangeNorThemselves() {
        String admin = "web-admin: {password: '${PASSWORD}', permissions: {global: {manage_users: true}}}";
        applyNamed("users: {web: {password: '${PASSWORD}'}, " + admin + "}");
        DefinitionsFile empty = file("name: shop\n" + NO_USERS);

        send(root.as(web, password), empty, false).expect(200).has("/changes", List.of());
        assertThat(logsIn()).isTrue();
        Client manager = root.as(web + "-admin", password);
        assertThat(warnings(send(manager, empty, false).expect(200)))
                .singleElement()
                .asString()
                .contains("your own user");
        assertThat(logsIn()).isFalse();
        manager.get("/users/me").expect(200);
    }

    @Test
    void aReplacedInboxTakesNoWebhookUntilItIsDeclaredAgain() {
        applyNamed(ordersWith("inboxes: {" + HOOK + "}"));
        root.post(orders + "/inboxes", "{'name': 'manual'}").expect(200);
        assertThat(callHook()).isBetween(200, 201);

        applyNamed(ordersWith("inboxes: {next: {secret: 'kpin_2${SECRET}'}}"));
        assertThat(callHook()).isEqualTo(401);
        root.get(orders + "/inboxes").has("/0/dropped", true).has("/1/dropped", false);
        assertThat(JsonMapper.shared()
                        .readTree(root.get("/definitions?format=json").text("/text"))
                        .at("/streams/" + shop + "/topics/orders/inboxes")
                        .propertyNames())
                .containsExactly("manual", "next");
        TopicEntry stored = CatalogJson.decodeState(CatalogJson.encode(catalog.state()))
                .findTopic(ordersTopic().streamId(), ordersTopic().id());
        assertThat(stored.inboxes().get("hook").dropped()).isTrue();

        assertThat(details(applyNamed(ordersWith("inboxes: {hook: }"))))
                .contains("keep_headers= (was x-event)", DroppedThings.DECLARED_AGAIN);
        assertThat(callHook()).isBetween(200, 201);
    }

    @Test
    void droppedOptionsOfAGroupAreResetUnlessSomebodyElseHasSetThem() {
        applyNamed(
                ordersWith(
                        "groups: {billing: {order: none, on_dead_letter: skip, lease: 60s, backoff: 9s, paused: true, result_expiry: 7d}}"));
        root.put(billing, "{'options': {'backoff': '8s', 'delay': '3s'}}").expect(200, 204);
        apply("name: shop-other\n" + ordersWith("groups: {billing: {lease: 1m}}"));

        Reply reply = applyNamed(ordersWith("groups: {billing: }"));

        assertThat(details(reply)).containsExactly("on_dead_letter= (was skip)", "paused= (was true)");
        assertThat(warnings(reply)).anyMatch(warning -> warning.contains("keeps the 'result_expiry'"));
        assertThat(List.of("on_dead_letter", "order", "lease", "backoff", "delay", "result_expiry"))
                .map(this::optionOfBilling)
                .containsExactly("block", "none", "1m", "8s", "3s", "7d");
    }

    @Test
    void aQueueLosesItsDroppedTargetAttributesAndTags() {
        String queues = "streams: {shop: {queues: {mails-dead: , mails: {%s}}}}";
        applyNamed(queues.formatted(
                "dead_letter_queue: mails-dead, max_deliveries: 3, attributes: {DelaySeconds: 5}, tags: {a: b, c: d}"));

        assertThat(details(applyNamed(queues.formatted("tags: {c: d}"))))
                .containsExactly(
                        "DelaySeconds= (was 5)",
                        "dead_letter_queue= (was mails-dead)",
                        "max_deliveries= (was 3)",
                        "tags.a= (was b)");
        assertThat(optionOfMails("dead_letter_topic")).isEmpty();
    }

    @Test
    void aTopicLosesItsDroppedOptionsButNoExpiryGetsShorter() {
        String both = "streams: {shop: {queues: {mails: }, topics: {orders: {%s}, mails: {%s}}}}";
        applyNamed(both.formatted(
                "partitions: 2, options: {message_expiry: 1h, stored_compression: lz4, segment_size: 1MiB, idempotency_window: 7d}",
                "options: {message_expiry: 30d}"));

        Reply reply = applyNamed(both.formatted("", ""));

        assertThat(details(reply))
                .containsExactly("message_expiry=unlimited (was 1h)", "stored_compression=none (was lz4)");
        assertThat(warnings(reply)).hasSize(2).allMatch(warning -> warning.contains("the default is shorter"));
    }

    @Test
    void aScheduleLosesItsDroppedSettings() {
        String schedule = ordersWith("schedules: {tick: {cron: '@yearly', payload: x%s}}");
        applyNamed(schedule.formatted(", zone: Asia/Tokyo, expires: 1h, unique: true, paused: true, headers: {a: b}"));

        applyNamed(schedule.formatted(""));

        root.get(orders + "/schedules/tick")
                .has("/zone", "UTC")
                .has("/unique", false)
                .has("/paused", false)
                .has("/headers", Map.of());
        assertThat(ordersTopic().schedules().get("tick").settings().expiresMillis())
                .isZero();
    }

    @Test
    void aDroppedSubscriptionGetsNoCopiesUntilItIsDeclaredAgain() {
        String sns = FILE + "---\nstreams: {shop: {sns_topics: {news: {%s}}}}";
        applyNamed(sns.formatted("tags: {a: b}, subscriptions: {mails: {RawMessageDelivery: true}}"));
        var publisher = new SnsClient(sqs());

        applyNamed(sns.formatted("subscriptions: {}"));
        publisher.publish("news", "unwanted").expect(200);
        root.get("/streams/" + shop + "/sns-topics/news").has("/tags", Map.of()).has("/subscriptions/0/dropped", true);

        applyNamed(sns.formatted("subscriptions: {mails: }"));
        publisher.publish("news", "wanted").expect(200);
        assertThat(SqsClient.bodies(sqs().receive("mails", "")))
                .singleElement()
                .asString()
                .contains("\"wanted\"", "Notification");
    }

    @Test
    void aServerLearnsWhatItsUnchangedFileDeclaresOnceTheUpgradeIsOver(@Autowired DefinitionsService definitions) {
        forgetAllFiles();
        DefinitionsFile first = file(USER + ordersWith("groups: {billing: {on_dead_letter: skip}}"));
        var upgrading = new UpgradingCatalog(catalog);
        upgrading.upgrading(true);
        ReflectionTestUtils.setField(definitions, "catalog", upgrading);
        var start = new StartupDefinitions(definitions, catalog, CatalogLease.OF_ONE_NODE);
        try (start) {
            start.apply(() -> first, shop);
        } finally {
            ReflectionTestUtils.setField(definitions, "catalog", catalog);
        }
        TopicEntry.GroupEntry group = ordersTopic().groups().get(0);
        assertThat(group.options().setBy()).isEmpty();
        assertThat(new String(CatalogJson.encode(catalog.state()), StandardCharsets.UTF_8))
                .doesNotContain("knownFiles");

        start.retry(() -> first, shop);
        definitions.applyAtStart(file(NO_USERS + ordersWith("groups: {billing: }")), shop);

        assertThat(logsIn()).isFalse();
        assertThat(optionOfBilling("on_dead_letter")).isEqualTo("block");
    }
}
