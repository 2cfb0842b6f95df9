// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.HashFunction;
import com.google.common.hash.Hashing;
import io.keptlog.domain.Limits;
import io.keptlog.domain.Secrets;
import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.domain.catalog.IdentityIndex.Match;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.service.identity.IdentityService;
import io.keptlog.service.identity.TokenRefused;
import io.keptlog.service.identity.VerifiedToken;
import io.keptlog.service.sqs.SqsError;
import io.keptlog.service.sqs.SqsException;
import io.keptlog.service.users.AccessKeyService;
import io.keptlog.service.users.AccessKeyService.AccessKey;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Base64;
import java.util.HexFormat;
import java.util.concurrent.TimeUnit;

/**
 * Issues and checks the temporary access keys that AWS clients get in exchange for the token of an outside issuer.
 * Nothing is stored, so every broker accepts the keys. The session token says what a key is for, and the key's id and
 * secret are two HMACs of the session token. Both HMACs are derived from the server's signing key, which is never
 * archived. Thread-safe. The session token has this layout:
 *
 * <pre>
 * bytes  4        4          8                       8               up to 1020        1     8
 *        user id  stream id  identity's fingerprint  expiry seconds  subject in UTF-8  0xFF  hash of the issuer's URL
 * </pre>
 */
public final class TemporaryKeys {
    // These lifetimes are the same as at AWS.
    public static final int LIFETIME_MIN_SECONDS = 900;
    public static final int LIFETIME_DEFAULT_SECONDS = 3_600;
    public static final int LIFETIME_MAX_SECONDS = 43_200;

    private static final String ID_PREFIX = "KPTK";
    private static final int ID_BYTES = 16;
    private static final int HEAD_BYTES = 24;
    private static final int TAIL_BYTES = 9;
    /** UTF-8 never has this byte. */
    private static final byte END_OF_SUBJECT = (byte) 0xFF;

    private final SigningKeys signingKeys;
    private final IdentityService identities;
    private final AccessKeyService keys;
    private final OutsideLogins logins;
    private final Authenticator authenticator;
    private final InstantSource clock;

    public TemporaryKeys(
            SigningKeys signingKeys,
            IdentityService identities,
            AccessKeyService keys,
            OutsideLogins logins,
            Authenticator authenticator,
            InstantSource clock) {
        this.signingKeys = signingKeys;
        this.identities = identities;
        this.keys = keys;
        this.logins = logins;
        this.authenticator = authenticator;
        this.clock = clock;
    }

    public record TemporaryKey(
            String id,
            String secret,
            String sessionToken,
            Instant expiry,
            String subject,
            Match match,
            StreamEntry stream) {
        public Caller caller() {
            return Caller.of(match, subject, expiry);
        }

        /** Returns this key in the form of a stored access key, with an empty salt. */
        AccessKey asAccessKey() {
            long expiryMicros = TimeUnit.SECONDS.toMicros(expiry.getEpochSecond());
            return new AccessKey(
                    match.user(), stream, new AccessKeyEntry(subject, id, stream.id(), "", null, 0, expiryMicros));
        }

        @Override
        public String toString() {
            return "TemporaryKey[" + id + "]";
        }
    }

    /**
     * Exchanges the token of an outside issuer for a temporary key.
     *
     * @throws io.keptlog.domain.KeptlogException an SqsException, CATALOG_FENCED
     */
    public TemporaryKey issue(String outsideToken, String accountId, String username, int seconds, String address) {
        VerifiedToken token;
        try {
            token = identities.verify(outsideToken);
        } catch (TokenRefused e) {
            logins.failed(null, e.reason(), address);
            throw e.kind() == TokenRefused.Kind.EXPIRED
                    ? new SqsException(SqsError.EXPIRED_TOKEN_EXCEPTION, OutsideLogins.EXPIRED)
                    : new SqsException(SqsError.INVALID_IDENTITY_TOKEN, OutsideLogins.REFUSED);
        }
        authenticator.requireCompleteCatalog();
        Match match = OutsideLogins.named(username, identities.usersOf(token));
        if (match == null) {
            throw denied(
                    token,
                    "The token cannot act as the user " + SqsException.quoted(username)
                            + ". An administrator can find out why with 'keptlog token explain'.",
                    address);
        }
        StreamEntry stream = keys.findAccount(accountId);
        if (stream == null || !match.user().effectivePermissions().anyOn(stream.id())) {
            throw denied(
                    token, "The user has no permission on a stream with the account id " + accountId + ".", address);
        }
        byte[] subject = token.subject().getBytes(UTF_8);
        long granted = Math.min(seconds, identities.issuerOf(match).maxSession().toSeconds());
        Instant expiry = Instant.ofEpochSecond(clock.instant().getEpochSecond() + granted);
        byte[] content = ByteBuffer.allocate(HEAD_BYTES + subject.length + TAIL_BYTES)
                .putInt(match.user().id())
                .putInt(stream.id())
                .putLong(match.identity().fingerprint())
                .putLong(expiry.getEpochSecond())
                .put(subject)
                .put(END_OF_SUBJECT)
                .putLong(urlHash(match))
                .array();
        String session = Secrets.SESSION_TOKEN_PREFIX
                + Base64.getUrlEncoder().withoutPadding().encodeToString(content);
        HashFunction hmac = hmac();
        return new TemporaryKey(
                id(hmac, session), secret(hmac, session), session, expiry, token.subject(), match, stream);
    }

