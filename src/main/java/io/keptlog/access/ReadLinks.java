// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.common.hash.Hashing;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.Secrets;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.catalog.UserEntry.TokenEntry;
import io.keptlog.service.Micros;
import io.keptlog.service.users.UserService;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Issues and verifies read links, which are secret URLs for polling one topic. A link's secret is its signed content,
 * so nothing is stored, and every broker accepts the link. A link stops working when the credential that it was made
 * with ends: a personal access token, an outside identity, or else the user's password. Thread-safe. The secret has
 * this layout:
 *
 * <pre>
 * bytes  4        4          4         8              1          8           16
 *        user id  stream id  topic id  expiry micros  made by    credential  HMAC-SHA256, cut
 * </pre>
 */
public final class ReadLinks {
    private static final Duration EXPIRY_MIN = Duration.ofSeconds(1);
    private static final Duration EXPIRY_MAX = Duration.ofDays(1);

    private static final byte BY_PASSWORD = 0;
    private static final byte BY_TOKEN = 1;
    private static final byte BY_IDENTITY = 2;
    private static final int CONTENT_BYTES = 29;
    private static final int SIGNATURE_BYTES = 16;
    /**
     * The form of a link's secret. Its 45 bytes leave no spare bits in base64, so each link has exactly one spelling.
     */
    private static final Pattern SECRET = Pattern.compile(Secrets.READ_LINK_PREFIX + "[\\w-]{60}");

    private final SigningKeys keys;
    private final UserService users;
    private final Authenticator authenticator;
    private final PasswordCheck logins;
    private final InstantSource clock;

    public ReadLinks(
            SigningKeys keys,
            UserService users,
            Authenticator authenticator,
            PasswordCheck logins,
            InstantSource clock) {
        this.keys = keys;
        this.users = users;
        this.authenticator = authenticator;
        this.logins = logins;
        this.clock = clock;
    }

    /**
     * @param credential identifies what the link was made with, depending on {@code madeBy}: the user's generation for
     *     a password, the first 64 bits of a personal access token's digest, or an outside identity's fingerprint
     */
    private record Link(int userId, int streamId, int topicId, long expiryAtMicros, byte madeBy, long credential) {}

    public record Issued(String secret, long expiryAtMicros) {
        @Override
        public String toString() {
            return "Issued[]";
        }
    }

    /**
     * Creates a read link. It expires no later than the personal access token or the outside token that its creator
     * used.
     *
     * @param creator the caller, whose permission to poll the topic must already have been checked
     * @param expiryMicros the link's lifetime from now on, as an unsigned number
     */
    public Issued issue(Caller creator, int streamId, int topicId, long expiryMicros) {
        if (expiryMicros < TimeUnit.MICROSECONDS.convert(EXPIRY_MIN)
                || expiryMicros > TimeUnit.MICROSECONDS.convert(EXPIRY_MAX)) {
            throw invalidExpiry();
        }
        UserEntry user = activeUser(creator.userId());
        long expiryAt = Micros.now(clock) + expiryMicros;
        String digest = creator.personalToken();
        TokenEntry token = digest == null ? null : user.token(digest);
        if (token != null && token.expiryAtMicros() >= 0) {
            expiryAt = Math.min(expiryAt, token.expiryAtMicros());
        }
        byte madeBy = digest == null ? BY_PASSWORD : BY_TOKEN;
        long credential = digest == null ? user.generation() : firstBits(digest);
        Caller.Outside outside = creator.outside();
        if (outside != null) {
            madeBy = BY_IDENTITY;
            credential = outside.identity().fingerprint();
            expiryAt = Math.min(
                    expiryAt, TimeUnit.SECONDS.toMicros(outside.expiry().getEpochSecond()));
        }
        ByteBuffer bytes = ByteBuffer.allocate(CONTENT_BYTES + SIGNATURE_BYTES)
                .putInt(user.id())
                .putInt(streamId)
                .putInt(topicId)
                .putLong(expiryAt)
                .put(madeBy)
                .putLong(credential);
        // Sign with the key of the creator's session. If that key was rotated after the session was checked, the link
        // must be invalid too.
        Caller.Session session = creator.session();
        SigningKey key = session == null ? keys.current() : session.key();
        byte[] signed = bytes.put(signature(key, bytes.array())).array();
        return new Issued(Secrets.READ_LINK_PREFIX + Base64.getUrlEncoder().encodeToString(signed), expiryAt);
    }

