// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.client.Event;
import io.keptlog.client.Receipt;
import io.keptlog.client.SendException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.modulith.events.EventExternalizationConfiguration;
import org.springframework.modulith.events.Externalized;
import org.springframework.transaction.support.TransactionTemplate;

/** The application reaches the server through a proxy that hangs up until the test ends the outage. */
class OutageTest extends WithTopic {
    private final List<Socket> sockets = new CopyOnWriteArrayList<>();
    private final AtomicInteger hangUps = new AtomicInteger();
    private ServerSocket proxy;
    private volatile boolean isAway = true;

    @Autowired
    TransactionTemplate transaction;

    @BeforeEach
    void startProxy() throws IOException {
        proxy = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        URI server = URI.create(environment.getRequiredProperty("keptlog.client.url"));
        untilClosed(() -> {
            while (!proxy.isClosed()) {
                Socket from = proxy.accept();
                if (isAway) {
                    from.close();
                    hangUps.incrementAndGet();
                } else {
                    var to = new Socket(server.getHost(), server.getPort());
                    sockets.addAll(List.of(from, to));
                    untilClosed(() -> from.getInputStream().transferTo(to.getOutputStream()));
                    untilClosed(() -> to.getInputStream().transferTo(from.getOutputStream()));
                }
            }
            return null;
        });
    }

    private static void untilClosed(Callable<?> work) {
        new Thread(new FutureTask<>(work)).start();
    }

    @AfterEach
    void stopProxy() throws IOException {
        proxy.close();
        for (Socket socket : sockets) {
            socket.close();
        }
    }

    private ApplicationContextRunner behindTheProxy() {
        return application().withPropertyValues("keptlog.client.url=http://127.0.0.1:" + proxy.getLocalPort());
    }

    private List<CompletableFuture<Receipt>> commit(ApplicationContext context, String... texts) {
        List<CompletableFuture<Receipt>> receipts = new ArrayList<>();
        KeptlogTemplate own = context.getBean(KeptlogTemplate.class);
        transaction.executeWithoutResult(status -> {
            for (String text : texts) {
                receipts.add(own.sendAfterCommit("shop", topic, "key", text));
            }
        });
        return receipts;
    }

    @Test
    void commitsDoNotWaitForTheServerAndTheirMessagesFollowInOrder() {
        behindTheProxy().run(context -> {
            List<String> texts = IntStream.range(0, 20).mapToObj(i -> "" + i).toList();
            for (String text : texts) {
                assertThat(commit(context, text).get(0)).isNotDone();
            }

            isAway = false;
            context.getBean(KeptlogTemplate.class)
                    .send("shop", topic, "key", "last")
                    .join();

            assertThat(stored(topic, 21)).extracting(Event::text).startsWith(texts.toArray(String[]::new));
        });
    }

    @Test
    void aTransactionIsTakenWholeAndBeyondTheLimitASendFailsAtOnce() {
        behindTheProxy()
                .withPropertyValues("keptlog.client.producer.buffer-size=10KB")
                .run(context -> {
                    String large = "x".repeat(6_000);
                    List<CompletableFuture<Receipt>> taken = commit(context, large, large, large, large);

                    assertThat(commit(context, "too much").get(0))
                            .isCompletedExceptionally()
                            .failsWithin(PATIENCE)
                            .withThrowableThat()
                            .havingCause()
                            .isInstanceOf(SendException.class)
                            .withMessageContaining("was not stored");
                    isAway = false;
                    assertThat(taken).allSatisfy(receipt -> assertThat(receipt).succeedsWithin(PATIENCE));
                    assertThat(commit(context, "room again").get(0)).succeedsWithin(PATIENCE);
                });
    }

    @Test
    void aShutdownDuringAnOutageFailsWhatWaits() {
        List<CompletableFuture<Receipt>> receipts = new ArrayList<>();
        behindTheProxy()
                .withPropertyValues("keptlog.client.shutdown-timeout=100ms")
                .run(context -> receipts.addAll(commit(context, "one", "two", "three")));

        assertThat(receipts)
                .allSatisfy(receipt -> assertThat(receipt)
                        .failsWithin(PATIENCE)
                        .withThrowableThat()
                        .withCauseInstanceOf(SendException.class));
    }

    @Externalized("#{'shop/' + topic}::key")
    record Changed(String topic, int version) {}

    @Test
    void publicationsOutlastTheTimeoutsOfTheTemplateSoThatNoLaterOnePasses() {
        behindTheProxy()
                .withPropertyValues(
                        "keptlog.client.producer.max-block=1ms", "keptlog.client.producer.delivery-timeout=1ms")
                .withBean(
                        EventExternalizationConfiguration.class,
                        () -> EventExternalizationConfiguration.externalizing()
                                .select(EventExternalizationConfiguration.annotatedAsExternalized())
                                .build())
                .withConfiguration(AutoConfigurations.of(KeptlogModulithAutoConfiguration.class))
                .run(context -> {
                    context.publishEvent(new Changed(topic, 1));
                    await().atMost(PATIENCE).until(() -> hangUps.get() >= 4);

                    isAway = false;
                    context.publishEvent(new Changed(topic, 2));

                    assertThat(stored(topic, 2))
                            .extracting(event -> event.text().replaceAll("\\D", ""))
                            .containsExactly("1", "2");
                });
    }
}
