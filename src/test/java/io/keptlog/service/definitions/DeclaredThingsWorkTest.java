// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.Keptlog;
import io.keptlog.domain.Identifier;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A file mends what it declares, or says that it does not work. */
class DeclaredThingsWorkTest extends DefinitionsFixture {
    private static final String HOOKED = """
            streams:
              shop:
                topics:
                  failed:
                  orders:
                    groups: {billing: {max_deliveries: 1, dead_letter_topic: failed}}
                    inboxes: {hook: {secret: "kpin_${SECRET}"}}
            """;
    private static final String OPERATOR =
            "users: {web: {password: '${PASSWORD}', permissions: {global: {manage_streams: true}}}}";

    private Reply hook() {
        return sqs().http().post("/inboxes/kpin_" + secret, "{}");
    }

    private void applyAsOperator() {
        apply(OPERATOR);
        send(root.as(web, password), file(HOOKED), false).expect(200);
        hook().expect(200, 201);
    }

    private long mailsModifiedAtMicros() {
        return catalog.state()
                .findStream(new Identifier.Name(shop))
                .queues()
                .get("mails")
                .group()
                .options()
                .queue()
                .modifiedAtMicros();
    }

    @ParameterizedTest
    @ValueSource(strings = {"lease: 45s", "max_deliveries: 3", "dead_letter_queue: dead"})
    void anOptionThatSqsShowsCountsAsAModificationOfItsQueue(String option) {
        String text = "streams: {shop: {queues: {dead: , mails: {%s}}}}";
        apply(text.formatted(""));
        long created = mailsModifiedAtMicros();
        apply(text.formatted(option));
        long modified = mailsModifiedAtMicros();
        assertThat(modified).isGreaterThan(created);
        apply(text.formatted(option + ", max_in_flight: 2"));
        assertThat(mailsModifiedAtMicros()).isEqualTo(modified);
    }

    @Test
    void aKeyWhoseUserHasNoPermissionGetsAWarningAtEveryRun() {
        String text = "{streams: {shop: }, users: {web: {access_keys: {main: %s}}}}"
                .formatted("{stream: shop, id: KEYweb, secret: '${SECRET}'}");
        for (Reply reply : List.of(apply(text), apply(text))) {
            assertThat(warnings(reply)).singleElement().asString().contains(web + "/main", "can do nothing");
        }
    }

    @Test
    void aVeryShortExpiryGetsAWarningAtEveryRun() {
        String text = "streams: {shop: {topics: {orders: {options: {message_expiry: 604800us}}}}}";
        for (Reply reply : List.of(send(root, file(text), true), apply(text), apply(text))) {
            assertThat(warnings(reply)).singleElement().asString().contains(shop + "/orders", "only 0.6048 s");
        }
    }

    @Test
    void anotherAccountIdWarnsOfTheQueueUrls() {
        assertThat(warnings(apply(FILE))).noneMatch(warning -> warning.contains("AccessDenied"));
        assertThat(warnings(send(root, file("streams: {shop: {account_id: '000000000007'}}"), true)))
                .singleElement()
                .asString()
                .contains("123456789012", "AccessDenied");
    }

    @ParameterizedTest
    @ValueSource(strings = {"dead_letter_queue", "dead_letter_topic"})
    void aFileDoesNotTellWhetherAForbiddenTargetOfDeadLettersExists(String key) {
        apply("streams: {shop: {queues: {mails: , hidden: , hidden.fifo: }}}");
        apply(
                "users: {web: {password: '${PASSWORD}', permissions: {streams: {shop: {topics: {mails: {manage_topic: true}}}}}}}");

        assertThat(Stream.of("hidden", "hidden.fifo", "absent")
                        .map(target -> file("streams: {shop: {queues: {mails: {%s: %s}}}}".formatted(key, target)))
                        .map(file -> send(root.as(web, password), file, false)
                                .expect(403)
                                .text("/reason"))
                        .distinct())
                .singleElement()
                .asString()
                .contains("send_messages");
    }

    @Test
    void twoQueuesOnOneTopicGetAWarningOnce() {
        String text = "streams: {shop: {queues: {mails: }, topics: {mails: {groups: {audit: {queue: audit}}}}}}";
        assertThat(warnings(apply(text))).hasSize(2).allMatch(warning -> warning.contains("another queue"));
        assertThat(warnings(apply(text))).isEmpty();
    }

