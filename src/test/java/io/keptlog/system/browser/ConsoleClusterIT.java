// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.ClusterProcesses;
import io.keptlog.system.browser.Browser.Axe;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** The console of a real cluster, in Chromium: brokers, bookies, quorums, ledgers, the copies that there really are, and a failover. */
@Tag("release")
class ConsoleClusterIT {
    /** Long enough to look at three pages, each of which waits up to 10 s for the dead broker. */
    private static final String FAILOVER = "50s";

    private static final int PARTITIONS = 4;

    @TempDir
    Path directory;

    @Test
    void brokersBookiesLedgersAndCopiesAreShown() {
        Browser.requireChromium();
        try (var cluster = new ClusterProcesses(directory, 3, 2, ClusterProcesses.SESSION_TIMEOUT + FAILOVER);
                Browser browser =
                        Browser.open(URI.create(cluster.addresses.getFirst()).getPort())) {
            shows(browser, cluster.brokers.getFirst());
            countsTheJobsOfAllBrokers(browser, cluster.brokers);
            actsOnlyOnWhatWasShown(browser, cluster.brokers.getLast());
            explainsTheJobsOfAllBrokers(browser, cluster.brokers.getFirst());
            followsAFailover(browser, cluster);
        }
    }

    /** The colleague uses another broker than the browser. */
    private static void actsOnlyOnWhatWasShown(Browser browser, Client colleague) {
        String topic = colleague.newTopic(1);
        WorkGroup group = WorkGroup.create(colleague, topic, "").fill("ada");
        group.say(group.claim("wait=30s"), "release", "{'outcome': 'reject'}").expect(200);
        ConsoleStepsIT.skipWhatAColleagueHasRetried(browser, group);
        ConsoleStepsIT.purgeWithALostReply(browser, colleague, topic, false);
        browser.button("dialog", "Cancel");
        colleague.delete(topic.replaceAll("/topics.*", "")).expect(204);
        browser.page("/");
        browser.reload();
    }

    /** Nobody reloads a page. */
    private static void followsAFailover(Browser browser, ClusterProcesses cluster) {
        Client client = cluster.brokers.getFirst();
        WorkGroup group = withADeadLetterOnEachBroker(client);
        String board = "/groups/" + id(client, "/streams/copied") + "/" + id(client, group.topic()) + "/"
                + id(client, group.path());
        browser.page("/");
        browser.awaitText(".findings", PARTITIONS + " dead letters to decide");

        cluster.signal("broker-2", "KILL");
        browser.awaitText("[data-reason=incomplete]", "a partition did not answer");
        browser.awaitText(".job-figures .tile-value", "≥");
        browser.screenshot("failover-overview");
        browser.page("/cluster");
        browser.awaitText("main", "A broker does not answer.");
        assertThat(browser.find("main").getText()).contains("broker-2").doesNotContain("healthy");
        browser.screenshot("failover-cluster");
        browser.page(board);
        browser.find("h1", "Not available right now");
        browser.screenshot("failover-board");

        browser.find(".tabs a", "Dead " + PARTITIONS);
        browser.page("/cluster");
        browser.awaitText("main", "There is no second broker.");
        browser.awaitTrue("return document.querySelector('table.data').tBodies[0].rows.length === 1");
        browser.page("/");
        browser.awaitText(".findings", PARTITIONS + " dead letters to decide");
        browser.awaitGone("[data-reason=incomplete]");
    }

    private static WorkGroup withADeadLetterOnEachBroker(Client client) {
        client.createTopic("copied", "spread", PARTITIONS, "persisted");
        WorkGroup group = WorkGroup.create(client, Client.topic("copied", "spread"), "");
        for (int partition = 0; partition < PARTITIONS; partition++) {
            group.fillWith("partition_id=" + partition, 1);
            group.say(group.claim("wait=30s&partition_id=" + partition), "release", "{'outcome': 'reject'}")
                    .expect(200);
        }
        awaitAPartitionOnTheSecondBroker(client, group);
        return group;
    }

    private static void awaitAPartitionOnTheSecondBroker(Client client, WorkGroup group) {
        long topicId = id(client, group.topic());
        Await.until("the second broker owns a partition", Duration.ofMinutes(1), () -> client.get("/cluster/partitions")
                .at("/partitions")
                .valueStream()
                .anyMatch(one -> one.path("topic_id").asLong() == topicId
                        && one.path("broker").asString("").equals("broker-2")));
    }

