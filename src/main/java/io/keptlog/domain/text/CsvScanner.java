// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.text;

import org.jspecify.annotations.Nullable;

/**
 * Finds the ends of CSV records (RFC 4180) without changing or keeping a byte. An LF or a CR ends a record unless it is in a quoted cell, so CRLF
 * leaves an empty record. A quote opens a cell only at its start. It must see each byte of UTF-8 or a similar encoding once, in order. Not
 * thread-safe.
 */
public final class CsvScanner {
    static final String DELIMITERS = ",;\t|";

    private enum State {
        CELL_START,
        UNQUOTED,
        QUOTED,
        /** The quote ends its cell, unless another one follows. */
        AFTER_QUOTE,
        AFTER_CELL
    }

    /** By the unsigned value of a byte: whether it ends a cell that is not quoted. */
    private final boolean[] endsCell = new boolean[1 << Byte.SIZE];

    private int delimiters;
    private int strayQuotes;
    private State state = State.CELL_START;
    private boolean afterCr;
    private long line;
    private long lineOfQuote;
    private long firstLineBreak;
    private @Nullable String problem;

    /** Takes any of the usual delimiters, which is enough to {@link #watch} text that may not be CSV at all. */
    public CsvScanner() {
        this(DELIMITERS, 1);
    }

    CsvScanner(String delimiters, long firstLine) {
        (delimiters + "\r\n").chars().forEach(one -> endsCell[one] = true);
        line = firstLine;
    }

    /** The position of the LF or CR that ends the current record, or {@code to} if the record goes on. */
    int findEnd(byte[] bytes, int from, int to) {
        for (int i = from; i < to; i++) {
            byte next = bytes[i];
            // Most bytes are letters in the middle of a cell.
            if (next != '"'
                    && !endsCell[Byte.toUnsignedInt(next)]
                    && (state == State.UNQUOTED || state == State.QUOTED)) {
                continue;
            }
            boolean endsCrLf = afterCr && next == '\n';
            state = after(next);
            afterCr = next == '\r' && state != State.QUOTED;
            if (afterCr || next == '\n') {
                line += endsCrLf ? 0 : 1;
                if (state != State.QUOTED) {
                    return i;
                }
            } else if (state == State.CELL_START && endsCell[Byte.toUnsignedInt(next)]) {
                delimiters++;
            } else if (next == '"' && state == State.UNQUOTED) {
                strayQuotes++;
            }
        }
        return to;
    }

    /** For a reader that splits at every line feed, and only asks for {@link #firstLineBreak}. */
    public void watch(byte[] bytes, int from, int to) {
        int position = from;
        while (position < to && firstLineBreak == 0) {
            position = findEnd(bytes, position, to) + 1;
        }
    }

    private State after(byte next) {
        boolean delimiter = endsCell[Byte.toUnsignedInt(next)];
        return switch (state) {
            case CELL_START -> {
                if (next == '"') {
                    lineOfQuote = line;
                    yield State.QUOTED;
                }
                yield delimiter || next == ' ' || next == '\t' || isOfByteOrderMark(next)
                        ? State.CELL_START
                        : State.UNQUOTED;
            }
            case UNQUOTED -> delimiter ? State.CELL_START : State.UNQUOTED;
            case QUOTED -> next == '"' ? State.AFTER_QUOTE : State.QUOTED;
            case AFTER_QUOTE, AFTER_CELL -> {
                if (next == '"' && state == State.AFTER_QUOTE) {
                    yield State.QUOTED;
                }
                if (delimiter) {
                    endQuotedCell();
                    yield State.CELL_START;
                }
                if (next == ' ' || next == '\t') {
                    yield State.AFTER_CELL;
                }
                refuse("has more text after its closing quote. In a quoted cell, write a quote as \"\".");
                yield State.UNQUOTED;
            }
        };
    }

    private static boolean isOfByteOrderMark(byte one) {
        return one == (byte) 0xEF || one == (byte) 0xBB || one == (byte) 0xBF;
    }

    private void endQuotedCell() {
        if (line > lineOfQuote && firstLineBreak == 0) {
            firstLineBreak = lineOfQuote;
        }
    }

    private void refuse(String why) {
        if (problem == null) {
            problem = "The quoted cell that begins in line " + lineOfQuote + " " + why;
        }
    }

    /** Call this at the end of the input. */
    public void finish() {
        if (state == State.QUOTED) {
            refuse("is never closed.");
        } else if (state == State.AFTER_QUOTE || state == State.AFTER_CELL) {
            endQuotedCell();
        }
        state = State.CELL_START;
    }

    boolean isInQuotes() {
        return state == State.QUOTED;
    }

    /** How many delimiters have ended a cell since {@link #forgetRecord}. */
    int delimiters() {
        return delimiters;
    }

    /** Whether the cells without quotes since then contain a quote that has no partner. */
    boolean hasUnpairedQuote() {
        return strayQuotes % 2 != 0;
    }

    void forgetRecord() {
        delimiters = 0;
        strayQuotes = 0;
        problem = null;
    }

    /** The number of the line that comes next, counted from 1. */
    long line() {
        return line;
    }

    /** The line in which the first complete cell with a line break begins; 0 if there was none. */
    public long firstLineBreak() {
        return firstLineBreak;
    }

    /** Whether the watched text has had no broken quotes, and on average a delimiter in each line. Most logs fail one of these tests. */
    public boolean looksLikeTable() {
        return problem == null && delimiters >= lineOfQuote;
    }

    /** A sentence about the first cell that is not CSV, so that the end of its record is uncertain; null if there was none. */
    @Nullable
    String problem() {
        return problem;
    }
}
