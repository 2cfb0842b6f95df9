// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.system.browser.Browser.Axe;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.WorkGroup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The overview lists what is wrong now, and the archive's page says more about it. */
class ConsoleOverviewIT extends ConsoleFixture {
    /** The replies are those of a cluster that has lost a broker. ConsoleClusterIT has the real one. */
    @Test
    void pagesSayWhatTheyCannotKnowAndRecoverByThemselves() {
        String topic = topicWith("failing-over", 0);
        WorkGroup.create(client, topic, "");
        logIn();
        browser.run("""
                const real = window.fetch;
                window.isFailingOver = true;
                window.fetch = async (url, options) => {
                  if (window.isFailingOver && /(stats|topics\\/\\d+)$/.test(url)) {
                    return Response.json({code: 'not_primary', reason: 'No owner.'}, {status: 503});
                  }
                  const reply = await real(url, options);
                  return /consumer-groups$/.test(url)
                    ? new Response((await reply.text()).replaceAll('"complete":true', '"complete":false')) : reply;
                };
                """);

        browser.page("/streams");
        browser.page("/");
        browser.awaitText("main .error", "No owner.");
        browser.find(".findings, .all-well");
        browser.awaitText("td[data-label=Dead]", "≥");

        browser.page(topic);
        browser.find("h1", "Not available right now");
        assertThat(browser.find("main").getText()).contains("keeps trying").doesNotContain("Nothing was stored");
        browser.run("window.isFailingOver = false");
        browser.find("h1", "failing-over");
    }

    @Test
    void aFailingArchiveAndADeadLetterAreListedUntilTheyAreRepaired(@TempDir Path directory) throws IOException {
        Path archive = Files.createDirectory(directory.resolve("archive"));
        try (ServerProcess troubled = ServerProcess.start(
                directory.resolve("data"),
                "--keptlog.archive.url=" + archive.toUri(),
                "--keptlog.archive.on-empty=start")) {
            var root = troubled.client();
            String topic = root.newTopic(1);
            String group = topic + "/consumer-groups/billing";
            root.post(topic + "/consumer-groups", "{'name': 'billing'}").expect(200);
            root.produce(topic, 0, "order");
            String claim = root.post(group + "/claims?wait=10s", "").expect(200).text("/claim_id");
            root.post(group + "/claims/" + claim + "/release", "{'outcome': 'reject'}")
                    .expect(200);

            browser.visit(troubled.port());
            try {
                logIn();
                browser.awaitText(".findings .bad", "The archive is failing. The place is not an archive.");
                String user = System.getProperty("user.name");
                browser.awaitText(".findings .bad", archive + ", and this server runs as the system user " + user);
                assertThat(root.get(topic + "/durability").text())
                        .as("what the reader of a topic is told")
                        .contains("not an archive")
                        .doesNotContain(archive.toString(), "system user");
                browser.awaitText(".findings .warn", "1 dead letter to decide");
                browser.find(".findings a", "billing");
                new Axe(browser).requireNoSeriousFault("findings");
                browser.screenshot("wide-light-attention");

                root.post(group + "/blocked/0/0/skip", "").expect(200);
                browser.awaitTrue(
                        "return document.querySelector('.findings')?.textContent.includes('billing') === false");

                browser.click("[data-reason=archive_failing] a", "Show the archive");
                browser.awaitText(".facts", "Written as the system user");
                browser.awaitText(".tile", "failing");
                browser.awaitText(".reason", "The place is not an archive.");
                browser.screenshot("wide-light-archive-failing");

                try (var store = new ArchiveUrl.Directory(archive).open()) {
                    assertThat(ArchiveMarker.init(store)).isTrue();
                }
                browser.awaitText(".tile", "All messages are archived.");
                browser.awaitTrue(
                        "return /Oldest moment20\\d\\d-.*Newest moment20\\d\\d-/.test(document.body.textContent)");
                browser.awaitText(".facts", archive.toString());
                new Axe(browser).requireNoSeriousFault("the archive");
                browser.screenshot("wide-light-archive");
                browser.window(360, 900);
                browser.awaitTrue("return document.documentElement.scrollWidth <= innerWidth");
                browser.screenshot("narrow-light-archive");
            } finally {
                browser.visit(server.port());
            }
        }
    }
}