    @Test
    void aSourceThatCannotBeReconnectedDoesNotFailTheNewQueue() {
        apply(FILE);
        root.delete(Client.topic(shop, "mails-dead")).expect(204);
        root.post("/streams/" + shop + "/queues", "{'name': 'mails-dead', 'options': {'dead_letter_queue': 'mails'}}")
                .expect(200);
        assertThat(optionOfMails("dead_letter_topic")).isEqualTo("(deleted)");
    }

    @Test
    void aDeadLetterQueueThatIsMadeAgainIsReconnected() {
        apply(FILE);
        List<Runnable> ways = List.of(
                () -> assertThat(apply("streams: {shop: {queues: {mails-dead: }}}")
                                .at("/changes"))
                        .hasSize(2),
                () -> assertThat(apply("streams: {shop: {queues: {mails: , mails-dead: }}}")
                                .at("/changes"))
                        .hasSize(2),
                () -> root.post("/streams/" + shop + "/queues", "{'name': 'mails-dead', 'topic': '%s'}", newTopic())
                        .expect(200),
                () -> root.post(
                                Client.topic(shop, newTopic()) + "/consumer-groups",
                                "{'name': 'g', 'options': {'queue': 'mails-dead'}}")
                        .expect(200));
        for (Runnable create : ways) {
            root.delete(Client.topic(shop, optionOfMails("dead_letter_topic"))).expect(204);
            assertThat(warnings(apply("streams: {shop: {queues: {mails: }}}")))
                    .singleElement()
                    .asString()
                    .contains("was deleted");
            create.run();
            root.get("/streams/" + shop + "/queues/mails").has("/dead_letter_queue", "mails-dead");
        }
    }

    private String newTopic() {
        return root.createTopic(shop, Client.freshName("topic"), 1, "persisted")
                .path("name")
                .asString();
    }

    @Test
    void onlyWhoMayChangeTheSourceCanTakeTheNameOfItsDeadLetterQueue() {
        apply(FILE);
        apply(
                "users: {web: {permissions: {streams: {shop: {send_messages: true, topics: {orders: {manage_topic: true}}}}}}}");
        root.delete(Client.topic(shop, "mails-dead")).expect(204);
        withToken()
                .post("/streams/" + shop + "/queues", "{'name': 'mails-dead', 'topic': 'orders'}")
                .expect(403);
        withToken().put(orders, "{'name': 'any'}").expect(403);
        withToken().put(orders, "{'name': 'orders'}").expect(204);
        assertThat(optionOfMails("dead_letter_topic")).isEqualTo("(deleted)");
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    @Tag("long")
    void aPasswordFromAVariableNeedsNoLocale(@TempDir Path directory) throws Exception {
        Files.writeString(
                directory.resolve("file"),
                file("users: {web: {password: '${WORD}'}}").text());
        password = "ein sch\u00f6nes Wort";
        apply("users: {web: {password: '${PASSWORD}', permissions: {global: {manage_users: true}}}}");
        // The command logs in with the password, and the file finds it unchanged, only if neither has garbled it.
        var builder = new ProcessBuilder(
                        "bash",
                        "-c",
                        "WORD=$(printf 'ein sch\\303\\266nes Wort'); LC_ALL=C WORD=$WORD KEPTLOG_CLIENT_PASSWORD=$WORD exec \"$0\" -XX:TieredStopAtLevel=1 \"$@\"",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        Keptlog.class.getName(),
                        "apply",
                        "file",
                        "--url",
                        "http://127.0.0.1:" + port,
                        "--username",
                        web)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("output").toFile());
        builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
        Process process = builder.start();
        try {
            assertThat(process.waitFor(2, TimeUnit.MINUTES)).isTrue();
        } finally {
            process.destroyForcibly();
        }
        assertThat(directory.resolve("output")).content().contains("Nothing to change.");
    }

