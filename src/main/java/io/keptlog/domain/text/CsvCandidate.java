// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.text;

import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads CSV with one possible delimiter, and scores how much the result looks like a table. Each line of a record with several cells earns a point,
 * and another if the record is as wide as the one before. Any other record costs four, so that a title or a footer does not decide.
 */
final class CsvCandidate {
    /**
     * A quoted cell with a line break in a record as wide as its neighbours is no accident, so it outweighs titles and comments. Of two that fit equally well, one loses if it keeps cutting pairs of quotes apart. Otherwise the one that comes
     * first in the input has the other inside a cell.
     */
    static final Comparator<CsvCandidate> BEST_FIRST = Comparator.comparing(
                    (CsvCandidate one) -> !one.hasLineBreakInTable)
            .thenComparingLong(one -> -one.score)
            .thenComparing(one -> one.unpairedQuotes > CsvCandidate.UNPAIRED_BY_CHANCE_MAX)
            .thenComparingLong(one -> one.scanner.firstDelimiter());

    private static final int MISFIT_POINTS = 4;
    private static final int UNPAIRED_BY_CHANCE_MAX = 2;
    private static final int TABLE_MIN_RECORDS = 3;
    private static final int CERTAIN_LEAD = 200;

    private final String delimiter;
    private final CsvScanner scanner;
    private long score;
    private boolean hasMisfit;
    /** The records that have a quote without a partner. */
    private long unpairedQuotes;
    /** Of the last record that had any. */
    private int delimitersBefore;
    /** The lines of the current record that are not empty. */
    private int lines;

    /** The last records that are equally wide and have no stray quote, and their lines. */
    private long tableRecords;

    private long tableLines;
    private boolean hasLineBreakInTable;

    private @Nullable String lastProblem;

    CsvCandidate(char delimiter) {
        this.delimiter = String.valueOf(delimiter);
        scanner = new CsvScanner(this.delimiter, 1);
    }

    /** @param text begins with a line */
    void read(byte[] text, int length, boolean isLast) {
        int from = 0;
        while (from < length) {
            int end = scanner.findEnd(text, from, length);
            countLines(text, from, end);
            if (end < length) {
                endRecord(scanner.delimiters());
            }
            from = end + 1;
        }
        if (isLast) {
            scanner.finish();
            endRecord(scanner.delimiters());
        }
    }

    /** The last call. A record that the sample cuts off may still get all its cells. */
    void readSample(byte[] sample, boolean isLast) {
        read(sample, sample.length, isLast);
        endRecord(Math.max(scanner.delimiters(), delimitersBefore));
    }

    private void countLines(byte[] text, int from, int to) {
        boolean wasEnd = true;
        for (int i = from; i < to; i++) {
            boolean isEnd = text[i] == '\n' || text[i] == '\r';
            lines += wasEnd && !isEnd ? 1 : 0;
            wasEnd = isEnd;
        }
    }

    private void endRecord(int delimiters) {
        lastProblem = scanner.problem();
        if (lines > 0) {
            extendTable(delimiters);
        }
        if (lines > 0 && (delimiters == 0 || lastProblem != null)) {
            score = Math.max(0, score - MISFIT_POINTS);
            hasMisfit = true;
        } else if (lines > 0) {
            long points = delimitersBefore == 0 || delimiters == delimitersBefore ? 2L * lines : lines;
            // A delimiter that the header lacks must not win by the lines that a stray quote swallows.
            score += delimitersBefore == 0 && hasMisfit ? 1 : points;
            delimitersBefore = delimiters;
        }
        unpairedQuotes += scanner.hasUnpairedQuote() ? 1 : 0;
        lines = 0;
        scanner.forgetRecord();
    }

    private void extendTable(int delimiters) {
        boolean isRow = delimiters > 0 && lastProblem == null && !scanner.hasUnpairedQuote() && !scanner.isInQuotes();
        if (!isRow || delimiters != delimitersBefore) {
            tableRecords = 0;
            tableLines = 0;
        }
        if (isRow) {
            tableRecords++;
            tableLines += lines;
            hasLineBreakInTable |= tableRecords >= TABLE_MIN_RECORDS && tableLines > tableRecords;
        }
    }

    boolean isFarAheadOf(List<CsvCandidate> all) {
        return all.stream().allMatch(other -> other.equals(this) || score - other.score >= CERTAIN_LEAD);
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
