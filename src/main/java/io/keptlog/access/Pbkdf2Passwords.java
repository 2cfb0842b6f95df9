// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.service.users.UserService.PasswordHashing;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.springframework.security.crypto.password.PasswordEncoder;
import org.springframework.security.crypto.password.Pbkdf2PasswordEncoder;
import org.springframework.security.crypto.password.Pbkdf2PasswordEncoder.SecretKeyFactoryAlgorithm;

/**
 * Hashes passwords with PBKDF2, as Spring Security recommends. Unlike bcrypt, which stops at 72 bytes, PBKDF2 uses the
 * whole password. At most half of the cores hash at the same time, so that a flood of logins cannot slow down the
 * message log.
 *
 * <p>A hash takes a second or two in a JVM that has just started. Tests start hundreds of servers, so they lower the
 * number of iterations with the system property {@value #ITERATIONS_PROPERTY}. A hash made that way begins with its
 * number of iterations and a colon, so that every server can check it.
 */
public final class Pbkdf2Passwords implements PasswordHashing {
    public static final String ITERATIONS_PROPERTY = "io.keptlog.test.password-iterations";

    /** How long a login waits for a free slot to hash its password before it is told that the server is busy. */
    static final int PASSWORD_HASH_WAIT_MILLIS = 5_000;

    /** The default number of iterations. A stored hash that does not state its iterations was made with this number. */
    static final int ITERATIONS = 310_000;

    private static final int SALT_BYTES = 16;

    /** The length of the salt and the hash together. */
    private static final int ENCODED_BYTES = SALT_BYTES + 32;

    private final int iterations;
    private final IntFunction<PasswordEncoder> encoders;
    private final Semaphore permits =
            new Semaphore(Math.max(1, Runtime.getRuntime().availableProcessors() / 2), true);
    /** New passwords are hashed one at a time, so that creating many users does not delay logins. */
    private final Semaphore creating = new Semaphore(1, true);

    public Pbkdf2Passwords() {
        this(Integer.getInteger(ITERATIONS_PROPERTY, ITERATIONS));
    }

    Pbkdf2Passwords(int iterations) {
        this(
                iterations,
                count -> new Pbkdf2PasswordEncoder(
                        "", SALT_BYTES, count, SecretKeyFactoryAlgorithm.PBKDF2WithHmacSHA256));
    }

    Pbkdf2Passwords(int iterations, IntFunction<PasswordEncoder> encoders) {
        this.iterations = iterations;
        this.encoders = encoders;
    }

    @Override
    public String hash(String password) {
        PasswordEncoder encoder = encoders.apply(iterations);
        String hash = withPermit(creating, () -> withPermit(permits, () -> encoder.encode(password)));
        if (hash == null) {
            throw new IllegalStateException("no hash");
        }
        return withIterations(hash);
    }

    private String withIterations(String hash) {
        return iterations == ITERATIONS ? hash : iterations + ":" + hash;
    }

    @Override
    public boolean matches(String password, String hash) {
        int colon = hash.indexOf(':');
        PasswordEncoder encoder = encoders.apply(colon < 0 ? ITERATIONS : Integer.parseInt(hash.substring(0, colon)));
        return withPermit(permits, () -> encoder.matches(password, hash.substring(colon + 1)));
    }

    /**
     * Returns a fake hash to check against when the username is unknown. It consists of random bytes, which need no
     * hashing at startup, and checking a password against it takes as long as against a real hash.
     */
    @Override
    public String decoy() {
        byte[] encoded = new byte[ENCODED_BYTES];
        new SecureRandom().nextBytes(encoded);
        return withIterations(HexFormat.of().formatHex(encoded));
    }

    /**
     * Returns the error for a login that has waited too long. Its field, "password", tells clients that the request had
     * no effect, so that they can repeat it.
     */
    static KeptlogException tooManyLogins() {
        return new KeptlogException(
                ErrorCode.SERVER_BUSY, "Too many logins are in progress; retry in 1 s.", "password", 1, Map.of(), null);
    }

    /**
     * Runs the work while holding a permit of the semaphore.
     *
     * @throws KeptlogException SERVER_BUSY if no permit became free in time
     */
    private static <T> T withPermit(Semaphore permits, Supplier<T> work) {
        boolean mine = false;
        try {
            mine = permits.tryAcquire(PASSWORD_HASH_WAIT_MILLIS, TimeUnit.MILLISECONDS);
            if (!mine) {
                throw tooManyLogins();
            }
            return work.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw KeptlogException.retryable(ErrorCode.SHUTTING_DOWN, "The server is shutting down.", 1);
        } finally {
            if (mine) {
                permits.release();
            }
        }
    }
}
