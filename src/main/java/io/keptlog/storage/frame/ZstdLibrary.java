// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.frame;

import com.github.luben.zstd.util.Native;
import java.io.File;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Loads zstd's native library, which has to be unpacked first. If the temporary directory is read-only or mounted {@code noexec}, and the user has
 * named no other, the home directory serves; the file is deleted as soon as it is loaded.
 */
public final class ZstdLibrary {
    private static final @Nullable String FAILURE = load();

    private ZstdLibrary() {}

    private static @Nullable String load() {
        try {
            Native.load();
            return null;
        } catch (LinkageError first) {
            return System.getProperty("ZstdTempFolder") == null ? loadFromHome() : reason(first);
        }
    }

    private static @Nullable String loadFromHome() {
        try {
            Native.load(new File(System.getProperty("user.home")));
            return null;
        } catch (LinkageError e) {
            return reason(e);
        }
    }

    /** The first line, without the library's path. */
    private static String reason(LinkageError e) {
        return String.valueOf(e.getMessage()).replaceFirst("(?s)\n.*", "").replaceAll("/\\S+: ", "");
    }

    /** Call it before any class of zstd is used: one whose initialisation has failed stays unusable. */
    public static void require() throws IOException {
        if (FAILURE != null) {
            throw new IOException(
                    "The zstd library cannot be loaded (" + FAILURE + "). Start Java with -DZstdTempFolder=DIR, for"
                            + " example through JAVA_OPTS, naming a writable directory that is not mounted noexec.");
        }
    }
}