    /** The browser talks to the first broker, which must ask the second one about its partitions. */
    private static void explainsTheJobsOfAllBrokers(Browser browser, Client client) {
        client.createTopic("copied", "limited", PARTITIONS, "persisted");
        WorkGroup group = WorkGroup.create(client, Client.topic("copied", "limited"), "'lease': '1h'");
        for (int partition = 0; partition < PARTITIONS; partition++) {
            group.fillWith("task=ocr&key=ada&partition_id=" + partition, 3);
        }
        awaitAPartitionOnTheSecondBroker(client, group);
        String board = "/groups/copied/limited/" + group.name();
        for (int partition = 0; partition < PARTITIONS; partition++) {
            String query = "wait=30s&max_messages=1&partition_id=" + partition;
            group.say(group.claim(query), "ack", "").expect(200);
            group.claim(query).expect(200);
            browser.page(board + "/jobs/" + partition + "/2");
            browser.awaitText(".way", "The job waits behind job " + partition + ":1");
        }
        browser.page(board);
        browser.click(".tasks a", "ocr");
        browser.awaitText(".tiles", PARTITIONS + " jobs done");
        // The later steps count the jobs of all groups.
        browser.page("/cluster");
        client.delete(group.topic()).expect(204);
    }

    /** Only one of the brokers owns the partition, but both have its counts. */
    private static void countsTheJobsOfAllBrokers(Browser browser, List<Client> brokers) {
        WorkGroup group = WorkGroup.create(brokers.getFirst(), Client.topic("copied", "orders"), "'lease': '1h'");
        group.say(group.claim("max_messages=1&wait=30s"), "ack", "").expect(200);
        for (Client broker : brokers) {
            Await.until("the job is counted", Duration.ofMinutes(1), () -> {
                Reply rates = broker.get(group.path() + "/rates").expect(200);
                return rates.at("/complete").asBoolean()
                        && rates.at("/done")
                                        .valueStream()
                                        .mapToLong(JsonNode::asLong)
                                        .sum()
                                == 1;
            });
        }
        browser.page("/");
        browser.find(".job-figures .tile-value", "1");
        browser.page("/cluster");
    }

    private static void shows(Browser browser, Client client) {
        browser.window(1280, 900);
        browser.openAsAStranger();
        browser.logIn(Client.USERNAME, Client.PASSWORD);
        browser.click("nav[aria-label=Main] a", "Cluster");
        browser.awaitText("table", "broker-2");
        browser.awaitTrue("return document.querySelectorAll('table.data')[1].tBodies[0].rows.length === 3");
        looksWell(browser, "cluster");

        browser.page("/streams");
        browser.button("Create stream");
        browser.type("name", "copied");
        browser.click("dialog details summary");
        browser.type("option.ensemble_size", "3");
        browser.type("option.write_quorum", "3");
        browser.type("option.ack_quorum", "2");
        browser.button("dialog", "Create");
        browser.find("h1", "copied");
        client.createTopic("copied", "orders", 1, "persisted");
        String topic = Client.topic("copied", "orders");
        for (int i = 0; i < 5; i++) {
            client.produce(topic, 0, "order " + i);
        }
        String path = "/streams/" + id(client, "/streams/copied") + "/topics/" + id(client, topic);
        browser.page(path + "/durability");
        browser.awaitText(".failures", "bookie");
        looksWell(browser, "durability");
        browser.click(".tabs a", "Copies");
        browser.awaitText("main", "2 copies on disk before a write is acknowledged");
        browser.awaitText("table", "E 3 / Qw 3 / Qa 2");
        // The newest entries of an open ledger are not judged at once.
        Await.until("all copies are found", Duration.ofSeconds(60), () -> {
            browser.button("Start check");
            browser.awaitTrue("return document.querySelector('.depths table, .depths .empty') !== null");
            return ((String) browser.run("return document.querySelector('.depths').textContent")).contains("complete");
        });
        browser.awaitText(".depths table", "none");
        looksWell(browser, "copies");
        browser.page(path + "?from=first");
        browser.awaitText("main [role=status]", "5 of 5 messages");

        // If the names take too long, the page shows IDs.
        Await.until("the owners are shown with names", Duration.ofSeconds(60), () -> {
            browser.page("/streams");
            browser.page("/cluster");
            return ((String) browser.run("return document.querySelector('main').textContent"))
                    .contains("copied/orders");
        });
        browser.screenshot("cluster-owners");
    }

    private static long id(Client client, String path) {
        return client.get(path).number("/id");
    }

    private static void looksWell(Browser browser, String page) {
        for (String scheme : List.of("light", "dark")) {
            browser.system(scheme);
            new Axe(browser).requireNoSeriousFault(page + " " + scheme);
            browser.screenshot("cluster-" + scheme + "-" + page);
        }
        browser.window(390, 800);
        assertThat(browser.run("return document.documentElement.scrollWidth - window.innerWidth"))
                .as("%s is wider than the window by so much; less when there is a scroll bar", page)
                .satisfies(wider -> assertThat((Long) wider).isNotPositive());
        browser.screenshot("cluster-narrow-" + page);
        browser.window(1280, 900);
        browser.system("light");
    }
}
