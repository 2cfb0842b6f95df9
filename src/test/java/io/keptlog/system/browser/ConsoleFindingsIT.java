// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Finding;
import io.keptlog.domain.Finding.Reason;
import io.keptlog.http.FindingReply;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.WorkGroup;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/** Every finding says what to do, and links to its page. */
class ConsoleFindingsIT extends ConsoleFixture {
    private static final JsonMapper JSON = JsonMapper.shared();
    private static final String BOARD = "#/groups/1/2/3";

    /** A new reason does not compile until it has its page here. */
    private static String pageOf(Reason reason) {
        return switch (reason) {
            case REPORT_OPEN -> "#/recovery";
            case ARCHIVE_FAILING, ARCHIVE_PROBLEM, ARCHIVE_BEHIND -> "#/archive";
            case FAULT,
                    DISK_DOUBTFUL,
                    DISK_NEARLY_FULL,
                    DISK_STALLED,
                    THREAD_STALLED,
                    LOG_BLOCKED,
                    DEFINITIONS_NOT_APPLIED,
                    DEFINITIONS_WARNING,
                    CERTIFICATE_EXPIRES,
                    CERTIFICATE_INVALID,
                    ISSUER_UNREACHABLE,
                    INCOMPLETE -> "#/server";
            case SENDER_STOPPED, CREDENTIAL_EXPIRES, ACCESS_KEYS_UNPROTECTED -> "#/users";
            case SCHEDULE_FAILING, SCHEDULE_DROPPED -> "#/streams/1/topics/2/schedules";
            case SUBSCRIPTION_BROKEN, PUBLISH_FAILING -> "#/streams/1";
            case NO_OWNER,
                    ZOOKEEPER_DOWN,
                    NO_SPARE_BOOKIE,
                    NOT_REDUNDANT,
                    METADATA_LARGE,
                    BOOKIE_DOWN,
                    BOOKIE_READ_ONLY,
                    BOOKIE_SILENT,
                    BOOKIE_WITHOUT_FSYNC,
                    BOOKIE_NEARLY_FULL,
                    COPIES_MISSING -> "#/cluster";
            case PAUSED, BLOCKED, DEAD_LETTERS, LOST, RESULTS_LOST, HINDERED, NO_WORKER, BEHIND, HOLDS_BACK_RETENTION ->
                BOARD;
        };
    }

    /** The server's own advice, with the members that the server adds to a finding of this reason. */
    private static ObjectNode findingOf(Reason reason) {
        String text = reason.wireName() + (reason.name().endsWith("_STALLED") ? "\n\tat Some.frame" : "");
        ObjectNode finding = JSON.valueToTree(FindingReply.of(Finding.warning(reason, text)));
        if (pageOf(reason).equals(BOARD)) {
            finding.putPOJO(
                    "group",
                    Map.of("stream_id", 1, "topic_id", 2, "id", 3, "name", "g", "stream_name", "s", "topic_name", "t"));
        } else if (reason.name().startsWith("BOOKIE_") || reason == Reason.COPIES_MISSING) {
            finding.put("bookie", "b1:3181");
        } else if (pageOf(reason).startsWith("#/streams")) {
            String kind = reason.name().startsWith("SCHEDULE_") ? "schedule" : "sns_topic";
            finding.putPOJO("subject", Map.of("kind", kind, "stream_id", 1, "topic_id", 2));
        }
        return finding;
    }

    private static void answerWith(List<ObjectNode> findings) {
        browser.run("""
                const [real, body] = [window.fetch, arguments[0]];
                window.fetch = async (url, options) => /attention$/.test(url) ? new Response(body) : real(url, options);
                """, JSON.writeValueAsString(Map.of("findings", findings)));
        browser.page("/streams");
        browser.page("/");
        browser.awaitTrue("return document.querySelectorAll('.findings li').length === " + findings.size());
    }

    private static List<String> ofEachFinding(String expression) {
        return ((List<?>) browser.run(
                        "return [...document.querySelectorAll('.findings li')].map((li) => " + expression + ")"))
                .stream().map(String::valueOf).toList();
    }

    private static List<String> links() {
        return ofEachFinding("li.querySelector('a')?.getAttribute('href')");
    }

