// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.Keptlog;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.web.server.servlet.context.ServletWebServerApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;

/** The commands that look after a cluster's copies, with one broker on real bookies. */
@Tag("release")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ClusterCopiesTest {
    @TempDir
    static Path directory;

    private static LocalCluster cluster;
    private static ConfigurableApplicationContext server;
    private static String url;
    private static Client client;

    @BeforeAll
    static void start() throws Exception {
        Files.writeString(directory.resolve("password"), Client.PASSWORD);
        cluster = new LocalCluster(directory, 2);
        startBroker();
    }

    private static void startBroker() {
        server = Keptlog.application()
                .run(
                        "--server.port=0",
                        "--server.address=127.0.0.1",
                        "--keptlog.root-username=" + Client.USERNAME,
                        "--keptlog.root-password=" + Client.PASSWORD,
                        "--keptlog.cluster.metadata-uri=" + cluster.metadataUri(),
                        // Long enough for a machine that is busy with other tests.
                        "--keptlog.cluster.session-timeout=20s",
                        "--keptlog.write-timeout=12s");
        url = "http://127.0.0.1:"
                + ((ServletWebServerApplicationContext) server).getWebServer().getPort();
        client = new Client(url);
        LocalCluster.awaitSyncedBookies(client, 2);
    }

    @AfterAll
    static void stop() {
        server.close();
        cluster.close();
    }

    private static CommandRun run(String command) {
        return CommandRun.of(command + " --url " + url + " --username " + Client.USERNAME + " --password-file "
                + directory.resolve("password"));
    }

    @Test
    void workersGetTheJobsBeforeAnEntryWithoutAGoodCopyAndTheRestWhenItIsGivenUp() throws Exception {
        client.createStream("shop");
        client.createTopic("shop", "jobs", 1, "replicated");
        String topic = Client.topic("shop", "jobs");
        String name = WorkGroup.create(client, topic, "")
                .fill(IntStream.range(0, 6).mapToObj(i -> "job-" + i).toArray(String[]::new))
                .name();
        server.close();
        // The text is there twice, as the key and as the payload, and the first is enough.
        cluster.damage(0, "job-3");
        cluster.damage(1, "job-3");
        startBroker();
        var group = new WorkGroup(client, topic, name);

        assertThat(work(group)).containsExactly(0L, 1L, 2L);
        Reply refused = group.claim("").expect(500).has("/code", "partition_damaged");
        assertThat(refused.text("/reason")).contains("--accept-loss");
        assertThat(run("cluster status").out()).contains("Partition 0 of shop/jobs has a bad copy.");
        CommandRun onlyRepairs = run("cluster repair shop jobs");
        assertThat(onlyRepairs.exitCode()).as(onlyRepairs.err()).isOne();
        assertThat(onlyRepairs.out()).contains("No bookie has a good copy of offset 3 of partition 0");

        cluster.bookies().getLast().close();
        client.post(topic + "/partitions/0/replication/repair?accept_loss=true", "{}")
                .expect(200)
                .has("/given_up", List.of());
        cluster.restart(1);

        // A bookie that has not answered is left alone for some seconds.
        Awaitility.await()
                .atMost(Duration.ofMinutes(1))
                .pollInterval(Duration.ofSeconds(1))
                .untilAsserted(() -> {
                    CommandRun accepts = run("cluster repair shop jobs --accept-loss");
                    assertThat(accepts.out()).contains("Gave up offset 3 of partition 0.");
                    assertThat(accepts.exitCode()).isZero();
                });
        assertThat(run("cluster repair shop jobs --accept-loss").exitCode()).isZero();
        assertThat(work(group)).containsExactly(4L, 5L);
        assertThat(client.get("/recovery").json().valueStream())
                .filteredOn(report -> report.path("action").asString().equals("repaired"))
                .singleElement()
                .satisfies(
                        report -> assertThat(report.path("detail").asString()).contains("Lost: offset 3."));
        Awaitility.await()
                .atMost(Duration.ofSeconds(90))
                .pollInterval(Duration.ofSeconds(1))
                .untilAsserted(() -> assertThat(run("cluster status").out())
                        .doesNotContain("bad copy")
                        .contains("The oldest check of a copy is "));
    }

    /** It leaves other bookies behind than it has found. */
    @Test
    @Order(Integer.MAX_VALUE)
    void aBookieIsRemovedOnlyWhenOthersHaveItsCopiesAndItHasStopped() throws Exception {
        client.createStream("moved");
        client.createTopic("moved", "orders", 2, "persisted");
        String topic = Client.topic("moved", "orders");
        client.produce(topic, 0, "one", "two");
        client.storeOffset(topic, 0, "reader", 1).expect(200, 204);
        String leaving = cluster.bookies().getFirst().id();
        client.as(client.newUser("{'global': {'read_servers': true}}"), "a word")
                .delete("/bookies/" + leaving)
                .expect(403);
        client.delete("/bookies/127.0.0.1:1").expect(404);

        CommandRun tooFew = run("cluster remove " + leaving);
        assertThat(tooFew.exitCode()).isOne();
        assertThat(tooFew.err()).contains("need 2 bookies");

        cluster.addBookie(true);
        LocalCluster.awaitSyncedBookies(client, 3);
        eventually(() ->
                assertThat(run("cluster remove --wait 1s " + leaving).err()).contains("Stop it now."));
        client.produce(topic, 0, "three");
        client.delete("/bookies/" + leaving).expect(202).has("/state", "empty");
        cluster.bookies().getFirst().close();
        assertThat(run("cluster remove --wait 1m " + leaving).out()).startsWith("Removed " + leaving);
        eventually(() -> assertThat(client.get("/bookies").text()).doesNotContain(leaving));

        // The new bookie alone has everything now. A bookie that is already down can be removed too.
        server.close();
        String dead = cluster.bookies().get(1).id();
        cluster.bookies().get(1).close();
        cluster.addBookie(true);
        startBroker();
        CommandRun removal = run("cluster remove --wait 2m " + dead);
        assertThat(removal.out()).as(removal.err()).startsWith("Removed " + dead);
        assertThat(client.readAll(topic, 0)).containsExactly("one", "two", "three");
        client.offset(topic, 0, "reader").has("/stored_offset", 1);
    }

    private static void eventually(ThrowingRunnable assertion) {
        Awaitility.await()
                .atMost(Duration.ofSeconds(90))
                .pollInterval(Duration.ofSeconds(1))
                .untilAsserted(assertion);
    }

    private static List<Long> work(WorkGroup group) {
        Reply claim = group.claim("max_messages=10");
        group.say(claim, "ack", "{}").expect(200, 204);
        return WorkGroup.offsets(claim);
    }
}
