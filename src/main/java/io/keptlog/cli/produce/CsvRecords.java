// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Output;
import io.keptlog.domain.CsvScanner;
import io.keptlog.domain.Limits;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;

/** Splits CSV of any length into its records that are not empty, each without its line end. Holds one record at a time. For one thread. */
final class CsvRecords {
    private final InputStream in;
    private final String source;
    private final CsvScanner csv = new CsvScanner();
    private final byte[] buffer = new byte[1 << 16];
    private int position;
    private int buffered;
    private long line;

    CsvRecords(InputStream in, String source) {
        this.in = in;
        this.source = source;
    }

    /** Returns no bytes after the last record. */
    byte[] next() throws IOException {
        byte[] record = new byte[0];
        while (record.length == 0 && hasMore()) {
            line = csv.line();
            record = read();
            if (csv.problem() != null) {
                throw new Impossible("--split csv needs CSV, but " + source + " is not. " + csv.problem());
            }
        }
        return record;
    }

    /** The line in which the last record began, counted from 1. */
    long line() {
        return line;
    }

    private byte[] read() throws IOException {
        var record = new ByteArrayOutputStream();
        while (hasMore()) {
            int end = csv.findEnd(buffer, position, buffered);
            record.write(buffer, position, end - position);
            if (record.size() > Limits.PAYLOAD_MAX_BYTES) {
                throw new Impossible("The record in line " + line + " of " + source + " is larger than "
                        + Output.size(Limits.PAYLOAD_MAX_BYTES) + ". It may lack a closing quote.");
            }
            position = Math.min(end + 1, buffered);
            if (end < buffered) {
                return record.toByteArray();
            }
        }
        csv.finish();
        return record.toByteArray();
    }

    private boolean hasMore() throws IOException {
        while (position == buffered) {
            position = 0;
            buffered = in.read(buffer, 0, buffer.length);
        }
        return buffered >= 0;
    }
}
