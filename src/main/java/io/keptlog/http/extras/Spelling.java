// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.extras;

import java.util.Locale;
import java.util.regex.Pattern;

/** Tells whether a name is plainly another one, written differently. */
final class Spelling {
    static final int UNRELATED = Integer.MAX_VALUE;

    private static final Pattern HEADER_PREFIX = Pattern.compile("^(x[-_])?(keptlog|iggy)[-_]");
    private static final int ONE_TYPO_MIN_CHARS = 5;
    private static final int TWO_TYPOS_MIN_CHARS = 10;

    private Spelling() {}

    /** The name in lower case, without separators and without the prefix of a header. */
    static String plain(String name) {
        String lower = HEADER_PREFIX.matcher(name.toLowerCase(Locale.ROOT)).replaceFirst("");
        var plain = new StringBuilder(lower.length());
        for (int i = 0; i < lower.length(); i++) {
            char c = lower.charAt(i);
            if (c > ' ' && c != '_' && c != '-' && c != '.') {
                plain.append(c);
            }
        }
        return plain.toString();
    }

    /**
     * The number of typos between two {@link #plain} names, or {@link #UNRELATED}. A short name allows only a plural or two swapped letters,
     * because one other letter makes it another word.
     */
    static int typos(String written, String known) {
        if (written.equals(known)) {
            return 0;
        }
        if (Math.abs(written.length() - known.length()) > 2
                || written.isEmpty()
                || known.isEmpty()
                || written.charAt(0) != known.charAt(0)
                || written.equals("content")) { // is no typo of context
            return UNRELATED;
        }
        if (known.length() < ONE_TYPO_MIN_CHARS) {
            boolean sameLetters = written.chars().sum() == known.chars().sum();
            return written.equals(known + "s") || (sameLetters && within(written, 0, known, 0, 1)) ? 1 : UNRELATED;
        }
        if (within(written, 0, known, 0, 1)) {
            return 1;
        }
        return known.length() >= TWO_TYPOS_MIN_CHARS && within(written, 0, known, 0, 2) ? 2 : UNRELATED;
    }

    /** Whether so many added, dropped, changed or swapped letters turn the rest of one name into the rest of the other. */
    private static boolean within(String a, int fromA, String b, int fromB, int typos) {
        int i = fromA;
        int j = fromB;
        while (i < a.length() && j < b.length() && a.charAt(i) == b.charAt(j)) {
            i++;
            j++;
        }
        if (i == a.length() || j == b.length()) {
            return a.length() - i + b.length() - j <= typos;
        }
        boolean swapped = i + 1 < a.length()
                && j + 1 < b.length()
                && a.charAt(i) == b.charAt(j + 1)
                && a.charAt(i + 1) == b.charAt(j);
        return typos > 0
                && (within(a, i + 1, b, j + 1, typos - 1)
                        || within(a, i + 1, b, j, typos - 1)
                        || within(a, i, b, j + 1, typos - 1)
                        || (swapped && within(a, i + 2, b, j + 2, typos - 1)));
    }
}