    @Test
    void aSecretThatWasMadeByHandStaysRevoked() {
        apply(
                "{streams: {shop: {topics: {orders: }}}, users: {web: {password: '${PASSWORD}', permissions: {global: {send_messages: true}}}}}");
        Client user = root.as(web, password);
        SqsClient key = SqsClient.of("http://127.0.0.1:" + port, user, shop);
        String token = user.post("/personal-access-tokens", "{'name': 'main'}")
                .expect(200)
                .text("/token");
        String inbox =
                root.post(orders + "/inboxes", "{'name': 'hook'}").expect(200).text("/path");
        var declared = new DefinitionsFile(
                file("""
                        streams: {shop: {topics: {orders: {inboxes: {hook: {secret: "${INBOX}"}}}}}}
                        users:
                          web:
                            access_keys: {%s: {stream: shop, id: %s, secret: "${KEY}"}}
                            personal_access_tokens: {main: {secret: "${TOKEN}"}}
                        """.formatted(key.keyName(), key.keyId())).text(),
                Map.of("KEY", key.secret(), "TOKEN", token, "INBOX", inbox.replace("/inboxes/", "")));
        assertThat(send(root, declared, false).expect(200).at("/changes")).isEmpty();

        user.delete("/access-keys/" + key.keyName()).expect(204);
        user.delete("/personal-access-tokens/main").expect(204);
        root.delete(orders + "/inboxes/hook").expect(204);
        assertThat(warnings(send(root, declared, false))).hasSize(3).allMatch(text -> text.contains("revoked"));
        assertThat(List.of(
                        user.get("/access-keys"), user.get("/personal-access-tokens"), root.get(orders + "/inboxes")))
                .allSatisfy(list -> assertThat(list.expect(200).json()).isEmpty());
    }

    @ParameterizedTest
    @ValueSource(strings = {"deleted", "deactivated", "restricted"})
    @Tag("long")
    void whatDependsOnAUserIsNamedAndTakenOver(String how) {
        applyAsOperator();
        Reply change = switch (how) {
            case "deleted" -> deactivateAndDelete();
            case "deactivated" -> root.put("/users/" + web, "{'status': 'inactive'}");
            default -> root.put("/users/" + web + "/permissions", "{'permissions': null}");
        };
        assertThat(change.expect(204).header("Keptlog-Warning"))
                .contains("senders_stopped", "inbox " + shop + "/orders/hook", "group " + shop + "/orders/billing");
        hook().expect(403);
        assertThat(findings()).hasSize(2);
        String claims = orders + "/consumer-groups/billing/claims";
        String claim = root.post(claims + "?wait=10s", "{}").expect(200).text("/claim_id");
        root.post(claims + "/" + claim + "/release", "{}").expect(200, 204);

        assertThat(apply(HOOKED).at("/changes")).hasSize(2);
        hook().expect(200, 201);
        assertThat(findings()).isEmpty();
        assertThat(apply(HOOKED).at("/changes")).isEmpty();
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .untilAsserted(() -> root.get(Client.topic(shop, "failed")).has("/messages_count", 1));
    }

    /** Returns the reply to the deactivation. */
    private Reply deactivateAndDelete() {
        assertThat(root.delete("/users/" + web).refused(409).text("/reason"))
                .contains("inbox " + shop + "/orders/hook", "group " + shop + "/orders/billing");
        Reply deactivated = root.put("/users/" + web, "{'status': 'inactive'}");
        root.delete("/users/" + web).expect(204);
        return deactivated;
    }

    @Test
    void aFileThatRestrictsAUserTakesOverWhatItDeclaresAndNamesTheRest() {
        applyAsOperator();
        Reply reply = apply(
                "{name: shop, users: {web: {permissions: {}}}, streams: {shop: {topics: {orders: {groups: {billing: }}}}}}");
        assertThat(reply.at("/changes").findValuesAsString("name")).containsExactly(web, shop + "/orders/billing");
        assertThat(warnings(reply)).singleElement().asString().endsWith("inbox " + shop + "/orders/hook.");

        // Perhaps only that user knows the URL.
        assertThat(warnings(apply("streams: {shop: {topics: {orders: {inboxes: {hook: }}}}}")))
                .singleElement()
                .asString()
                .contains("with its secret");
        hook().expect(403);
    }

    @Test
    void anotherSettingDoesNotReopenTheInboxOfADeletedUser() {
        applyAsOperator();
        deactivateAndDelete();
        Reply reply = apply("streams: {shop: {topics: {orders: {inboxes: {hook: {keep_headers: X-Event}}}}}}");
        assertThat(reply.at("/changes")).hasSize(1);
        hook().expect(403);
        assertThat(warnings(reply)).singleElement().asString().contains("with its secret");
    }

