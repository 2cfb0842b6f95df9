// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;

/** The topic option {@code stored_compression}: how new frames are compressed. Frames store the ordinal, so the order must not change. */
public enum StoredCompression {
    NONE,
    LZ4,
    ZSTD;

    public String wireName() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Ignores case, and blanks around the name. */
    public static Optional<StoredCompression> parse(String text) {
        String name = text.strip().toLowerCase(Locale.ROOT);
        return Arrays.stream(values()).filter(c -> c.wireName().equals(name)).findFirst();
    }
}
