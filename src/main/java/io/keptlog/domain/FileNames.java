// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;

/** Explains why Java refuses a path. Its own message does not say that the locale decides which characters a path can have. */
public final class FileNames {
    private FileNames() {}

    /** The rest of a sentence whose subject is the path. */
    public static String whyInvalid(String path, String reason) {
        Charset charset = Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8"), StandardCharsets.UTF_8);
        return charset.newEncoder().canEncode(path)
                ? "is not a valid path: " + reason + "."
                : "has characters that file names cannot have in this locale, whose character set is " + charset
                        + ". Set LC_ALL=C.UTF-8, or choose a path in ASCII.";
    }
}
