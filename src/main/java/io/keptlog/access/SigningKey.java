// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Arrays;
import javax.crypto.SecretKey;
import javax.crypto.spec.SecretKeySpec;

/**
 * The key that signs access tokens: 256 random bits in {@code secret/jwt.key}. That file is
 * stored in plain text, and only its owner can read it. The key is created at the first start, and is on stable storage
 * before it is used, so that tokens survive restarts. Replacing the key ends all sessions and read links.
 */
public record SigningKey(SecretKey key) {
    private static final String FILE = "jwt.key";
    private static final int KEY_BYTES = Limits.SIGNING_KEY_BYTES;

    /**
     * Reads the key, or creates it.
     *
     * @throws UncheckedIOException when the directory is not accessible
     * @throws KeptlogException INVALID_CONFIGURATION when the file is not a key
     */
    public static SigningKey load(Path dataDirectory) {
        var file = new SecretFile(dataDirectory, FILE);
        try {
            if (!file.exists()) {
                return replace(dataDirectory);
            }
            byte[] bytes = file.read();
            // Refuse a key of zeros. A damaged file system often leaves zeros, and anybody could sign a token with that
            // key.
            if (bytes.length != KEY_BYTES || Arrays.equals(bytes, new byte[KEY_BYTES])) {
                throw new KeptlogException(
                        ErrorCode.INVALID_CONFIGURATION,
                        "The signing key secret/jwt.key has "
                                + (bytes.length == KEY_BYTES
                                        ? "only zeros"
                                        : bytes.length + " bytes and must have " + KEY_BYTES)
                                + ". Delete the file to create a new key; this ends all sessions.");
            }
            return of(bytes);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public static SigningKey of(byte[] bytes) {
        return new SigningKey(new SecretKeySpec(bytes, "HmacSHA256"));
    }

    /** Generates and stores a new key. After a crash, the file has either the old key or the new one. */
    static SigningKey replace(Path dataDirectory) {
        byte[] bytes = new byte[KEY_BYTES];
        new SecureRandom().nextBytes(bytes);
        try {
            new SecretFile(dataDirectory, FILE).write(bytes);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return of(bytes);
    }

    @Override
    public String toString() {
        return "SigningKey";
    }
}
