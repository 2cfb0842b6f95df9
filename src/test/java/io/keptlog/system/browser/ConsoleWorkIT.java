// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.browser.Browser.Axe;
import io.keptlog.system.harness.Await;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** What people do in the console besides messages: deleting, offsets, recovery, the overview, a cluster. */
class ConsoleWorkIT extends ConsoleFixture {
    @Test
    void deletingAsksForTheName() {
        String topic = topicWith("deleted", 3);
        logIn();
        browser.page(topic + "/settings");
        browser.button("Delete topic");
        browser.awaitText("dialog", "This cannot be undone");
        browser.type("confirm", "delete");
        browser.button("dialog", "Delete");
        browser.awaitText("dialog [role=alert]", "The name doesn’t match.");
        browser.button("dialog", "Cancel");
        browser.awaitGone("dialog");
        client.get(topic).expect(200);
        browser.button("Delete topic");
        browser.type("confirm", "deleted");
        browser.button("dialog", "Delete");
        browser.awaitText("main", "No topics yet");
        client.get(topic).expect(404);
    }

    @Test
    void whatWentWrongIsSaidInTheServersWords() {
        client.createStream("taken");
        logIn();
        browser.page("/streams");
        browser.button("Create stream");
        browser.type("name", "12");
        browser.button("dialog", "Create");
        browser.awaitText("dialog [role=alert]", "read as an ID");
        browser.type("name", "taken");
        browser.button("dialog", "Create");
        browser.awaitText("dialog [role=alert]", "already exists");
        browser.awaitText("dialog [role=alert]", "stream_name_already_exists");
        browser.awaitText("dialog [role=alert]", "Field: Name");
        browser.button("dialog", "Cancel");
        browser.page("/streams/4000000");
        browser.find("h1", "Stream not found");
        browser.awaitText("[role=alert]", "Stream 4000000 not found.");
    }

    @Test
    void aLongListIsSortedAndFilteredByName() {
        client.createStream("many");
        for (int i = 11; i > 0; i--) {
            client.createTopic("many", "t" + i, 0, "replicated");
        }
        logIn();
        browser.page("/streams/many");
        browser.type("filter", "T1");
        browser.awaitText("main [role=status]", "3 of 11 topics");
        assertThat(browser.all("tbody a")).map(link -> link.getText()).containsExactly("t1", "t10", "t11");
    }

    @Test
    void theFocusStaysOnAButtonThatChangesItsPage() {
        String topic = topicWith("focused", 0);
        logIn();
        browser.page(topic + "/settings");
        browser.button("Edit");
        browser.type("message_expiry", "3");
        browser.button("dialog", "Save");
        browser.awaitText("dialog [role=alert]", "Add a unit");
        browser.type("message_expiry", "3 days");
        browser.button("dialog", "Save");
        browser.awaitText("main", "3 days");
        browser.awaitTrue("return document.activeElement.textContent === 'Edit'");
    }

    @Test
    void aLongDialogShowsItsErrorAndClosesWithItsPage() {
        topicWith("twice", 0);
        logIn();
        browser.page("/streams/twice");
        browser.button("Create topic");
        browser.type("name", "twice");
        browser.click("dialog summary");
        browser.find("[name=name]").sendKeys("\n");
        browser.awaitTrue(
                "return document.querySelector('dialog .error')?.getBoundingClientRect().bottom < innerHeight");
        browser.run("history.back()");
        browser.awaitGone("dialog");
    }

    @Test
    void offsetsOfConsumersAreListedByNameAndDeleted() {
        String topic = topicWith("consumed", 10);
        client.storeOffset(topic, 0, "billing", 3).expect(204);
        client.storeOffset(topic, 0, "7", 9).expect(204);
        logIn();
        browser.page(topic + "/consumers");
        browser.find(".consumer-name", "billing");
        browser.awaitText(".consumer", "6 messages behind in 1 of 2 partitions");
        browser.awaitText(".consumer", "up to date");
        browser.click("button[aria-label='Delete the offset of 7 in partition 0']");
        browser.type("confirm", "7");
        browser.button("dialog", "Delete");
        browser.awaitGone("button[aria-label='Delete the offset of 7 in partition 0']");
        client.offset(topic, 0, "7").expect(404);
        client.offset(topic, 0, "billing").expect(200);
    }

    @Test
    void whatARecoveryHasCutIsShown() {
        logIn();
        browser.page("/recovery");
        browser.awaitText("h2", "torn tail: cut");
        browser.awaitText(".report", "quarantine/");
        browser.page("/streams/0/topics/0/durability");
        browser.awaitText(".failures", "Keptlog crashes");
    }