    public static KeptlogException invalidExpiry() {
        return new KeptlogException(
                ErrorCode.BAD_REQUEST,
                "'expiry' must be a duration with its unit, from 1s to 1d, such as \"15m\".",
                "expiry");
    }

    /**
     * Verifies a read link, and returns a caller that acts as the link's creator. Only a link with a wrong form or
     * signature counts as a failed login. An expired link does not, because it usually comes from a page that was left
     * open.
     *
     * @throws KeptlogException UNAUTHENTICATED, UNAUTHORIZED, TOO_MANY_LOGIN_ATTEMPTS, CATALOG_FENCED
     */
    public Caller verify(String secret, String address) {
        SigningKey key = keys.current();
        Link link = decode(key, secret);
        if (link == null) {
            logins.wrongSecret("(read link)", address);
            throw ended(
                    "This read link is incomplete, was not issued by this server, or is older than its signing key.");
        }
        UserEntry user = creator(link);
        var url = new Caller.Url(
                link.streamId(),
                link.topicId(),
                user.id(),
                Caller.NO_INBOX,
                () -> TimeUnit.MICROSECONDS.toNanos(link.expiryAtMicros() - Micros.now(clock)),
                () -> {
                    if (!key.equals(keys.current())) {
                        throw ended("This read link has ended, because the server's signing key was rotated.");
                    }
                    var _ = creator(link);
                });
        return new Caller(user.id(), user.username(), null, null, url, null);
    }

    private static @Nullable Link decode(SigningKey key, String secret) {
        if (!SECRET.matcher(secret).matches()) {
            return null;
        }
        byte[] bytes = Base64.getUrlDecoder().decode(secret.substring(Secrets.READ_LINK_PREFIX.length()));
        if (!MessageDigest.isEqual(signature(key, bytes), Arrays.copyOfRange(bytes, CONTENT_BYTES, bytes.length))) {
            return null;
        }
        ByteBuffer in = ByteBuffer.wrap(bytes);
        return new Link(in.getInt(), in.getInt(), in.getInt(), in.getLong(), in.get(), in.getLong());
    }

    private static byte[] signature(SigningKey key, byte[] bytes) {
        // Derive a separate key for links, so that a link's signature is never valid for a session.
        byte[] ofLinks =
                Hashing.hmacSha256(key.key()).hashString("read links", US_ASCII).asBytes();
        return Arrays.copyOf(
                Hashing.hmacSha256(ofLinks).hashBytes(bytes, 0, CONTENT_BYTES).asBytes(), SIGNATURE_BYTES);
    }

    private UserEntry creator(Link link) {
        long leftMicros = link.expiryAtMicros() - Micros.now(clock);
        if (leftMicros <= 0) {
            throw ended("This read link has expired.");
        }
        if (leftMicros > TimeUnit.MICROSECONDS.convert(EXPIRY_MAX.plusSeconds(Limits.CLOCKS_APART_MAX_SECONDS))) {
            throw ended("This read link would last longer than a day, so a server's clock is or was wrong.");
        }
        authenticator.requireCompleteCatalog();
        UserEntry user = activeUser(link.userId());
        boolean sameCredential = switch (link.madeBy()) {
            case BY_TOKEN ->
                user.tokens().values().stream().anyMatch(token -> firstBits(token.sha256Hex()) == link.credential());
            case BY_PASSWORD -> user.generation() == link.credential();
            case BY_IDENTITY -> authenticator.hasIdentity(user.id(), link.credential());
            default -> false;
        };
        if (!sameCredential) {
            throw ended("This read link has ended, because the token or password that made it is no longer valid.");
        }
        if (!user.effectivePermissions().on(link.streamId(), link.topicId()).mayReadMessages()) {
            throw new KeptlogException(
                    ErrorCode.UNAUTHORIZED,
                    "The user who made this read link no longer has the permission poll_messages or read_topic.");
        }
        return user;
    }

    private UserEntry activeUser(int userId) {
        UserEntry user = users.find(userId);
        if (user == null || !user.active()) {
            throw ended("The user who made this read link no longer exists or is not active.");
        }
        return user;
    }

    private static long firstBits(String sha256Hex) {
        return HexFormat.fromHexDigitsToLong(sha256Hex, 0, 2 * Long.BYTES);
    }

    private static KeptlogException ended(String reason) {
        return new KeptlogException(ErrorCode.UNAUTHENTICATED, reason);
    }
}