    private long urlHash(Match match) {
        return Hashing.sha256()
                .hashString(identities.issuerOf(match).url(), UTF_8)
                .asLong();
    }

    private SqsException denied(VerifiedToken token, String reason, String address) {
        logins.failed(token, reason, address);
        return new SqsException(SqsError.ACCESS_DENIED, reason);
    }

    /** Works like {@link #require}, but also writes a refusal to the audit log as a failed login. */
    TemporaryKey logIn(String id, String session, String address) {
        try {
            return require(id, session);
        } catch (SqsException e) {
            logins.failed(null, e.reason(), address);
            throw e;
        }
    }

    /**
     * Returns the temporary key with this id and session token, and throws unless it is valid.
     *
     * @throws io.keptlog.domain.KeptlogException an SqsException, CATALOG_FENCED
     */
    TemporaryKey require(String id, String session) {
        HashFunction hmac = hmac();
        if (!MessageDigest.isEqual(id(hmac, session).getBytes(UTF_8), id.getBytes(UTF_8))) {
            throw ended("This temporary key was not issued by this server, or is older than its signing key.");
        }
        ByteBuffer content = ByteBuffer.wrap(
                Base64.getUrlDecoder().decode(session.substring(Secrets.SESSION_TOKEN_PREFIX.length())));
        int userId = content.getInt();
        StreamEntry stream = keys.findStream(content.getInt());
        Match match = identities.find(userId, content.getLong());
        Instant expiry = Instant.ofEpochSecond(content.getLong());
        Instant now = clock.instant();
        if (!now.isBefore(expiry)) {
            throw ended("This temporary key has expired.");
        }
        if (expiry.isAfter(now.plusSeconds(LIFETIME_MAX_SECONDS + Limits.CLOCKS_APART_MAX_SECONDS))) {
            throw ended("This temporary key would last too long, so a server's clock is or was wrong.");
        }
        authenticator.requireCompleteCatalog();
        if (match == null || stream == null) {
            throw ended("This temporary key has ended with its identity, its user or its stream.");
        }
        int tail = content.limit() - TAIL_BYTES;
        if (content.getLong(tail + 1) != urlHash(match)) {
            throw ended("This temporary key has ended, because its issuer has another URL now.");
        }
        content.limit(tail);
        return new TemporaryKey(
                id,
                secret(hmac, session),
                session,
                expiry,
                UTF_8.decode(content).toString(),
                match,
                stream);
    }

    /**
     * Returns the HMAC for temporary keys. It uses a key that is derived for this purpose, so that none of its results
     * is a valid signature for a session or a read link.
     */
    private HashFunction hmac() {
        return Hashing.hmacSha256(Hashing.hmacSha256(signingKeys.current().key())
                .hashString("temporary keys", UTF_8)
                .asBytes());
    }

    private static String id(HashFunction hmac, String session) {
        return ID_PREFIX
                + HexFormat.of()
                        .withUpperCase()
                        .formatHex(hmac.hashString("id " + session, UTF_8).asBytes(), 0, ID_BYTES);
    }

    private static String secret(HashFunction hmac, String session) {
        return hmac.hashString("secret " + session, UTF_8).toString();
    }

    /**
     * Returns the error for a temporary key that is not valid. Every cause gets the same error code, because the
     * client's only remedy is to get a new key.
     */
    private static SqsException ended(String reason) {
        return new SqsException(SqsError.EXPIRED_TOKEN, reason + " Get a new one, or restart the client.");
    }
}
