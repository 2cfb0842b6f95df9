// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.text;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.BufferPool;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the records of CSV that are not empty, each without its line end. An input has one delimiter. Not thread-safe.
 *
 * <p>While every possible delimiter makes each line a record, it does not matter which is right, so a slow pipe does not wait for a sample. The first
 * line that one of them would continue in a quoted cell forces the choice, by the lines before it and a few after it.
 */
public final class CsvRecords extends TextLines {
    private static final Pattern TSV = Pattern.compile("(?is)\\s*text/(tab-separated-values|tsv)\\s*(;.*)?");
    /** Excel's way to name the delimiter in the first line. */
    private static final Pattern DECLARATION = Pattern.compile("(?i)\uFEFF?\"?sep=([\\t\\p{Punct}&&[^\"]])\"?[\r\n]");

    /** Matches the parts of a header that contain no delimiter: quoted text, and the commas of {@code 1,50} and {@code Smith, John}. */
    private static final Pattern WITHIN_A_CELL = Pattern.compile("\"[^\"]*\"?|(?<=[0-9]),(?=[0-9])|, ");

    private static final int DECLARATION_MAX_BYTES = 11;
    private static final int SAMPLE_LINE_ENDS = 40;
    /** After so many lines, a delimiter that alone fits the header is chosen, so that each byte is read only once. */
    private static final int LINES_TO_SETTLE = 100;

    private final List<CsvCandidate> candidates = new ArrayList<>();
    private boolean hasHeader;
    private @Nullable CsvScanner chosen;
    private @Nullable String problem;

    /** @param contentType that of TSV decides the delimiter */
    public CsvRecords(
            InputStream in, @Nullable String contentType, int recordMaxBytes, BufferPool pool, LongConsumer memory) {
        super(in, false, recordMaxBytes, pool, memory);
        CsvScanner.DELIMITERS.chars().forEach(delimiter -> candidates.add(new CsvCandidate((char) delimiter)));
        if (contentType != null && TSV.matcher(contentType).matches()) {
            chosen = new CsvScanner("\t", 1);
        }
    }

    @Override
    boolean readLine() throws IOException {
        index = (chosen != null ? chosen : candidates.getFirst().scanner()).line() - 1;
        boolean hasEnd = readPiece();
        if (chosen == null) {
            chosen = choose(hasEnd);
            if (chosen != null && chosen.findEnd(piece, 0, length) == length) {
                hasEnd = extendPiece();
            }
        }
        if (chosen != null) {
            if (!hasEnd) {
                chosen.finish();
            }
            problem = chosen.problem();
        }
        if (problem != null) {
            throw new KeptlogException(ErrorCode.INVALID_FORMAT, place() + ": " + problem, place());
        }
        return hasEnd;
    }

    /** Returns a scanner that has not seen the current line yet, or null if the choice can wait. */
    private @Nullable CsvScanner choose(boolean hasEnd) throws IOException {
        if (index == 0 && length <= DECLARATION_MAX_BYTES) {
            Matcher declared = DECLARATION.matcher(new String(piece, 0, length, UTF_8));
            if (declared.matches()) {
                return new CsvScanner(declared.group(1), 1);
            }
        }
        boolean isEmpty = piece[0] == '\n' || piece[0] == '\r';
        if (!hasHeader && !isEmpty) {
            hasHeader = true;
            String header =
                    WITHIN_A_CELL.matcher(new String(piece, 0, length, UTF_8)).replaceAll("");
            candidates.forEach(candidate -> candidate.useHeader(header));
        }
        boolean isOpen = false;
        for (CsvCandidate candidate : candidates) {
            candidate.read(piece, length, !hasEnd);
            isOpen |= candidate.scanner().isInQuotes();
        }
        if (isOpen) {
            byte[] sample = lookAhead(SAMPLE_LINE_ENDS);
            candidates.forEach(candidate -> candidate.read(sample, sample.length, endsAfter(sample.length)));
        }
        CsvCandidate best = Collections.min(candidates, CsvCandidate.BEST_FIRST);
        problem = best.lastProblem();
        boolean isSettled = index >= LINES_TO_SETTLE
                && !isEmpty
                && best.fitsHeader()
                && candidates.stream().filter(CsvCandidate::fitsHeader).count() == 1;
        return isOpen || isSettled ? new CsvScanner(best.delimiter(), index + 1) : null;
    }

    @Override
    int findDelimiter(byte[] bytes, int from, int to) {
        if (chosen != null) {
            return chosen.findEnd(bytes, from, to);
        }
        int stop = from;
        while (stop < to && bytes[stop] != '\n' && bytes[stop] != '\r') {
            stop++;
        }
        return stop;
    }

    @Override
    String kind() {
        return "A record";
    }

    /** After INVALID_FORMAT, the sentence that says what is wrong in which line. */
    public @Nullable String problem() {
        return problem;
    }
}
