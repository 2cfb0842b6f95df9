// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.regex.Pattern;

/** The secrets that the server makes. Each kind begins with a prefix of its own, so that it can be found in any text. */
public final class Secrets {
    public static final String INBOX_PREFIX = "kpin_";
    public static final String READ_LINK_PREFIX = "kprl_";

    /** Also finds personal access tokens, and secrets that were percent-encoded or cut short. */
    private static final Pattern SECRET = Pattern.compile("(?i)(kp(?:in|rl|t))(?:_|%5F)[\\w%-]{20,}+");

    private Secrets() {}

    /** The text with only the prefix of each secret in it. */
    public static String hidden(CharSequence text) {
        return SECRET.matcher(text).replaceAll("$1_***");
    }
}
