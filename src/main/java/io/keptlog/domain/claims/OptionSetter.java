// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import org.jspecify.annotations.Nullable;

/**
 * The values of {@link GroupOptions#setBy}, which say who has set an option of a group and may therefore drop it. The
 * catalog stores these texts, so they must not change.
 */
public final class OptionSetter {
    /** The option has the server's default. This value is never stored. */
    public static final String NOBODY = "nobody";
    /** Somebody has set the option directly, or a release before 0.10.0 has stored it. Nothing drops it. */
    public static final String USER = "user";
    /** The code of a worker names the option. */
    public static final String CODE = "code";
    /** No code names the option, so it has the default of the task libraries, or else the server's. */
    public static final String DEFAULT = "default";

    private static final String FILE = "file:";

    private OptionSetter() {}

    /** Returns the value for the definitions file that has this identity. */
    public static String file(String identity) {
        return FILE + identity;
    }

    /** Returns what replies show as {@code declared_by}: "code", "file", or null for any other setter. */
    public static @Nullable String declarer(String setter) {
        if (isFile(setter)) {
            return "file";
        }
        return setter.equals(CODE) ? CODE : null;
    }

    public static boolean isFile(String setter) {
        return setter.startsWith(FILE);
    }
}
