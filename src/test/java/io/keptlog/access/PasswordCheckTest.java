// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.service.users.UserService;
import io.keptlog.service.users.UserService.PasswordHashing;
import io.keptlog.storage.StoreNode;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.security.crypto.password.PasswordEncoder;

class PasswordCheckTest {
    private static final int THREADS = 8;

    private final AtomicInteger hashed = new AtomicInteger();
    private final CountDownLatch released = new CountDownLatch(1);

    private final PasswordHashing hashing = new PasswordHashing() {
        @Override
        public String hash(String password) {
            return "hash of " + password;
        }

        @Override
        public boolean matches(String password, String hash) {
            hashed.incrementAndGet();
            try {
                if (!released.await(30, TimeUnit.SECONDS)) {
                    throw new AssertionError("never released");
                }
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
            return hash.equals(hash(password));
        }
    };

    @AutoClose
    private final StoreNode node = StoreNode.simulated();

    private final UserService users = new UserService(node.catalog, hashing, InstantSource.system());
    private final AtomicReference<Instant> now = new AtomicReference<>(Instant.parse("2026-01-01T00:00:00Z"));
    private final PasswordCheck check = new PasswordCheck(users, hashing, now::get);

    private List<Future<String>> sideBySide(String password) throws InterruptedException {
        users.createRoot("iggy", "secret");
        Callable<String> one = () -> {
            try {
                return check.check("iggy", password, "127.0.0.1").username();
            } catch (KeptlogException e) {
                return e.code().code();
            }
        };
        var entered = new CountDownLatch(THREADS);
        List<Future<String>> answers = new ArrayList<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int t = 0; t < THREADS; t++) {
                answers.add(threads.submit(() -> {
                    entered.countDown();
                    return one.call();
                }));
            }
            assertThat(entered.await(30, TimeUnit.SECONDS)).isTrue();
            released.countDown();
        }
        return answers;
    }

    @Test
    void manyConnectionsWithTheSamePasswordCostOneHash() throws Exception {
        for (Future<String> answer : sideBySide("secret")) {
            assertThat(answer.get()).isEqualTo("iggy");
        }
        assertThat(hashed).hasValue(1);
        assertThat(check.check("iggy", "secret", "127.0.0.1").id()).isZero();
        assertThat(hashed).as("it is remembered").hasValue(1);
    }

    @Test
    void aWrongPasswordIsWrongForAllOfThem() throws Exception {
        for (Future<String> answer : sideBySide("wrong")) {
            assertThat(answer.get()).isEqualTo(ErrorCode.INVALID_CREDENTIALS.code());
        }
    }

    @Test
    void aChangedPasswordEndsWhatIsRemembered() {
        released.countDown();
        users.createRoot("iggy", "secret");
        assertThat(check.check("iggy", "secret", "127.0.0.1").id()).isZero();
        users.changePassword(0, "secret", "other", null);
        assertThatThrownBy(() -> check.check("iggy", "secret", "127.0.0.1")).isInstanceOf(KeptlogException.class);
        assertThat(check.check("iggy", "other", "127.0.0.1").id()).isZero();
    }

    private void fail(String username, String address, int times) {
        for (int i = 0; i < times; i++) {
            assertThat(answer(username, "wrong " + i, address)).isEqualTo(ErrorCode.INVALID_CREDENTIALS.code());
        }
    }

    private String answer(String username, String password, String address) {
        return answer(check, username, password, address);
    }

    /** The user's name, or why there is none. */
    private static String answer(PasswordCheck check, String username, String password, String address) {
        try {
            return check.check(username, password, address).username();
        } catch (KeptlogException e) {
            return e.code().code();
        }
    }

    @Test
    void aPasswordThatWasRightIsNeverHashedAgain() {
        released.countDown();
        users.createRoot("iggy", "secret");
        for (int day = 0; day < 3; day++) {
            assertThat(answer("iggy", "secret", "127.0.0.1")).isEqualTo("iggy");
            now.updateAndGet(t -> t.plus(Duration.ofDays(1)));
        }
        assertThat(answer("iggy", "secret", "192.0.2.1")).as("from elsewhere").isEqualTo("iggy");
        assertThat(hashed).hasValue(1);
    }

    @Test
    void aKnownPasswordGetsInWhileItsNameAndItsAddressAreThrottledAndAnyOtherDoesNot() {
        released.countDown();
        users.createRoot("iggy", "secret");
        users.create("other", "secret", true, null);
        assertThat(answer("iggy", "secret", "192.0.2.1")).isEqualTo("iggy");
        fail("iggy", "192.0.2.1", LoginThrottle.LOGIN_FAILURES_MAX);
        assertThat(answer("iggy", "wrong", "192.0.2.1")).isEqualTo(ErrorCode.TOO_MANY_LOGIN_ATTEMPTS.code());
        assertThat(answer("iggy", "secret", "192.0.2.1")).isEqualTo("iggy");
        for (int i = LoginThrottle.LOGIN_FAILURES_MAX; i < LoginThrottle.LOGIN_FAILURES_PER_ADDRESS_MAX; i++) {
            fail("nobody " + i, "192.0.2.1", 1);
        }
        assertThat(answer("other", "secret", "192.0.2.1")).isEqualTo(ErrorCode.TOO_MANY_LOGIN_ATTEMPTS.code());
        assertThat(answer("iggy", "secret", "192.0.2.1")).isEqualTo("iggy");
    }

    @Test
    void aGuesserIsNotToldAKnownPasswordPastTheLimit() {
        released.countDown();
        users.createRoot("iggy", "secret");
        assertThat(answer("iggy", "secret", "127.0.0.1")).isEqualTo("iggy");
        fail("iggy", "192.0.2.1", LoginThrottle.LOGIN_FAILURES_MAX);
        assertThat(answer("iggy", "secret", "192.0.2.1")).isEqualTo(ErrorCode.TOO_MANY_LOGIN_ATTEMPTS.code());
    }

    @Test
    @Tag("long")
    void hugeNamesAndPasswordsLeaveNothingInMemoryAndAreNeverHashed() {
        released.countDown();
        long before = usedHeap();
        for (int i = 0; i < LoginThrottle.LOGIN_FAILURES_PER_ADDRESS_MAX / 2; i++) {
            String huge = i + "x".repeat(2 << 20);
            assertThat(answer(huge, "secret", "192.0.2.1")).isEqualTo(ErrorCode.INVALID_CREDENTIALS.code());
            assertThat(answer("iggy", huge, "192.0.2.1")).isEqualTo(ErrorCode.INVALID_CREDENTIALS.code());
        }
        assertThat(usedHeap() - before).as("of 200 MB").isLessThan(30L << 20);
        assertThat(hashed).hasValue(0);
        assertThat(answer("x".repeat(Limits.USERNAME_MAX_BYTES + 1), "secret", "192.0.2.1"))
                .as("they count as failures of the address")
                .isEqualTo(ErrorCode.TOO_MANY_LOGIN_ATTEMPTS.code());
    }

    private static long usedHeap() {
        System.gc();
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    }

    @ParameterizedTest
    @CsvSource({"same name, 4", "many names, 16"})
    void anAddressHasAFewPendingChecksAndTheNextIsRefusedAtOnce(String names, int places) throws Exception {
        users.createRoot("iggy", "secret");
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            var flood = new ExecutorCompletionService<String>(threads);
            for (int i = 0; i <= places; i++) {
                int guess = i;
                flood.submit(() ->
                        answer(names.equals("same name") ? "iggy" : "name " + guess, "wrong " + guess, "192.0.2.1"));
            }
            assertThat(flood.take().get())
                    .as("nothing has been hashed yet")
                    .isEqualTo(ErrorCode.TOO_MANY_LOGIN_ATTEMPTS.code());
            assertThat(flood.poll()).isNull();
            released.countDown();
            for (int i = 0; i < places; i++) {
                assertThat(flood.take().get()).isEqualTo(ErrorCode.INVALID_CREDENTIALS.code());
            }
        }
        assertThat(hashed).hasValue(places);
    }

    /** Few cores hash: without shares, the owner would wait for all that came before. */
    @Test
    void aFloodFromOneAddressDelaysALoginFromAnotherByNoMoreThanTheHashesThatHadBegun() throws Exception {
        List<String> begun = new CopyOnWriteArrayList<>();
        var inTurns = new Pbkdf2Passwords(Pbkdf2Passwords.ITERATIONS, count -> new PasswordEncoder() {
            @Override
            public String encode(CharSequence password) {
                return hashing.hash(password.toString());
            }

            @Override
            public boolean matches(CharSequence password, String hash) {
                begun.add(password.toString());
                return hashing.matches(password.toString(), hash);
            }
        });
        try (var empty = StoreNode.simulated()) {
            var store = new UserService(empty.catalog, inTurns, InstantSource.system());
            store.createRoot("iggy", "secret");
            var busy = new PasswordCheck(store, inTurns, InstantSource.system());
            List<Thread> flood = IntStream.range(0, 64)
                    .mapToObj(i -> Thread.startVirtualThread(
                            () -> answer(busy, i % 2 == 0 ? "iggy" : "name " + i, "wrong " + i, "192.0.2.1")))
                    .toList();
            awaitWaiting(flood);
            var login = new FutureTask<>(() -> answer(busy, "iggy", "secret", "192.0.2.2"));
            awaitWaiting(List.of(Thread.startVirtualThread(login)));

            released.countDown();

            assertThat(login.get(30, TimeUnit.SECONDS)).isEqualTo("iggy");
            assertThat(begun.indexOf("secret")).as("hashes before the owner's").isBetween(1, 3);
            for (Thread guess : flood) {
                guess.join();
            }
        }
    }

    /** Or ended, because it was refused. */
    private static void awaitWaiting(List<Thread> threads) {
        await().atMost(Duration.ofSeconds(30)).until(() -> threads.stream()
                .allMatch(thread -> thread.getState() == Thread.State.TIMED_WAITING || !thread.isAlive()));
    }
}
