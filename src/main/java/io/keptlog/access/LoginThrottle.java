// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.net.InetAddress;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Limits password attempts: how many may fail, and how many may be pending at the same time. Both limits apply to each
 * network, and to each account, which here means one username tried from one network. Attempts from one network are
 * checked one after another, so a flood of them delays a login from another network by at most one check. Successful
 * logins do not count as failures. A restart resets the counters, and their memory is bounded. Thread-safe.
 */
public final class LoginThrottle {
    /** The most failed logins for one username from one address within {@link #LOGIN_WINDOW_SECONDS}. */
    public static final int LOGIN_FAILURES_MAX = 10;
    /** The most failed logins from one address, for all usernames together, within {@link #LOGIN_WINDOW_SECONDS}. */
    public static final int LOGIN_FAILURES_PER_ADDRESS_MAX = 100;

    public static final int LOGIN_WINDOW_SECONDS = 60;
    /**
     * The most usernames and addresses whose failures are remembered. This limits the memory that a distributed attack
     * can take.
     */
    private static final int LOGIN_FAILURES_TRACKED_MAX = 100_000;
    /** The most logins for one username from one address that may be running or waiting at the same time. */
    private static final int LOGINS_PENDING_MAX = 4;
    /**
     * The most logins from one address, for all usernames together, that may be running or waiting at the same time.
     * One core can hash about this many passwords before the last login times out.
     */
    private static final int LOGINS_PENDING_PER_ADDRESS_MAX = 16;

    private static final Duration WINDOW = Duration.ofSeconds(LOGIN_WINDOW_SECONDS);

    private final InstantSource clock;
    private final Cache<String, Failures> failures = Caffeine.newBuilder()
            .maximumSize(LOGIN_FAILURES_TRACKED_MAX)
            .expireAfterWrite(WINDOW)
            .build();
    /**
     * The attempts that are running or waiting, by network. The map's own monitor guards it. Its size is bounded,
     * because it has only networks with a pending attempt, and each attempt occupies a connection.
     */
    private final Map<String, Pending> pending = new HashMap<>();

    LoginThrottle(InstantSource clock) {
        this.clock = clock;
    }

    private record Failures(int count, long firstAtMillis) {}

    /**
     * The pending attempts of one network: the account of each attempt, and the semaphore that lets one check run at a
     * time.
     */
    private record Pending(List<String> accounts, Semaphore permit) {}

    /**
     * Runs a password check once the earlier checks from this network have ended. If the check throws
     * INVALID_CREDENTIALS, that counts as a failed attempt.
     *
     * @param account identifies the username and the network together. It must be a hash, so that its length is bounded
     * @throws KeptlogException TOO_MANY_LOGIN_ATTEMPTS with the time to wait; the check did not run
     */
    void attempt(String network, String account, Runnable check) {
        requireFewFailures(network, account);
        Semaphore permit = enter(network, account);
        boolean mine = false;
        try {
            mine = permit.tryAcquire(Pbkdf2Passwords.PASSWORD_HASH_WAIT_MILLIS, TimeUnit.MILLISECONDS);
            if (!mine) {
                throw tooManyAtOnce();
            }
            // Check the limits again, because earlier attempts may have failed while this one was waiting.
            requireFewFailures(network, account);
            check.run();
            failures.invalidate(account);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw KeptlogException.retryable(ErrorCode.SHUTTING_DOWN, "The server is shutting down.", 1);
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.INVALID_CREDENTIALS) {
                count(account);
                count(network);
            }
            throw e;
        } finally {
            if (mine) {
                permit.release();
            }
            leave(network, account);
        }
    }

    /**
     * Counts a failed attempt that needed no password check, such as one with an overlong username or a wrong secret.
     *
     * @throws KeptlogException TOO_MANY_LOGIN_ATTEMPTS with the time to wait, if the network has reached its limit
     */
    void failed(String network) {
        requireFewer(failures.getIfPresent(network), LOGIN_FAILURES_PER_ADDRESS_MAX);
        count(network);
    }

    /**
     * Counts a failure for the network, and returns whether the network is still within its limit. It never throws, so
     * it locks nobody out.
     */
    boolean countIfFew(String network) {
        return count(network).count() <= LOGIN_FAILURES_PER_ADDRESS_MAX;
    }

    private void requireFewFailures(String network, String account) {
        requireFewer(failures.getIfPresent(account), LOGIN_FAILURES_MAX);
        requireFewer(failures.getIfPresent(network), LOGIN_FAILURES_PER_ADDRESS_MAX);
    }

    private void requireFewer(@Nullable Failures counted, int max) {
        if (counted == null || counted.count() < max) {
            return;
        }
        long leftMillis = counted.firstAtMillis() + WINDOW.toMillis() - clock.millis();
        if (leftMillis > 0) {
            throw KeptlogException.retryable(
                    ErrorCode.TOO_MANY_LOGIN_ATTEMPTS,
                    "Too many failed logins; wait as long as the Retry-After header says.",
                    (int) Math.ceilDiv(leftMillis, 1000L));
        }
    }

    private Failures count(String key) {
        long now = clock.millis();
        return failures.asMap()
                .compute(
                        key,
                        (k, old) -> old == null || now - old.firstAtMillis() >= WINDOW.toMillis()
                                ? new Failures(1, now)
                                : new Failures(old.count() + 1, old.firstAtMillis()));
    }

    private Semaphore enter(String network, String account) {
        synchronized (pending) {
            Pending here =
                    pending.computeIfAbsent(network, n -> new Pending(new ArrayList<>(), new Semaphore(1, true)));
            if (here.accounts().size() >= LOGINS_PENDING_PER_ADDRESS_MAX
                    || Collections.frequency(here.accounts(), account) >= LOGINS_PENDING_MAX) {
                throw tooManyAtOnce();
            }
            here.accounts().add(account);
            return here.permit();
        }
    }

    private void leave(String network, String account) {
        synchronized (pending) {
            pending.computeIfPresent(network, (n, here) -> {
                here.accounts().remove(account);
                return here.accounts().isEmpty() ? null : here;
            });
        }
    }

    private static KeptlogException tooManyAtOnce() {
        return KeptlogException.retryable(
                ErrorCode.TOO_MANY_LOGIN_ATTEMPTS, "Too many simultaneous logins from this address; retry in 1 s.", 1);
    }

    /**
     * Returns the part of an address that identifies a client, as at most 16 characters. For IPv6 that is only the
     * prefix, because one subscriber has 2^64 addresses. All texts that are not IP addresses count as one client,
     * because a proxy may send any text.
     */
    static String network(String address) {
        try {
            return HexFormat.of().formatHex(network(InetAddress.ofLiteral(address)));
        } catch (IllegalArgumentException e) {
            return "unknown";
        }
    }

    /** An IPv4 address, or the first 64 bits of an IPv6 address. */
    public static byte[] network(InetAddress address) {
        byte[] bytes = address.getAddress();
        return bytes.length == 4 ? bytes : Arrays.copyOf(bytes, 8);
    }
}
