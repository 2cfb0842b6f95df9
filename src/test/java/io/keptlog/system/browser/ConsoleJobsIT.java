// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.browser.Browser.Axe;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** The job board on the morning after a bug in a shop's billing. It leaves {@code job-board.png}; {@code -Dboard.seconds=100} fills the plot of its rates. */
class ConsoleJobsIT extends ConsoleFixture {
    private static final String NO_TAX_RATE =
            "No tax rate for country NO: table vat_rates has no row for it, so the invoice has no total";
    private static final String EXPIRED = "Card declined: expired_card";
    private static final String NO_ADDRESS = "Customer has no billing address";
    private static final String TIMEOUT = "Payment gateway timed out after 30 s";
    private static final int DEAD = 52;

    private final Random random = new Random(1);
    private String topic;
    private String group;
    private int nextOrder = 48_210;

    @Test
    void deadLettersAreFoundAndRunAgainForOneGroup() {
        aMorningAfter();
        logIn();
        browser.awaitText(".findings .bad", "billing of webshop/orders: blocked by 52 dead letters");
        browser.click(".findings a", "billing");
        browser.find(".tabs a[aria-current]", "Dead " + DEAD);
        for (String tab : List.of("Retrying 7", "Scheduled 120", "Held 4")) {
            browser.find(".tabs a", tab);
        }
        showsRatesWhileWorkersRun();
        var axe = new Axe(browser);
        axe.requireNoSeriousFault("the board");

        pagesAndKeepsASelection();
        searchesAndRetriesTheMatches(axe);
        skipsTheRest();
        runsAScheduledJobNow();

        browser.page(topic + "/consumers");
        browser.find(".consumer-lag", "stored offsets");
        assertThat(browser.find("main").getText()).doesNotContain("messages behind");
        Await.until(
                "the first jobs are counted",
                Duration.ofMinutes(1),
                () -> client.get(group + "/rates")
                                .at("/done")
                                .valueStream()
                                .mapToLong(JsonNode::asLong)
                                .sum()
                        >= 340);
        browser.page("/groups/webshop/orders/billing");
        // The server remembers these jobs, so a board that has just opened has them.
        assertThat(Integer.parseInt(browser.find(".tile-value").getText().replace(",", "")))
                .isGreaterThanOrEqualTo(340);
        browser.page("/");
        browser.awaitTrue("return document.querySelectorAll('.plot canvas').length === 5");
        browser.awaitTrue("return parseInt(document.querySelector('.tile-value').textContent.replace(',', '')) >= 340");
        assertThat(browser.all(".job-figures .tile-name"))
                .extracting(name -> name.getText())
                .containsExactly("Done", "Failed", "Waiting", "Longest wait");
        assertThat(client.get("/stats/history").at("/claimed_messages")).anyMatch(rate -> rate.asDouble() > 0);
    }

    private void aMorningAfter() {
        client.createStream("webshop");
        client.createTopic("webshop", "orders", 3, "persisted");
        topic = Client.topic("webshop", "orders");
        group = topic + "/consumer-groups/billing";
        client.post(topic + "/consumer-groups", "{'name': 'billing', 'options': {'max_deliveries': 3, 'lease': '1h'}}")
                .expect(200);
        send("", 400, i -> i % 10 == 0 ? "NO" : i % 50 == 5 ? "FR" : i % 100 == 7 ? "IE" : i % 60 == 9 ? "ES" : "DE");
        workUntilLagIs(DEAD + 7);
        send("&deliver_after=3d", 120, i -> "DE");
        String behindDeadOnes = IntStream.range(0, 4)
                .mapToObj(i -> order(nextOrder++, 48_210 + 10 * i, "DE"))
                .collect(Collectors.joining());
        client.send("POST", topic + "/events?key_from=/customer", behindDeadOnes, "Content-Type", Client.NDJSON)
                .expect(201);
        work();
    }

    private void showsRatesWhileWorkersRun() {
        long end = System.nanoTime()
                + Duration.ofSeconds(Integer.getInteger("board.seconds", 0)).toNanos();
        Await.until("rates above zero", Duration.ofMinutes(3), () -> {
            int failing = random.nextInt(4);
            send("", 40 + random.nextInt(80), i -> i < failing ? "PL" : "DE");
            work();
            return System.nanoTime() > end
                    && browser.run("return [...document.querySelectorAll('.job-plot .legend strong')]"
                                    + ".filter((rate) => parseFloat(rate.textContent) > 0).length")
                            .equals(2L);
        });
        workUntilLagIs(DEAD + 7 + 4);
        send("&partition_id=0", 30, i -> "DE");
        client.post(group + "/claims?max_messages=8&wait=10s", "").expect(200);
        browser.find(".tabs a", "Running 8");
        browser.run("document.documentElement.style.overflow = 'hidden'");
        browser.screenshot("job-board");
        browser.run("document.documentElement.style.overflow = ''");
    }

    private void pagesAndKeepsASelection() {
        awaitJobs(25);
        browser.button(".pager", "Next");
        browser.awaitText(".pager", "Page 2");
        browser.button(".pager", "Next");
        awaitJobs(2);
        browser.click("input[aria-label^='Select all']");
        client.put(group, "{'options': {'paused': true}}").expect(204);
        browser.awaitText(".page-head", "paused");
        assertThat(browser.all("td input:checked")).hasSize(2);
        browser.button("Retry selected");
        browser.awaitText(".notice", "2 jobs will run again. The group is paused");
        browser.awaitText(".pager", "Page 2");
        browser.button("Resume");
        browser.find("button", "Pause");
        browser.button("Retry selected");
        browser.awaitText(".notice", "Select jobs first.");
    }

