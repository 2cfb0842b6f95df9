// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Output;
import io.keptlog.domain.Limits;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.exc.JacksonIOException;

/** Splits a JSON array of any length into its elements, each with the bytes that it had. Holds one element at a time. For one thread. */
final class ArrayElements {
    private final Recording in;
    private final String source;
    private @Nullable JsonParser json;

    /** @param in UTF-8 */
    ArrayElements(InputStream in, String source) {
        this.in = new Recording(in);
        this.source = source;
    }

    /** Returns no bytes after the last element. */
    byte[] next() throws IOException {
        try {
            if (json == null) {
                json = Output.JSON.createParser(in);
                if (json.nextToken() != JsonToken.START_ARRAY) {
                    throw new Impossible(
                            "--split array needs a JSON array, but " + source
                                    + " does not begin with one. Use --split lines for JSON lines, or --split none for one message.");
                }
            }
            if (json.nextToken() == JsonToken.END_ARRAY) {
                if (json.nextToken() != null) {
                    throw new Impossible("There is more JSON after the array in " + source + ".");
                }
                return new byte[0];
            }
            long begin = json.currentTokenLocation().getByteOffset();
            json.skipChildren().finishToken();
            return in.take(begin, json.currentLocation().getByteOffset());
        } catch (JacksonIOException e) {
            throw e.getCause();
        } catch (JacksonException e) {
            throw new Impossible("--split array needs a JSON array, but " + source + " is not valid JSON"
                    + (e.getLocation() == null
                            ? ""
                            : " in line " + e.getLocation().getLineNr()) + ": " + JsonKeys.problem(e));
        }
    }

    /** Remembers what the parser has read, until it is taken. */
    private static final class Recording extends InputStream {
        private final InputStream in;
        private byte[] held = new byte[1 << 16];
        private int filled;
        private int taken;
        /** The position of the first held byte in the input. */
        private long base;

        Recording(InputStream in) {
            this.in = in;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
        }

        @Override
        public int read(byte[] into, int offset, int length) throws IOException {
            int got = in.read(into, offset, length);
            if (got > 0) {
                makeRoom(got);
                System.arraycopy(into, offset, held, filled, got);
                filled += got;
            }
            return got;
        }

        private void makeRoom(int bytes) throws IOException {
            if (filled + bytes <= held.length) {
                return;
            }
            int kept = filled - taken;
            if (kept > Limits.PAYLOAD_MAX_BYTES) {
                throw new IOException(
                        "an element is longer than " + Limits.PAYLOAD_MAX_BYTES + " bytes, which no server accepts");
            }
            int length = Math.min(Math.max(held.length, 2 * kept), Limits.PAYLOAD_MAX_BYTES);
            held = Arrays.copyOfRange(held, taken, taken + Math.max(length, kept + bytes));
            base += taken;
            filled = kept;
            taken = 0;
        }

        byte[] take(long from, long to) {
            taken = (int) (to - base);
            return Arrays.copyOfRange(held, (int) (from - base), taken);
        }
    }
}
