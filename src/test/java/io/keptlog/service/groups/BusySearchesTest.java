// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;

import io.keptlog.http.ServerTest;
import io.keptlog.storage.Catalog;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import jdk.management.VirtualThreadSchedulerMXBean;
import org.junit.jupiter.api.Test;
import org.mockito.Mockito;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;
import org.springframework.test.util.ReflectionTestUtils;

/** One user's searches must not take the carriers that another user's send needs. */
@ServerTest
class BusySearchesTest {
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    /** More than there are places for long computations, and fewer than the requests that one user may have. */
    private static final int CARRIERS =
            Math.min(32, Math.max(4, Runtime.getRuntime().availableProcessors()));

    private static final int SEARCHES = CARRIERS + 4;

    private static CompletableFuture<Reply> inBackground(Supplier<Reply> request) {
        return CompletableFuture.supplyAsync(
                request, task -> Thread.ofPlatform().daemon().start(task));
    }

    @Test
    void aSendIsAnsweredWhileMoreSearchesAreUnderWayThanThereAreCarriers(
            @Autowired Client root,
            @Autowired JobIdSearch search,
            @Autowired JobLookup lookup,
            @Autowired Catalog catalog,
            @LocalServerPort int port) {
        String topic = WorkGroup.create(root, root.newTopic(1), "").fill("a").topic();
        var overHttp = new Client("http://127.0.0.1:" + port);
        Client searcher = overHttp.as(root.newUser("{'global': {'poll_messages': true}}"), "a word");
        Client sender = overHttp.as(root.newUser("{'global': {'send_messages': true}}"), "a word");
        searcher.get(Client.streamOf(topic) + "/jobs?id=unknown").expect(200);

        // From here on, a search counts its arrival, and then computes in its first partition until the test ends that.
        var arrived = new AtomicInteger();
        var computing = new AtomicInteger();
        var mayEnd = new AtomicBoolean();
        JobLookup endless = Mockito.spy(lookup);
        Catalog counting = Mockito.mock(Catalog.class, call -> {
            arrived.incrementAndGet();
            return catalog.state();
        });
        Mockito.doAnswer(call -> {
                    computing.incrementAndGet();
                    while (!mayEnd.get()) {
                        Thread.onSpinWait();
                    }
                    return call.callRealMethod();
                })
                .when(endless)
                .open(any());
        var scheduler = ManagementFactory.getPlatformMXBean(VirtualThreadSchedulerMXBean.class);
        int carriersBefore = scheduler.getParallelism();
        var searches = new ArrayList<CompletableFuture<Reply>>();
        try {
            scheduler.setParallelism(CARRIERS);
            ReflectionTestUtils.setField(search, "lookup", endless);
            ReflectionTestUtils.setField(search, "catalog", counting);
            for (int i = 0; i < SEARCHES; i++) {
                searches.add(inBackground(() -> searcher.get(Client.streamOf(topic) + "/jobs?id=unknown")));
            }
            Await.until("all searches are under way", PATIENCE, () -> arrived.get() == SEARCHES && computing.get() > 0);

            sender.send("POST", topic + "/events", "b").expect(201);

            assertThat(searches).noneMatch(CompletableFuture::isDone);
        } finally {
            mayEnd.set(true);
            ReflectionTestUtils.setField(search, "lookup", lookup);
            ReflectionTestUtils.setField(search, "catalog", catalog);
            scheduler.setParallelism(carriersBefore);
        }
        searches.forEach(one -> one.join().expect(200));
    }
}