    @Test
    void theOverviewShowsTheLastHourAndWhatIsAtRisk() {
        String topic = topicWith("measured", 0);
        logIn();
        browser.awaitTrue("return document.querySelectorAll('.plot canvas').length === 5");
        Await.until("plots that show what is produced", Duration.ofSeconds(60), () -> {
            client.produce(topic, 0, "x");
            return !"–"
                            .equals(
                                    browser.run(
                                            "return document.querySelectorAll('.plots .plot')[1].querySelector('strong').textContent"))
                    && !"–"
                            .equals(
                                    browser.run(
                                            "return"
                                                    + " document.querySelectorAll('.plots .plot')[2].querySelector('strong').textContent"));
        });
        browser.awaitText("section", "File system");
        browser.reload();
        browser.awaitTrue("return document.querySelectorAll('.plot canvas').length === 5");
        browser.awaitTrue("return document.querySelector('.storage .tile-value').textContent !== '–'");
    }

    @Test
    void theOverviewShowsNoOldFiguresWhileTheServerIsUnreachable() {
        logIn();
        browser.awaitText(".storage", "/s");
        browser.run("window.realFetch = window.fetch; window.fetch = () => Promise.reject(new TypeError())");
        browser.awaitText(".storage", "no current data");
        browser.run("window.fetch = window.realFetch");
        browser.awaitText(".storage", "/s");
    }

    @Test
    void aPlotDrawsNoLineAcrossAnOutage() {
        logIn();
        Object drawn = browser.await(
                """
                const {plot} = await import('/assets/plot.js');
                let values;
                class Chart {
                  cursor = {idx: 1};
                  constructor(options, data) { values = data[1]; }
                }
                const shown = plot(Chart, {format: String, series: [{name: 'rate', tone: 'one', value: () => 7}]});
                shown.update([0, 5, 11, 60, 65].map((time) => ({time})));
                return `${JSON.stringify(values)} ${shown.figure.querySelector('.quiet').textContent}`;
                """);
        assertThat(drawn).isEqualTo("[7,7,7,null,null,7,7] at 00:00:05");
    }

    @Test
    void theMessagesBeforeDamageAreShownWithTheError() {
        String topic = topicWith("damaged", 3);
        logIn();
        browser.run(
                """
                const real = window.fetch;
                window.fetch = async (url, options) => url.searchParams.get('value') === '2'
                    ? Response.json({code: 'partition_damaged', reason: 'Damaged.'}, {status: 500})
                    : real(String(url).replace('count=3', 'count=2'), options);
                """);
        browser.page(topic + "?from=first");
        browser.awaitText(".error", "Damaged.");
        assertThat(browser.all("tr.message")).hasSize(2);
    }

    @Test
    void newestFirstTheMessagesAfterDamageAreShownWithTheError() {
        String topic = topicWith("damaged-early", 7);
        logIn();
        browser.run(
                """
                const real = window.fetch;
                window.fetch = async (url, options) => ['0', '1'].includes(url.searchParams.get('value'))
                  ? Response.json({code: 'partition_damaged', reason: 'Damaged.'}, {status: 500})
                  : real(url, options);
                """);
        browser.page(topic);
        browser.awaitText(".error", "Damaged.");
        assertThat(browser.all("tr.message")).hasSize(5);
    }

    @Test
    void knownDamageIsShownAboveTheMessages() {
        String topic = topicWith("warned", 1);
        logIn();
        browser.run(
                """
                const real = window.fetch;
                window.fetch = async (url, options) => /topics.*durability/.test(url)
                  ? Response.json({problems: ['Partition 0 is damaged.']}) : real(url, options);
                """);
        browser.page(topic);
        browser.awaitText(".problems", "Partition 0 is damaged.");
    }

    @Test
    void theOverviewLinksAFaultToItsTopicByName() {
        String ids = topicWith("faulty", 1).replaceAll("/streams/(\\d+)/topics/(\\d+).*", "$1/$2");
        logIn();
        browser.run(
                """
                const real = window.fetch;
                window.fetch = async (url, options) => !/attention/.test(url) ? real(url, options)
                  : Response.json({findings: [{severity: 'critical', reason: 'fault', text: 'partition %s/0: Damaged.'}]});
                """
                        .formatted(ids));
        browser.page("/streams");
        browser.page("/");
        browser.awaitText(".problems a", "faulty");
    }

