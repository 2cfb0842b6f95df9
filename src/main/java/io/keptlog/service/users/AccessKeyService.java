// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.users;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Finding;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.Micros;
import io.keptlog.storage.Catalog;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.apache.commons.codec.digest.HmacAlgorithms;
import org.apache.commons.codec.digest.HmacUtils;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Access keys, with which AWS clients sign their requests. A key's id is {@code KPAK}, the user's id and 64 random bits, in hex, unless a
 * definitions file has chosen it.
 *
 * <p>The server needs a secret itself to check a signature, so it cannot keep only a hash. It computes the secret from the key's id, a salt in the
 * catalog and, if there is one, a master secret that it never stores. A chosen secret is stored, encrypted with the computed one. Thread-safe.
 */
public final class AccessKeyService {
    public static final int KEYS_PER_USER_MAX = 100;
    public static final String MASTER_SECRET_SETTING = "keptlog.sqs.master-secret";

    /** The value of that setting which accepts that an archive reveals the keys. */
    public static final String NO_MASTER_SECRET = "none";

    /** Why a new key is refused beside an archive. */
    private static final String EXPOSED_BY_ARCHIVE =
            "Anybody who can read the server's archive or backups could use this access key. Start the server with "
                    + MASTER_SECRET_SETTING + " set to a random text, or to none to accept that.";

    private static final Logger LOG = LoggerFactory.getLogger(AccessKeyService.class);
    private static final int NAME_MAX_BYTES = 64;
    private static final int SALT_BYTES = 32;
    private static final int CHECK_CHARS = 8;
    private static final String ID_PREFIX = "KPAK";
    private static final Pattern ID = Pattern.compile("[\\w-]{3,128}");
    private static final int TAG_BITS = 128;
    private static final int NONCE_BYTES = 12;
    private static final HexFormat HEX = HexFormat.of().withUpperCase();

    private final Catalog catalog;
    private final InstantSource clock;
    private final @Nullable String masterSecret;
    private final boolean acceptsUnprotected;
    private final BooleanSupplier hasArchive;
    private final SecureRandom random = new SecureRandom();

    /** For a server without an archive. */
    public AccessKeyService(Catalog catalog, InstantSource clock, @Nullable String masterSecret) {
        this(catalog, clock, masterSecret, () -> false);
    }

    /** @param masterSecret the value of the setting */
    public AccessKeyService(
            Catalog catalog, InstantSource clock, @Nullable String masterSecret, BooleanSupplier hasArchive) {
        this.catalog = catalog;
        this.clock = clock;
        this.acceptsUnprotected = NO_MASTER_SECRET.equals(masterSecret);
        this.masterSecret = acceptsUnprotected ? null : masterSecret;
        this.hasArchive = hasArchive;
    }

    /** A key with its user and its stream. */
    public record AccessKey(UserEntry user, StreamEntry stream, AccessKeyEntry entry) {}

    /** Sorted by name. Expired keys are listed until they are deleted. */
    public List<AccessKey> list(int userId) {
        CatalogState state = catalog.state();
        UserEntry user = state.users().get(userId);
        return user == null ? List.of() : keysOf(state, user);
    }

    public @Nullable StreamEntry findStream(int id) {
        return catalog.state().streams().get(id);
    }

    /** A stream's own id stays valid beside its {@code account_id}. */
    public @Nullable StreamEntry findAccount(String accountId) {
        Collection<StreamEntry> streams = catalog.state().streams().values();
        return Stream.concat(
                        streams.stream().filter(one -> one.accountId().equals(accountId)),
                        streams.stream()
                                .filter(one ->
                                        StreamEntry.defaultAccountId(one.id()).equals(accountId)))
                .findFirst()
                .orElse(null);
    }

    /** A key ends with its stream. A restore of one topic leaves such keys in the catalog. */
    private static List<AccessKey> keysOf(CatalogState state, UserEntry user) {
        var keys = new ArrayList<AccessKey>();
        for (AccessKeyEntry entry : user.accessKeys().values()) {
            StreamEntry stream = state.streams().get(entry.streamId());
            if (stream != null) {
                keys.add(new AccessKey(user, stream, entry));
            }
        }
        return keys;
    }

