// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** A worker is busy with a long job when it gets the job of a sibling that has died. */
@Tag("long")
class ClientIsolationTest extends ClientFixture {
    private final List<String> seen = new CopyOnWriteArrayList<>();
    private final CountDownLatch longJob = new CountDownLatch(1);
    private WorkGroup group;

    @Autowired
    private Client root;

    @AfterEach
    void endLongJob() {
        longJob.countDown();
    }

    private void loseASibling(int maxDeliveries, int deliveryOfLongJob) {
        group = WorkGroup.create(root, Client.topic(stream, TOPIC), "'max_deliveries': " + maxDeliveries);
        store("orphan", "long");
        Reply orphan = group.claim("max_messages=1&lease=1h");
        client.newWorker(stream, TOPIC, group.name())
                .concurrency(3)
                .maxMessages(1)
                .start(event -> {
                    seen.add(event.text() + "/" + event.deliveryCount());
                    if (event.text().equals("long")) {
                        if (event.deliveryCount() < deliveryOfLongJob) {
                            throw new RetryException("not yet", Duration.ofMillis(1));
                        }
                        longJob.await();
                    }
                });
        until(() -> seen.contains("long/" + deliveryOfLongJob));
        group.say(orphan, "extend", "{'lease': '1s'}").expect(200);
    }

    private void othersRunWhileTheOrphanWaits() {
        until(() -> root.get(group.path() + "/jobs?state=retrying").text().contains("idle worker"));
        store("next");
        until(() -> seen.contains("next/1"));
        assertThat(seen).noneMatch(job -> job.startsWith("orphan"));
    }

    @Test
    void afterOneExpiredLeaseAJobRunsBesideOthers() {
        loseASibling(10, 1);
        until(() -> seen.contains("orphan/2"));
    }

    @Test
    void itsLastDeliveryGoesToAnIdleWorker() {
        loseASibling(2, 1);
        othersRunWhileTheOrphanWaits();
        direct.newWorker(stream, TOPIC, group.name())
                .start(event -> seen.add("idle " + event.text() + "/" + event.deliveryCount()));
        until(() -> seen.contains("idle orphan/2"));
    }

    @Test
    void itDoesNotEndangerTheLastDeliveryOfAnotherJob() {
        loseASibling(3, 3);
        othersRunWhileTheOrphanWaits();
        longJob.countDown();
        until(() -> seen.contains("orphan/2"));
    }

    @Test
    void aJobThatWaitsForASuspectIsNotCalledOneItself() {
        group = WorkGroup.create(root, Client.topic(stream, TOPIC), "'max_deliveries': 3");
        store("orphan");
        group.claim("max_messages=1&lease=1s").expect(200);
        client.newWorker(stream, TOPIC, group.name())
                .concurrency(3)
                .maxMessages(1)
                .start(event -> {
                    seen.add(event.text() + "/" + event.deliveryCount());
                    if (!event.text().equals("orphan")) {
                        throw new RetryException("not yet", Duration.ofMillis(1));
                    }
                    longJob.await();
                });
        until(() -> seen.contains("orphan/2"));

        store("harmless");
        until(() -> root.get(group.path() + "/jobs?state=retrying").text().contains("a job in this one may crash it"));
        assertThat(seen).doesNotContain("harmless/3");
    }

    /** Each job ends only when the next has begun, or has not for a while, so the worker is never idle by chance. */
    @Test
    void aWorkerThatIsAlwaysBusyMakesRoomForIt() {
        group = WorkGroup.create(root, Client.topic(stream, TOPIC), "'max_deliveries': 2");
        store("orphan", "relay");
        Reply orphan = group.claim("max_messages=1&lease=1h");
        var running = new AtomicInteger();
        var previous = new AtomicReference<>(new CountDownLatch(1));
        client.newWorker(stream, TOPIC, group.name())
                .concurrency(4)
                .maxMessages(1)
                .start(event -> {
                    seen.add(event.text() + " beside " + running.getAndIncrement());
                    if (event.text().equals("relay")) {
                        var next = new CountDownLatch(1);
                        previous.getAndSet(next).countDown();
                        store("relay");
                        var _ = next.await(1, TimeUnit.SECONDS);
                    }
                    running.decrementAndGet();
                });
        until(() -> !seen.isEmpty());
        group.say(orphan, "extend", "{'lease': '1s'}").expect(200);
        until(() -> seen.contains("orphan beside 0"));
    }
}