    @Test
    void everyReasonHasAdviceAndALinkToItsPage() {
        // The overview lists the findings of groups only among its first 20.
        List<Reason> reasons = new ArrayList<>(List.of(Reason.values()));
        reasons.sort(
                (a, b) -> Boolean.compare(pageOf(b).equals(BOARD), pageOf(a).equals(BOARD)));
        List<ObjectNode> findings =
                reasons.stream().map(ConsoleFindingsIT::findingOf).toList();
        logIn();

        answerWith(findings);

        assertThat(links())
                .isEqualTo(reasons.stream().map(ConsoleFindingsIT::pageOf).toList());
        assertThat(ofEachFinding("li.querySelector('.advice').firstChild.textContent"))
                .allMatch(advice -> advice.matches("[A-Z].* .*\\."))
                .isEqualTo(findings.stream()
                        .map(one -> one.path("advice").asString())
                        .toList());
        new Browser.Axe(browser).requireNoSeriousFault("all findings");
        browser.screenshotsAtBothWidths("findings");

        browser.click(".findings [data-reason=thread_stalled] a");
        browser.find("h1", "Server");
        browser.awaitText(".findings pre", "at Some.frame");
        assertThat(ofEachFinding("li.dataset.reason"))
                .isEqualTo(reasons.stream()
                        .filter(one -> pageOf(one).equals("#/server"))
                        .map(Reason::wireName)
                        .toList());
        browser.awaitText(".facts", "Host");
        new Browser.Axe(browser).requireNoSeriousFault("the server's page");
        browser.screenshotsAtBothWidths("server");
    }

    @Test
    void everyKindOfSubjectLeadsToItsOwnPage() {
        logIn();

        answerWith(Stream.of(Finding.Subject.Kind.values())
                .map(kind -> findingOf(Reason.SENDER_STOPPED)
                        .putPOJO(
                                "subject",
                                Map.of(
                                        "kind",
                                        kind.name().toLowerCase(Locale.ROOT),
                                        "stream_id",
                                        1,
                                        "topic_id",
                                        2,
                                        "user_id",
                                        3)))
                .toList());

        assertThat(links())
                .containsExactly(
                        "#/streams/1/topics/2/inboxes",
                        "#/streams/1/topics/2/schedules",
                        "#/streams/1/topics/2/consumers",
                        "#/streams/1",
                        "#/users/3/tokens",
                        "#/users/3/access-keys");
    }

    @Test
    void theServerNamesTheSubjectsOfItsFindings() {
        String topic = topicWith("orphaned", 0);
        String user = client.newUser("{'global': {'manage_topics': true}}");
        Client owner = client.as(user, "a word");
        owner.put(topic + "/schedules/nightly", "{'cron': '0 6 1 7 *', 'payload': 'go'}")
                .expect(200);
        client.put("/users/" + user, "{'status': 'inactive'}").expect(200, 204);
        client.post("/personal-access-tokens", "{'name': 'ending', 'expiry': %d}", TimeUnit.DAYS.toMicros(2))
                .expect(200);
        try {
            logIn();
            browser.awaitText("[data-reason=sender_stopped] .advice", "Apply its definitions file, or set it again.");
            browser.click("[data-reason=sender_stopped] a[href='#" + topic + "/schedules']");
            browser.awaitText(".schedules", "nightly");

            browser.page("/");
            browser.click("[data-reason=credential_expires] a[href='#/tokens']");
            browser.find("td", "ending");
        } finally {
            client.delete(topic + "/schedules/nightly").expect(204);
            client.delete("/personal-access-tokens/ending").expect(204);
        }
    }

    @Test
    void aDeadLetterMakesAGroupRedOnlyWhileJobsAreHeldBehindIt() {
        String topic = topicWith("letters", 0);
        WorkGroup group = WorkGroup.create(client, topic, "").fill("a");
        group.rejectNext();
        logIn();

        browser.page(topic.replace("/streams/", "/groups/").replace("/topics/", "/") + "/" + group.name());
        browser.find(".note .pill.warn", "dead letters");
        browser.awaitText(".problems.warn", "1 dead letter to decide. Retry or skip each dead letter.");
        browser.screenshotsAtBothWidths("dead-letter-warning");

        group.fill("a").claim("").expect(204);
        browser.find(".note .pill.bad", "blocked");
        browser.awaitText(".problems.bad", "Blocked by 1 dead letter, with 1 job held.");
        client.delete(group.path()).expect(204);
    }
}