    @Test
    void whatExpiresWithTheApplicantsTokenIsToldAndRenewed() {
        String text = FILE.replace(", expiry: 90d", "");
        List<Client> tokens = Stream.of(1, 30)
                .map(days -> root.post(
                        "/personal-access-tokens",
                        "{'name': '%s', 'expiry': %d}",
                        web + "-" + days,
                        TimeUnit.DAYS.toMicros(days)))
                .map(reply -> root.as("Bearer " + reply.expect(200).text("/token")))
                .toList();
        send(tokens.getFirst(), file(text), false).expect(200);
        Reply again = send(tokens.getFirst(), file(text), false);
        assertThat(again.at("/changes")).isEmpty();
        assertThat(warnings(again)).hasSize(2).allMatch(warning -> warning.contains("expires at"));
        assertThat(findings()).hasSize(2).allMatch(finding -> finding.contains("expires at"));

        assertThat(send(tokens.getLast(), file(text), false).at("/changes")).hasSize(2);
        assertThat(findings()).isEmpty();
        assertThat(send(tokens.getFirst(), file(text), false).at("/changes")).isEmpty();
        Reply forGood = apply(text);
        assertThat(forGood.at("/changes").findValues("details"))
                .hasToString("[[\"no longer expires\"], [\"no longer expires\"]]");
        assertThat(warnings(forGood)).isEmpty();
        sqs().send("mails", "hello");
        Stream.of(1, 30)
                .forEach(days -> root.delete("/personal-access-tokens/" + web + "-" + days)
                        .expect(204));
    }

    @Test
    void whatOnlyOtherFilesDeclareIsListedAndStays() {
        assertThat(undeclaredOptions(apply(FILE))).isEmpty();
        assertThat(undeclaredOptions(apply(FILE))).isEmpty();
        apply(
                "streams: {shop: {queues: {mails: {rate_limit: 1/h}}, topics: {mails: {options: {message_expiry: 1d}}}}}");
        Reply reply = apply(Stream.of(
                        ", expiry: 90d",
                        "account_id: \"123456789012\"",
                        "ContentBasedDeduplication: True",
                        "team: \"$${a}\"",
                        "partitions: 2",
                        ", message_expiry: 30 days",
                        ", keep_headers: [X-Event]")
                .reduce("name: shop\n" + FILE, (text, part) -> text.replace(part, "")));
        assertThat(reply.at("/changes")).isEmpty();
        assertThat(undeclaredOptions(reply))
                .containsExactlyInAnyOrder(
                        "mails/rate_limit",
                        "mails/message_expiry",
                        "worker/expiry",
                        "account_id",
                        "steps.fifo/ContentBasedDeduplication",
                        "steps.fifo/tags.team",
                        "orders/partitions",
                        "orders/message_expiry",
                        "orders/hook/keep_headers");
    }

    private static List<String> undeclaredOptions(Reply reply) {
        return reply.at("/undeclared")
                .valueStream()
                .filter(one -> one.path("kind").asString().equals("option"))
                .map(one -> one.path("name").asString().split("/", 2)[1])
                .toList();
    }

    @Test
    void aVariableInANewNameIsRefused() {
        for (String text : List.of(
                "streams: {'${STAGE}-shop': }",
                "streams: {shop: {topics: {'{{ name }}': }}}",
                "streams: {shop: {topics: {orders: {groups: {'${APP}': }}}}}",
                "users: {'${APP}': {password: '${PASSWORD}'}}")) {
            assertThat(send(root, file(text), true).refused(400).text("/reason"))
                    .contains("only in values");
        }
    }

    @Test
    void aVariableInAnExistingNameGetsAWarning() {
        root.post("/streams", "{'name': '${STAGE}-" + shop + "'}").expect(200);
        assertThat(warnings(send(root, file("streams:\n  \"${STAGE}-shop\":"), true)))
                .singleElement()
                .asString()
                .startsWith("Line 2 (${STAGE}-" + shop + "): This name is taken literally");
    }

    @Test
    void aDeeplyNestedSqsRequestIsToldItsDepth() {
        apply(FILE);
        assertThat(sqs().on("mails", "SendMessageBatch", "'Entries': " + "[".repeat(200) + "]".repeat(200))
                        .expect(400)
                        .text("/message"))
                .contains("32 levels deep")
                .doesNotContain("long");
    }
}
