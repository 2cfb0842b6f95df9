// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.text;

import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/** Reads CSV with one possible delimiter, and counts the records that speak for it or against it. */
final class CsvCandidate {
    /**
     * The header's delimiter comes first. Without one, as below a title, the delimiter that breaks the fewest quotes does,
     * among those that occur at all. The most frequent one wins a tie.
     */
    static final Comparator<CsvCandidate> BEST_FIRST = Comparator.comparing((CsvCandidate one) -> !one.fitsHeader())
            .thenComparing(one -> one.delimiters() == 0)
            .thenComparingLong(one -> one.withBrokenQuotes)
            .thenComparingLong(one -> -one.delimiters());

    private final String delimiter;
    private final CsvScanner scanner;
    private boolean isInHeader;
    private int delimitersOfHeader;
    private long delimitersOfRecords;
    private boolean recordHasBytes;

    private long records;
    private long asWideAsHeader;
    private long withBrokenQuotes;

    private @Nullable String lastProblem;

    CsvCandidate(char delimiter) {
        this.delimiter = String.valueOf(delimiter);
        scanner = new CsvScanner(this.delimiter, 1);
    }

    /** @param header the first line, without the characters that cannot be its delimiters */
    void useHeader(String header) {
        isInHeader = header.contains(delimiter);
    }

    /** @param text begins with a line */
    void read(byte[] text, int length, boolean isLast) {
        int from = 0;
        while (from < length) {
            int end = scanner.findEnd(text, from, length);
            recordHasBytes |= end > from;
            if (end < length) {
                endRecord();
            }
            from = end + 1;
        }
        if (isLast) {
            scanner.finish();
            endRecord();
        }
    }

    private void endRecord() {
        lastProblem = scanner.problem();
        if (recordHasBytes) {
            if (records++ == 0) {
                delimitersOfHeader = scanner.delimiters();
            }
            boolean fits = lastProblem == null && scanner.delimiters() == delimitersOfHeader;
            asWideAsHeader += fits ? 1 : 0;
            // A first line that differs from the second is a title.
            isInHeader &= fits || records > 2;
            withBrokenQuotes += lastProblem != null || scanner.hasUnpairedQuote() ? 1 : 0;
            delimitersOfRecords += scanner.delimiters();
        }
        recordHasBytes = false;
        scanner.forgetRecord();
    }

    /** Whether the first line has this delimiter, and the second record and three quarters of all have as many cells as the first. */
    boolean fitsHeader() {
        return isInHeader && asWideAsHeader > 1 && 4 * asWideAsHeader >= 3 * records;
    }

    /** This includes the last record of a sample, which may be incomplete. */
    private long delimiters() {
        return delimitersOfRecords + scanner.delimiters();
    }

    String delimiter() {
        return delimiter;
    }

    CsvScanner scanner() {
        return scanner;
    }

    /** The error in the last record, or null. */
    @Nullable
    String lastProblem() {
        return lastProblem;
    }
}
