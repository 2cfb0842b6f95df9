// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import io.keptlog.cli.terminal.Misuse;
import io.keptlog.domain.text.CsvScanner;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.function.Consumer;

/**
 * Passes on an input that is read in blocks and split into lines, and watches for CSV with a line break in a quoted cell. It refuses such an
 * input as long as nothing of it has been sent. Later it stops only an input that looks like a table, and otherwise warns, because
 * an endless log may well have two lines that look like such a cell.
 */
final class CsvWatch extends FilterInputStream {
    private final CsvScanner csv = new CsvScanner();
    private final String source;
    private final Consumer<String> notes;
    private final boolean refuses;
    private boolean heldBack;
    private boolean passedOn;

    /** @param refuses false if the user has asked for lines */
    CsvWatch(InputStream in, String source, boolean refuses, Consumer<String> notes) {
        super(in);
        this.source = source;
        this.refuses = refuses;
        this.notes = notes;
    }

    /** Says that nothing which is read from here is sent, so that the input can be refused up to its end. */
    void holdBack() {
        heldBack = true;
    }

    @Override
    public int read(byte[] into, int offset, int length) throws IOException {
        int count = watch(into, offset, length);
        passedOn = !heldBack;
        return count;
    }

    private int watch(byte[] into, int offset, int length) throws IOException {
        int count = in.read(into, offset, length);
        if (csv.firstLineBreak() == 0) {
            if (count < 0) {
                csv.finish();
            } else {
                csv.watch(into, offset, offset + count);
            }
            if (csv.firstLineBreak() > 0) {
                report("quoted cell that begins in line " + csv.firstLineBreak() + " of " + source
                        + " has a line break");
            }
        }
        return count;
    }

    private void report(String found) throws Misuse {
        if (refuses && (!passedOn || csv.looksLikeTable())) {
            throw new Misuse((passedOn ? "Stopped: a " : "Nothing was sent: a ") + found
                    + ". Use --split csv to keep each record whole, or --raw to"
                    + " split the bytes at each line feed.");
        }
        notes.accept("Warning: A " + found + ", so its record becomes several messages. For CSV, use --split csv.");
    }
}