    private void searchesAndRetriesTheMatches(Axe axe) {
        browser.type("reason", "tax rate ");
        browser.button("Search");
        browser.find("button", "Retry all matches");
        browser.click(".job-table .opener");
        browser.find(".whole-reason", NO_TAX_RATE);
        browser.awaitText(".payload", "\"country\": \"NO\"");
        axe.requireNoSeriousFault("an open job");
        browser.screenshot("wide-light-job");
        browser.window(320, 800);
        browser.awaitTrue("return window.innerWidth === 320 && document.documentElement.scrollWidth <= 320");
        browser.run("document.querySelector('.board').scrollIntoView()");
        browser.screenshot("narrow-320-job");
        browser.window(1280, 900);

        int matches =
                client.get(group + "/jobs?state=dead&reason=tax").at("/jobs").size();
        browser.button("Retry all matches");
        browser.find("dialog h2", "Retry " + matches + " dead jobs");
        browser.screenshot("wide-light-jobs-retry");
        browser.button("dialog", "Retry");
        browser.awaitText(".no-jobs", "No dead jobs match.");
        client.get(group).has("/dead", DEAD - 2 - matches);
        assertThat(client.get(group + "/jobs?state=dead").text()).contains(EXPIRED);
    }

    private void skipsTheRest() {
        browser.type("reason", "");
        browser.button("Search");
        browser.button("Skip all");
        browser.type("confirm", "billing");
        browser.button("dialog", "Skip");
        browser.find(".tabs a", "Dead 0");
        browser.find(".tabs a", "Held 0");
        client.get(group).has("/dead", 0);
    }

    private void runsAScheduledJobNow() {
        browser.click(".tabs a", "Retrying 7");
        browser.find(".reason-text", TIMEOUT);
        browser.screenshot("wide-light-jobs-retrying");
        browser.click(".tabs a", "Running 8");
        browser.find(".job-table td", Client.USERNAME);
        browser.click(".tabs a", "Scheduled 120");
        browser.awaitText(".job-table", "in 2 d 23 h");
        browser.click(".job-table td a");
        awaitJobs(1);
        browser.button("Run all matches");
        browser.button("dialog", "Run");
        browser.find(".tabs a", "Scheduled 119");
    }

    private static void awaitJobs(int count) {
        browser.awaitTrue("return document.querySelectorAll('.job-table .opener').length === " + count);
    }

    private void send(String query, int count, IntFunction<String> country) {
        var lines = new StringBuilder();
        for (int i = 0; i < count; i++) {
            lines.append(order(nextOrder, nextOrder, country.apply(i)));
            nextOrder++;
        }
        client.send(
                        "POST",
                        topic + "/events?key_from=/customer" + query,
                        lines.toString(),
                        "Content-Type",
                        Client.NDJSON)
                .expect(201);
    }

    /** Each customer has a number of their own, which comes from that of their first order. */
    private String order(int number, int firstOrder, String country) {
        return "{\"order\":" + number + ",\"total\":" + (12 + random.nextInt(300)) + "." + (10 + random.nextInt(90))
                + ",\"country\":\"" + country + "\",\"customer\":\"c-" + (10_000 + firstOrder * 7_919L % 89_989)
                + "\"}\n";
    }

    /** Also waits for retries that are not due yet. */
    private void workUntilLagIs(int jobs) {
        Await.until("a lag of " + jobs, Duration.ofMinutes(2), () -> {
            work();
            Reply now = client.get(group);
            return now.number("/lag_messages") == jobs && now.number("/dead") == DEAD;
        });
    }

    /** Until nothing can be claimed. The country decides what happens to an order. */
    private void work() {
        for (Reply claim = claim(); claim.status() == 200; claim = claim()) {
            String at = group + "/claims/" + claim.text("/claim_id");
            List<JsonNode> events = claim.at("/events").valueStream().toList();
            int released = release(at, events, "NO", "'delay': '1ms'", NO_TAX_RATE)
                    + release(at, events, "FR", "'outcome': 'reject'", EXPIRED)
                    + release(at, events, "IE", "'outcome': 'reject'", NO_ADDRESS)
                    + release(at, events, "ES", "'delay': '20m'", TIMEOUT)
                    + release(
                            at,
                            events.stream()
                                    .filter(event ->
                                            event.path("delivery_count").asInt() == 1)
                                    .toList(),
                            "PL",
                            "'delay': '1ms'",
                            TIMEOUT);
            if (released < events.size()) {
                client.post(at + "/ack", "").expect(200);
            }
        }
    }

    private Reply claim() {
        return client.post(group + "/claims?max_messages=200&wait=200ms", "");
    }

    private static int release(String claim, List<JsonNode> events, String country, String how, String reason) {
        List<Long> offsets = events.stream()
                .filter(event -> event.at("/data/country").asString().equals(country))
                .map(event -> event.path("offset").asLong())
                .toList();
        if (!offsets.isEmpty()) {
            client.post(claim + "/release", "{'offsets': %s, " + how + ", 'reason': '%s'}", offsets, reason)
                    .expect(200);
        }
        return offsets.size();
    }
}
