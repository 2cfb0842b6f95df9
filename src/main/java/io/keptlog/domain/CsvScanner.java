// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import org.jspecify.annotations.Nullable;

/**
 * Finds the ends of CSV records (RFC 4180) without changing or keeping a byte. An LF or a CR ends a record unless it is in a quoted cell, so CRLF
 * leaves an empty record. A quote
 * opens a cell only at its start, after a comma, semicolon, tab or bar, so the delimiter need not be known. It must see each byte of UTF-8 or
 * a similar encoding once, in order. Not thread-safe.
 */
public final class CsvScanner {
    private enum State {
        CELL_START,
        UNQUOTED,
        QUOTED,
        /** The quote ends its cell, unless another one follows. */
        AFTER_QUOTE,
        AFTER_CELL
    }

    private State state = State.CELL_START;
    private boolean afterCr;
    private long line = 1;
    private long lineOfQuote;
    private long firstLineBreak;
    private @Nullable String problem;

    /** The position of the LF or CR that ends the current record, or {@code to} if the record goes on. */
    public int findEnd(byte[] bytes, int from, int to) {
        for (int i = from; i < to; i++) {
            byte next = bytes[i];
            // Most bytes are letters in the middle of a cell.
            if (next > ';' && next != '|' && (state == State.UNQUOTED || state == State.QUOTED)) {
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
        boolean delimiter = next == ',' || next == ';' || next == '\t' || next == '|' || next == '\r' || next == '\n';
        return switch (state) {
            case CELL_START -> {
                if (next == '"') {
                    lineOfQuote = line;
                    yield State.QUOTED;
                }
                yield delimiter || next == ' ' || isOfByteOrderMark(next) ? State.CELL_START : State.UNQUOTED;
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
                if (next == ' ') {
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

    /** The number of the line that comes next, counted from 1. */
    public long line() {
        return line;
    }

    /** The line in which the first complete cell with a line break begins; 0 if there was none. */
    public long firstLineBreak() {
        return firstLineBreak;
    }

    /** A sentence about the first cell that is not CSV, so that the end of its record is uncertain; null if there was none. */
    public @Nullable String problem() {
        return problem;
    }
}