    /** The key expires with the actor's personal access token, if there is one. */
    public AccessKey create(int userId, Identifier stream, String name, Actor actor) {
        requireName(name);
        requireProtection();
        String salt = newSalt();
        String id = ID_PREFIX + HEX.toHexDigits(userId) + HEX.toHexDigits(random.nextLong());
        catalog.change(state -> {
            UserEntry user = actor.requireOwner(state, userId);
            int streamId = CatalogLookup.stream(state, stream, CatalogLookup.Missing.SPECIFIC)
                    .id();
            requireRoom(user, keysOf(state, user), name);
            long expiryAt = actor.latestExpiry(state);
            return new CatalogChange.AccessKeyCreated(
                    userId,
                    new AccessKeyEntry(name, id, streamId, salt, masterSecretCheck(salt), Micros.now(clock), expiryAt));
        });
        AccessKey created = find(catalog.state(), id);
        if (created == null) {
            throw new KeptlogException(
                    ErrorCode.RESOURCE_NOT_FOUND, "The new key, its user or its stream has just been deleted.");
        }
        return created;
    }

    /** The entry of a new key with this id and secret. Changes nothing, and does not check whether another key has the id. */
    public AccessKeyEntry chosen(
            CatalogState state, UserEntry user, int streamId, String name, String id, String secret, Actor actor) {
        requireName(name);
        requireProtection();
        requireRoom(user, keysOf(state, user), name);
        if (!ID.matcher(id).matches()) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST, "The id of a key must have 3 to 128 letters, digits, '-' and '_'.", "id");
        }
        String salt = newSalt();
        byte[] encrypted = crypt(
                Cipher.ENCRYPT_MODE,
                computedSecret(salt, id, masterSecret != null),
                salt,
                secret.getBytes(StandardCharsets.UTF_8));
        return new AccessKeyEntry(
                name,
                id,
                streamId,
                salt,
                masterSecretCheck(salt),
                Micros.now(clock),
                actor.latestExpiry(state),
                HEX.formatHex(encrypted));
    }

    /** The key with the expiry that the actor would give a new one, if that is later. Changes nothing. */
    public static AccessKeyEntry renewed(CatalogState state, AccessKeyEntry key, Actor actor) {
        return new AccessKeyEntry(
                key.name(),
                key.id(),
                key.streamId(),
                key.secretSalt(),
                key.masterSecretCheck(),
                key.createdAtMicros(),
                actor.extended(key.expiryAtMicros(), state),
                key.chosenSecret());
    }

    private void requireProtection() {
        if (masterSecret == null && !acceptsUnprotected && hasArchive.getAsBoolean()) {
            throw new KeptlogException(ErrorCode.BAD_REQUEST, EXPOSED_BY_ARCHIVE);
        }
    }

    private static void requireName(String name) {
        UserService.requireName(name, 1, NAME_MAX_BYTES, ErrorCode.BAD_REQUEST, "name");
        if (name.equals(".") || name.equals("..")) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST, "The name must not be '.' or '..', which no path can contain.", "name");
        }
    }

    private String newSalt() {
        byte[] salt = new byte[SALT_BYTES];
        random.nextBytes(salt);
        return HEX.formatHex(salt);
    }

    private static void requireRoom(UserEntry user, List<AccessKey> keys, String name) {
        if (keys.stream().anyMatch(key -> key.entry().name().equals(name))) {
            throw new KeptlogException(
                    ErrorCode.ACCESS_KEY_NAME_ALREADY_EXISTS,
                    "User '" + user.username() + "' already has an access key named '" + name + "'.",
                    "name");
        }
        if (keys.size() >= KEYS_PER_USER_MAX) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "A user can have at most " + KEYS_PER_USER_MAX + " access keys; delete one first.");
        }
    }

    public void delete(int userId, String name, Actor actor) {
        catalog.change(state -> {
            UserEntry user = actor.requireOwner(state, userId);
            if (keysOf(state, user).stream().noneMatch(key -> key.entry().name().equals(name))) {
                throw new KeptlogException(
                        ErrorCode.RESOURCE_NOT_FOUND,
                        "User '" + user.username() + "' has no access key named '" + name + "'.",
                        "name");
            }
            return new CatalogChange.AccessKeyDeleted(userId, name);
        });
    }

    /** Null if the key does not exist or has expired. The user may be inactive. */
    public @Nullable AccessKey find(String id) {
        if (!ID.matcher(id).matches()) {
            return null;
        }
        AccessKey key = find(catalog.state(), id);
        return key == null || key.entry().isExpired(Micros.now(clock)) ? null : key;
    }

    private static @Nullable AccessKey find(CatalogState state, String id) {
        UserEntry user = state.credentials().userOfKey(id);
        if (user != null) {
            for (AccessKey key : keysOf(state, user)) {
                if (key.entry().id().equals(id)) {
                    return key;
                }
            }
        }
        return null;
    }

    /** Null if the key was made with a master secret that this server does not have. */
    public @Nullable String secret(AccessKeyEntry key) {
        String check = key.masterSecretCheck();
        if (check != null && !check.equals(masterSecretCheck(key.secretSalt()))) {
            return null;
        }
        String computed = computedSecret(key.secretSalt(), key.id(), check != null);
        String chosen = key.chosenSecret();
        return chosen == null
                ? computed
                : new String(
                        crypt(Cipher.DECRYPT_MODE, computed, key.secretSalt(), HEX.parseHex(chosen)),
                        StandardCharsets.UTF_8);
    }

    /** Whether the key is older than this server's master secret, which therefore does not protect it. */
    public boolean lacksMasterSecret(AccessKeyEntry key) {
        return masterSecret != null && key.masterSecretCheck() == null;
    }

    private String computedSecret(String salt, String id, boolean withMasterSecret) {
        return hmac(salt, withMasterSecret ? id + "\0" + masterSecret : id);
    }

    /** Each salt is random and encrypts one text, so no pair of key and nonce is used twice. */
    private static byte[] crypt(int mode, String keyHex, String salt, byte[] input) {
        try {
            Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
            cipher.init(
                    mode,
                    new SecretKeySpec(HEX.parseHex(keyHex), "AES"),
                    new GCMParameterSpec(TAG_BITS, HEX.parseHex(salt), 0, NONCE_BYTES));
            return cipher.doFinal(input);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("the secret of an access key cannot be encrypted or decrypted", e);
        }
    }

    private @Nullable String masterSecretCheck(String salt) {
        return masterSecret == null
                ? null
                : hmac(salt, "check\0" + masterSecret).substring(0, CHECK_CHARS);
    }

    private static String hmac(String salt, String text) {
        return new HmacUtils(HmacAlgorithms.HMAC_SHA_256, HEX.parseHex(salt)).hmacHex(text);
    }

    /** Reports the keys that an archive reveals, unless the operator has accepted that. */
    public List<Finding> findings() {
        long keys = acceptsUnprotected ? 0 : catalog.state().keysWithoutMasterSecret();
        if (keys == 0 || !hasArchive.getAsBoolean()) {
            return List.of();
        }
        return List.of(Finding.warning(
                Finding.Reason.ACCESS_KEYS_UNPROTECTED,
                "Anybody who can read the archive can use the access keys that no master secret protects (" + keys
                        + "). "
                        + (masterSecret == null
                                ? "Set " + MASTER_SECRET_SETTING
                                        + " and replace them, or set it to none to accept that."
                                : "They are older than " + MASTER_SECRET_SETTING + ", so replace them.")));
    }

    /** Tells the operator about keys that do not fit this server's master secret. */
    public void logMismatches() {
        CatalogState state = catalog.state();
        List<AccessKeyEntry> all = state.users().values().stream()
                .flatMap(user -> keysOf(state, user).stream())
                .map(AccessKey::entry)
                .toList();
        long unusable = all.stream().filter(key -> secret(key) == null).count();
        if (unusable > 0) {
            LOG.warn(
                    "Access keys will fail, because {} is {} they were made with: keys={}",
                    MASTER_SECRET_SETTING,
                    masterSecret == null ? "not set. Set it to the master secret that" : "not the master secret that",
                    unusable);
        }
        long unprotected = all.stream().filter(this::lacksMasterSecret).count();
        if (unprotected > 0) {
            LOG.warn(
                    "Some access keys are older than {}, so their secrets can be computed from the catalog or the archive. Replace them: keys={}",
                    MASTER_SECRET_SETTING,
                    unprotected);
        }
    }
}