    @Test
    void aTopicWithAnOpenReportIsMarkedInItsStream() {
        String[] path = topicWith("reported", 1).split("/", -1);
        logIn();
        browser.run(
                """
                const real = window.fetch;
                window.fetch = async (url, options) => /recovery/.test(url)
                  ? Response.json([{open: true, stream_id: %s, topic_id: %s}]) : real(url, options);
                """
                        .formatted(path[2], path[4]));
        browser.page("/streams/" + path[2]);
        browser.awaitText("table", "open recovery report");
    }

    @Test
    void aLongGapIsReportedOnce() {
        logIn();
        browser.page("/tokens");
        Object gaps = browser.await(
                """
                const {MessageReader} = await import('/assets/reader.js');
                const real = window.fetch;
                window.fetch = async (url) => Response.json({messages: [],
                    gap: {from_offset: url.searchParams.get('value'), to_offset: 1000, reason: 'damage'}});
                const reader = new MessageReader('/topic', [{id: 0, from: 0n, to: 1000n}], {backwards: true});
                await reader.next(50, null);
                window.fetch = real;
                return reader.gaps.map((gap) => `${gap.from_offset} to ${gap.to_offset}`).join();
                """);
        assertThat(gaps).isEqualTo("0 to 1000");
    }

    /** What a cluster answers, in the shapes of http.dto.cluster: the pages alone are looked at here. */
    private void answersOfACluster(String topic) {
        browser.run(
                """
                const real = window.fetch;
                const replies = {
                  '/cluster/metadata': {name: 'keptlog', nodes: [{name: 'broker-1', ip: '10.0.0.1', endpoints: {http: 3000},
                      role: 'leader', status: 'healthy'}]},
                  '/cluster/partitions': {owned: {'broker-1': 99}, without_owner: 1,
                      partitions: [{stream_id: 4711, topic_id: 1, partition_id: 0}]},
                  '/cluster/status': {redundant: false, reasons: ['There is no second broker.'],
                      nodes: [{name: 'two:3100', zookeeper: 'follower', bookie: 'read_only', broker: 'up'}]},
                  '/cluster/zookeeper': [{address: 'zk-1:2181', up: true, role: 'leader'}, {address: 'zk-2:2181', up: false}],
                  '/bookies': [{id: '10.0.0.7:3181', writable: true, journal_sync: 'synced', sync_p99_millis: 4.2,
                      disk_free_bytes: 5368709120, disk_used_ratio: 0.5},
                      {id: '10.0.0.8:3181', writable: false, journal_sync: 'unverified'}],
                  [`${arguments[0]}/partitions/0/replication`]: {partition_id: 0,
                      policy: {ensemble_size: 3, write_quorum: 3, ack_quorum: 2},
                      ledgers: [{ledger_id: 17, policy: {ensemble_size: 2, write_quorum: 2, ack_quorum: 2}, entries: 4,
                          open: true, ensembles: [{first_entry_id: 0, bookies: ['10.0.0.7:3181', '10.0.0.8:3181']}]}],
                      entries: [{ledger_id: 17, entry_id: 3, bookies: ['10.0.0.8:3181', '10.0.0.7:3181']}]},
                };
                window.fetch = (url, options) => {
                  const reply = replies[new URL(url).pathname];
                  return reply ? Promise.resolve(Response.json(reply)) : real(url, options);
                };
                """,
                topic);
    }

    @Test
    void inAClusterLedgersEnsemblesAndBookiesAreShown() {
        String topic = topicWith("clustered", 1);
        answersOfACluster(topic);
        logIn();
        browser.click("nav[aria-label=Main] a", "Cluster");
        browser.find("h1", "Cluster");
        browser.awaitText("table", "10.0.0.7:3181");
        browser.awaitText("main li", "There is no second broker.");
        browser.awaitText("table", "two:3100");
        browser.awaitText("table", "unknown");
        browser.awaitText("table .bad", "down");
        browser.awaitText("table", "sync p99 millis: 4.2");
        browser.awaitText("table", "5.0 GiB");
        browser.awaitText("table", "99");
        browser.awaitText("table", "4711");
        new Axe(browser).requireNoSeriousFault("cluster");
        browser.page(topic);
        browser.click(".tabs a", "Copies");
        browser.awaitText("main", "2 copies on disk before a write is acknowledged");
        browser.awaitText("table", "E 2 / Qw 2 / Qa 2");
        browser.awaitText("table", "10.0.0.8:3181, 10.0.0.7:3181");
        new Axe(browser).requireNoSeriousFault("copies");
        browser.screenshot("wide-light-copies");
    }
}
