// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import io.keptlog.system.browser.Browser.Axe;
import io.keptlog.system.harness.ServerProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The overview lists what is wrong now. */
@Tag("long")
class ConsoleOverviewIT extends ConsoleFixture {
    @Test
    void aFailingArchiveAndABlockedGroupAreListedUntilTheyAreRepaired(@TempDir Path directory) throws IOException {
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
                browser.awaitText(".findings .bad", "1 dead letter, 1 blocking");
                browser.find(".findings a", "billing");
                new Axe(browser).requireNoSeriousFault("findings");
                browser.screenshot("wide-light-attention");

                root.post(group + "/blocked/0/0/skip", "").expect(200);
                browser.awaitTrue(
                        "return document.querySelector('.findings')?.textContent.includes('billing') === false");
            } finally {
                browser.visit(server.port());
            }
        }
    }
}
