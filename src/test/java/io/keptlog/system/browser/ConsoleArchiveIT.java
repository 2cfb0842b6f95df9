// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.archive.S3Server;
import io.keptlog.system.browser.Browser.Axe;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.UnpackedJar;
import io.keptlog.system.harness.WorkGroup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The console of a server whose archive is in a bucket: while it works, after a restore from it, and while the bucket is away. */
@Tag("release")
class ConsoleArchiveIT {
    private static final String TOPIC = Client.topic("shop", "orders");
    private static final String TOPIC_PAGE = "/streams/0/topics/0";
    private static final String BOARD = "/groups/0/0/0";

    @TempDir
    Path directory;

    @Test
    void anArchiveInABucketIsShownAndSoIsTheServerThatWasRestoredFromIt() throws IOException {
        Browser.requireChromium();
        try (S3Server minio = S3Server.minio(Files.createDirectories(directory.resolve("minio")))) {
            String url = minio.urlText("night");
            keptlog("archive", "init", url);
            try (ServerProcess lost = start("lost", url, 0);
                    Browser browser = Browser.open(lost.port())) {
                String group = work(lost.client());
                browser.openAsAStranger();
                browser.logIn(Client.USERNAME, Client.PASSWORD);
                showsTheBucket(browser);

                lost.kill();
                browser.awaitText("main", "This page is out of date.");
                keptlog(
                        "restore",
                        "--take-over",
                        "--from",
                        url,
                        "--data-dir",
                        directory.resolve("heir").toString());
                try (ServerProcess heir = start("heir", url, lost.port())) {
                    showsTheRestore(browser, group);
                    purgesOnce(browser, heir.client());

                    minio.close();
                    heir.client().produce(TOPIC, 0, "not archived");
                    showsThatTheBucketIsAway(browser);
                }
                assertThat(browser.complaints()).allMatch(one -> one.contains("Failed to load resource"));
            }
        }
    }

    /** Leaves a job that is done, a dead letter and a ready job in the archive. Returns the name of their group. */
    private static String work(Client client) {
        client.createStream("shop");
        client.createTopic("shop", "orders", 1, "persisted");
        WorkGroup group = WorkGroup.create(client, TOPIC, "").fill("paid", "broken");
        group.say(group.claim("max_messages=1"), "ack", "{'results': [{'offset': 0, 'result': 'invoice 7'}]}")
                .expect(200);
        group.rejectNext();
        client.send("POST", TOPIC + "/events?key=new", "new", "Keptlog-Durability", "archived")
                .expect(201);
        return group.name();
    }

    private static void showsTheBucket(Browser browser) {
        browser.click(".side a", "Archive");
        browser.awaitText(".tile", "All messages are archived.");
        browser.find(".tile .pill.good", "running");
        browser.find(".facts .verbatim", "s3://archives/night/");
        browser.awaitTrue("return /Oldest moment20\\d\\d-.*Newest moment20\\d\\d-/.test(document.body.textContent)");
        assertThat(browser.find("main").getText())
                .containsPattern("Survives the loss of the server\\s+yes")
                .doesNotContain("system user");
        looksWell(browser, "bucket");

        browser.page(TOPIC_PAGE + "/durability");
        browser.find("td[data-label='Archived up to']", "2");
        browser.page("/archive");
    }

    /** The page has stayed open, and the restore has ended its session. */
    private static void showsTheRestore(Browser browser, String group) {
        browser.find("form[aria-label='Log in']");
        browser.logIn(Client.USERNAME, Client.PASSWORD);
        browser.find("h1", "Archive");
        browser.find(".tile .pill.good", "running");

        browser.page("/");
        browser.awaitText("[data-reason=dead_letters]", group + " of shop/orders: 1 dead letter to decide.");
        browser.find(".job-figures .tile-value", "0");
        looksWell(browser, "restored-overview");
        browser.click("[data-reason=report_open] a");
        browser.awaitText(".report", "Restored moment");
        browser.find("td a", "shop/orders, partition 0");
        browser.find("td[data-label='May be missing from offset']", "3");
        looksWell(browser, "restored-report");

        browser.page(BOARD);
        browser.find(".tabs a", "Dead 1");
        browser.find(".tabs a", "Ready 1");
        looksWell(browser, "restored-board");
        browser.page(BOARD + "/jobs/0/0");
        browser.awaitText("main", "invoice 7");
        browser.page(TOPIC_PAGE + "?from=first");
        browser.awaitText("main [role=status]", "3 of 3 messages");
        browser.screenshot("restored-messages");

        browser.page("/recovery");
        browser.button("Mark as resolved");
        browser.awaitText("dialog", "Retention then deletes the restored messages");
        browser.button("dialog", "Mark as resolved");
        browser.find(".pill", "no open reports");
    }

    private static void purgesOnce(Browser browser, Client client) {
        long id =
                client.createTopic("shop", "drafts", 1, "persisted").path("id").asLong();
        ConsoleStepsIT.purgeWithALostReply(browser, client, "/streams/0/topics/" + id, false);
        browser.button("dialog", "Cancel");
        browser.page("/archive");
        browser.awaitText(".tile", "All messages are archived.");
    }

    private static void showsThatTheBucketIsAway(Browser browser) {
        browser.page("/");
        browser.awaitText("[data-reason=archive_failing]", "Its location is s3://archives/night/.");
        browser.awaitText("[data-reason=archive_failing] .advice", "the credentials");
        looksWell(browser, "bucket-away-overview");
        browser.click("[data-reason=archive_failing] a");
        browser.find(".tile .pill.bad", "failing");
        // The lag also counts the result and its index, once the group has moved them to its result log.
        browser.awaitTrue(
                "return [...document.querySelectorAll('.tile')].some(tile => /[13] messages?, /.test(tile.textContent))");
        assertThat(browser.find("main").getText())
                .doesNotContain(S3Server.environment().get("AWS_SECRET_ACCESS_KEY"));
        looksWell(browser, "bucket-away");
    }

    private static void looksWell(Browser browser, String page) {
        new Axe(browser).requireNoSeriousFault(page);
        browser.screenshotsAtBothWidths(page);
    }

    private ServerProcess start(String name, String url, int port) {
        var environment = new HashMap<>(ServerProcess.ROOT);
        environment.putAll(S3Server.environment());
        ServerProcess server = ServerProcess.launch(
                directory.resolve(name),
                environment,
                "--server.port=" + port,
                "--keptlog.archive.url=" + url,
                "--keptlog.archive.interval=100ms",
                "--keptlog.archive.write-timeout=1m");
        server.awaitReady();
        return server;
    }

    private static void keptlog(String... arguments) {
        var command = new ArrayList<>(List.of(UnpackedJar.java(), "-XX:TieredStopAtLevel=1"));
        command.addAll(UnpackedJar.command());
        command.addAll(List.of(arguments));
        var process = new ProcessBuilder(command);
        process.environment().putAll(S3Server.environment());
        Shell.Outcome outcome = Shell.tryRun(process);
        assertThat(outcome.exitCode()).as(outcome.output()).isZero();
    }
}
