// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Worker;
import io.keptlog.system.browser.Browser.Axe;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.WorkGroup;
import java.sql.SQLException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** The job board shows who works, and why a job has failed. */
class ConsoleWorkersIT extends ConsoleFixture {
    @Test
    void theBoardListsTheWorkersAndShowsTheTraceOfAFailure() {
        String topic = topicWith("workshop", 0);
        WorkGroup group = WorkGroup.create(client, topic, "'max_deliveries': 2, 'backoff': '10ms', 'lease': '1h'");
        group.fill("long").claim("", "User-Agent", "<img src=x> exporter/2.1").expect(200);
        group.fill("broken");

        try (KeptlogClient library = KeptlogClient.builder()
                        .urls("http://127.0.0.1:" + server.port())
                        .password(Client.USERNAME, Client.PASSWORD)
                        .build();
                Worker worker = library.newWorker("workshop", "workshop", group.name())
                        .concurrency(3)
                        .start(event -> {
                            throw new IllegalStateException("Cannot bill", new SQLException("No table <b>rates</b>"));
                        })) {
            Await.until(
                    "a dead letter", Duration.ofSeconds(60), () -> group.get().number("/dead") == 1);
            logIn();
            browser.click(".findings a", group.name());

            browser.awaitText(".workers tbody tr:first-child", "<img src=x> exporter/2.1");
            browser.awaitTrue("const cells = document.querySelector('.workers tbody tr:nth-child(2)')?.cells;"
                    + " return cells?.[0].textContent.startsWith('keptlog-java') && cells[4].textContent === '1'");
            browser.click(".job-table .opener");
            browser.awaitText(".job-failures details[open]", "Caused by: java.sql.SQLException: No table <b>rates</b>");
            browser.awaitText(".job-failures details[open]", "at " + getClass().getName());
            assertThat(browser.all(".job-failures details")).hasSize(2);
            new Axe(browser).requireNoSeriousFault("workers and a failure");
            browser.window(1280, 1600);
            browser.screenshot("wide-light-workers");
            browser.window(360, 2400);
            browser.awaitTrue("return document.documentElement.scrollWidth <= innerWidth");
            browser.screenshot("narrow-light-workers");

            group.post("/jobs/skip", "{'state': 'dead'}").has("/count", 1);
        }
    }
}
