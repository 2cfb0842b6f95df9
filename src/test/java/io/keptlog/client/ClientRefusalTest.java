// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.system.harness.Client;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** Tokens, passwords and permissions change under a running client. */
@Tag("long")
class ClientRefusalTest extends ClientFixture implements WorkerListener {
    private static final String PASSWORD = "a word";
    private static final String MAY_WORK = "{'global': {'poll_messages': true, 'read_topics': true}}";
    private static final FaultyProxy.Fault FORBIDDEN = FaultyProxy.refuse(403, "unauthorized", 0);

    private final List<String> heard = new CopyOnWriteArrayList<>();
    private final AtomicLong nanos = new AtomicLong();
    private volatile boolean wasIdle;

    @Autowired
    private Client root;

    @BeforeEach
    void createGroup() {
        direct.admin().createGroup(stream, TOPIC, "g", Map.of());
    }

    @Override
    public void onIdle() {
        wasIdle = true;
    }

    @Override
    public void onOutage(KeptlogException why) {
        heard.add("outage " + why.status());
    }

    @Override
    public void onRecovery() {
        heard.add("back");
    }

    @Override
    public void onUnconfirmed(List<Event> events, KeptlogException why) {
        heard.add("unconfirmed");
    }

    @Override
    public void onFatal(KeptlogException why) {
        heard.add("fatal " + why.status());
    }

    private Worker.Builder worker(KeptlogClient of) {
        return of.newWorker(stream, TOPIC, "g").listener(this).nanoClock(nanos::get);
    }

    private void see(Event event) {
        heard.add(event.text() + "/" + event.deliveryCount());
    }

    private Worker idleWorker(KeptlogClient of) {
        Worker worker = worker(of).start(this::see);
        until(() -> wasIdle);
        return worker;
    }

    private KeptlogClient.Builder settings() {
        return KeptlogClient.builder().urls(proxy.url());
    }

    private void permit(String user, String permissions) {
        root.put("/users/" + user + "/permissions", "{'permissions': " + permissions + "}")
                .expect(204);
    }

    private static String newToken(Client user, String name) {
        return user.post("/personal-access-tokens", "{'name': '" + name + "'}").text("/token");
    }

    @Test
    void aRequestWhoseTokenIsReplacedOnItsWayIsSentAgain() {
        Client user = root.as(root.newUser(MAY_WORK), PASSWORD);
        var token = new AtomicReference<>(newToken(user, "old"));
        proxy.next("/work", (exchange, body) -> {
            token.set(newToken(user, "new"));
            user.delete("/personal-access-tokens/old").expect(204);
            proxy.pass(exchange, body);
        });
        store("a");
        try (KeptlogClient own = settings().token(token::get).build()) {
            worker(own).start(this::see);
            until(() -> !heard.isEmpty());
            assertThat(heard).containsExactly("a/1");
        }
    }

    @Test
    void aMissingPermissionIsAnOutage() {
        String user = root.newUser(MAY_WORK);
        try (KeptlogClient own = settings().password(user, PASSWORD).build()) {
            idleWorker(own);
            permit(user, "null");
            store("a");
            until(() -> !heard.isEmpty());
            assertThat(heard).containsExactly("outage 403");

            permit(user, MAY_WORK);
            until(() -> heard.size() == 3);
            assertThat(heard).endsWith("back", "a/1");
        }
    }

    @Test
    void aRunningJobKeepsItsLeaseAndItsResult() {
        store("a");
        var extended = new CountDownLatch(1);
        proxy.next(FaultyProxy.EXTENSION, FORBIDDEN, (exchange, body) -> {
            proxy.pass(exchange, body);
            extended.countDown();
        });
        proxy.next(FaultyProxy.REPORT, FORBIDDEN, FORBIDDEN);
        worker(client).lease(Duration.ofSeconds(6)).start(event -> {
            see(event);
            extended.await();
        });
        until(() -> heard.contains("a/2")
                || direct.admin().group(stream, TOPIC, "g").orElseThrow().lag() == 0);
        assertThat(heard).contains("a/1", "outage 403").doesNotContain("a/2", "unconfirmed");
    }

    @Test
    void aRefusalAtTheStartEndsTheWorker() {
        proxy.next("/work", FORBIDDEN);
        assertThatThrownBy(worker(client).start(this::see).termination()::join).hasMessageContaining("403");
        assertThat(heard).containsExactly("fatal 403");
    }

    @Test
    void aRefusalEndsTheWorkerAfterAMinute() {
        String user = root.newUser(MAY_WORK);
        try (KeptlogClient own = settings().password(user, PASSWORD).build()) {
            Worker worker = idleWorker(own);
            permit(user, "null");
            store("a");
            until(() -> !heard.isEmpty());
            nanos.set(Duration.ofSeconds(59).toNanos());
            long claims = proxy.count("/work");
            until(() -> proxy.count("/work") >= claims + 2);

            nanos.set(Duration.ofSeconds(60).toNanos());
            assertThatThrownBy(worker.termination()::join).hasMessageContaining("403");
            assertThat(heard).containsExactly("outage 403", "fatal 403");
        }
    }

    @Test
    void anOutdatedPasswordDoesNotLockItsUserOut() {
        var password = new AtomicReference<>("outdated");
        try (KeptlogClient own =
                settings().password(root.newUser(MAY_WORK), password::get).build()) {
            Admin admin = own.admin().withoutRetries();
            for (int i = 0; i < 20; i++) {
                assertThatThrownBy(admin::ping).hasMessageContaining("invalid_credentials");
            }
            password.set(PASSWORD);
            assertThat(admin.group(stream, TOPIC, "g")).isPresent();
        }
    }
}
