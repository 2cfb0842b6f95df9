// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import io.keptlog.access.TemporaryKeys.TemporaryKey;
import io.keptlog.domain.DevelopmentMode;
import io.keptlog.domain.Secrets;
import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.sqs.SqsError;
import io.keptlog.service.sqs.SqsException;
import io.keptlog.service.users.AccessKeyService;
import io.keptlog.service.users.AccessKeyService.AccessKey;
import io.keptlog.service.users.DevelopmentKeys;
import java.time.InstantSource;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Authenticates requests that are signed with an access key. A failure counts as a failed login from the client's
 * address. A request with a correct signature bypasses the login throttle, so that wrong signatures cannot lock it out.
 * Thread-safe.
 */
public final class SignatureCheck {
    private final AccessKeyService keys;
    private final TemporaryKeys temporaryKeys;
    private final Authenticator authenticator;
    private final PasswordCheck logins;
    private final @Nullable DevelopmentKeys developmentKeys;
    private final InstantSource clock;

    public SignatureCheck(
            AccessKeyService keys,
            TemporaryKeys temporaryKeys,
            Authenticator authenticator,
            PasswordCheck logins,
            Optional<DevelopmentKeys> developmentKeys,
            InstantSource clock) {
        this.developmentKeys = developmentKeys.orElse(null);
        this.keys = keys;
        this.temporaryKeys = temporaryKeys;
        this.authenticator = authenticator;
        this.logins = logins;
        this.clock = clock;
    }

    /**
     * The key with which a request claims to be signed. The signature is not necessarily verified yet.
     *
     * @param isUnchecked whether this is a key that a server for development does not know, and so accepts with any secret
     */
    public record Signer(
            SignatureV4 signature, AccessKey key, @Nullable TemporaryKey temporary, boolean isUnchecked) {
        public Caller caller() {
            return temporary == null ? Caller.of(key.user(), null) : temporary.caller();
        }

        /**
         * Returns a text that identifies the sender. It stays the same when an SDK renews its temporary key between two
         * attempts of a call.
         */
        public String sender() {
            return temporary == null
                    ? signature.keyId()
                    : key.user().id() + "/" + key.stream().id() + "/";
        }
    }

    /**
     * Finds the key that the request names, which can be done before the request's body is read. The request is not
     * authenticated until {@link #verify} has returned.
     *
     * @throws KeptlogException an SqsException, TOO_MANY_LOGIN_ATTEMPTS, CATALOG_FENCED, QUORUM_UNAVAILABLE
     */
    public Signer identify(@Nullable String authorization, @Nullable String sessionToken, String address) {
        SignatureV4 signature;
        try {
            signature = SignatureV4.parse(authorization);
            // Ignore a session token that is not one of ours, because a client that uses a stored key may still have an
            // AWS session token in its environment.
            if (sessionToken == null || !sessionToken.startsWith(Secrets.SESSION_TOKEN_PREFIX)) {
                AccessKey any = anyKey(signature.keyId());
                return new Signer(signature, any == null ? activeKey(signature.keyId()) : any, null, any != null);
            }
        } catch (SqsException e) {
            throw e.error() == SqsError.MISSING_AUTHENTICATION_TOKEN ? unsigned() : counted(e, address);
        }
        TemporaryKey key = temporaryKeys.logIn(signature.keyId(), sessionToken, address);
        return new Signer(signature, key.asAccessKey(), key, false);
    }

    /** Returns the error for a request without a signature. */
    public SqsException unsigned() {
        return developmentKeys == null
                ? SignatureV4.missing()
                : new SqsException(
                        SqsError.MISSING_AUTHENTICATION_TOKEN,
                        "The request is not signed with Signature Version 4 in its Authorization header. With 'keptlog dev' any key will do,"
                                + " such as the id 'test' with the secret 'test'.");
    }

    /**
     * Checks the request's signature against the signer's key.
     *
     * @throws KeptlogException an SqsException, TOO_MANY_LOGIN_ATTEMPTS
     */
    public void verify(Signer signer, SignatureV4.SignedRequest request, String address) {
        if (signer.isUnchecked()) {
            return;
        }
        TemporaryKey temporary = signer.temporary();
        String secret = temporary == null ? keys.secret(signer.key().entry()) : temporary.secret();
        try {
            if (secret == null) {
                throw new SqsException(
                        SqsError.SIGNATURE_DOES_NOT_MATCH,
                        "This key was made with a master secret that the server does not have. Start the server with the same "
                                + AccessKeyService.MASTER_SECRET_SETTING + ", or create a new key.");
            }
            signer.signature().verify(request, secret, clock.instant());
        } catch (SqsException e) {
            throw counted(e, address);
        }
    }

    /** Throws if the signer's key is no longer valid. */
    public void recheck(Signer signer) {
        TemporaryKey temporary = signer.temporary();
        if (temporary != null) {
            var _ = temporaryKeys.require(temporary.id(), temporary.sessionToken());
        } else if (!signer.isUnchecked()) {
            requireSame(signer.key(), activeKey(signer.signature().keyId()));
        }
    }

    /** A definitions file can give a key's id another secret, user or stream. */
    private void requireSame(AccessKey signed, AccessKey current) {
        if (signed.user().id() != current.user().id()
                || signed.stream().id() != current.stream().id()
                || !(signed.entry().equals(current.entry())
                        || Objects.equals(keys.secret(signed.entry()), keys.secret(current.entry())))) {
            throw new SqsException(
                    SqsError.SIGNATURE_DOES_NOT_MATCH,
                    "This access key was replaced after the request began. Sign the request with its new secret.");
        }
    }

    /** In {@link DevelopmentMode}, an unknown key acts as root. */
    private @Nullable AccessKey anyKey(String id) {
        UserEntry root = authenticator.rootWithoutLogin();
        if (developmentKeys == null || root == null || keys.find(id) != null) {
            return null;
        }
        StreamEntry stream = developmentKeys.streamOf(id);
        if (stream == null) {
            throw new SqsException(
                    SqsError.INVALID_CLIENT_TOKEN_ID,
                    "The stream with the account id " + DevelopmentMode.ACCOUNT_ID
                            + " was deleted. Restart 'keptlog dev' to get it back.");
        }
        return new AccessKey(root, stream, new AccessKeyEntry(id, id, stream.id(), "", null, 0, 0));
    }

    private AccessKey activeKey(String id) {
        authenticator.requireCompleteCatalog();
        AccessKey key = keys.find(id);
        if (key == null) {
            throw new SqsException(
                    SqsError.INVALID_CLIENT_TOKEN_ID,
                    "This access key does not exist or has expired. Create one with 'keptlog access-key create'.");
        }
        if (!key.user().active()) {
            throw new SqsException(
                    SqsError.INVALID_CLIENT_TOKEN_ID, "The user that this access key belongs to is not active.");
        }
        return key;
    }

    private SqsException counted(SqsException failure, String address) {
        logins.wrongSecret("(access key)", address);
        return failure;
    }
}
