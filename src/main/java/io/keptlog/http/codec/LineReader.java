// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.SavedText;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.text.TextLines;
import io.keptlog.domain.text.TextStart;
import io.keptlog.http.codec.MessageIds.RandomIds;
import io.keptlog.http.codec.ProduceCodec.BatchSink;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.function.LongSupplier;

/**
 * Splits an ndjson body into lines and passes them on in batches. A batch is complete when one more line, or the part of it that has
 * arrived, would exceed its limits. After an error, the lines of the current batch are discarded. For one body; not thread-safe.
 */
final class LineReader {
    private static final byte LF = '\n';

    private final int lineMaxBytes;
    private final boolean raw;
    private final BatchBuilder batch;
    private final BatchSink sink;
    private final RandomIds randomIds;
    private final LongSupplier nowMicros;
    private final MessageIds id = new MessageIds();
    private final byte[] head = new byte[Utf8Text.HEAD_BYTES];
    private long storedLines;
    private boolean lineOpen;
    private int lineLength;
    private long originMicros;
    private long firstCr = Long.MAX_VALUE;

    LineReader(
            int lineMaxBytes,
            boolean raw,
            BatchBuilder batch,
            BatchSink sink,
            RandomIds randomIds,
            LongSupplier nowMicros) {
        this.lineMaxBytes = lineMaxBytes;
        this.raw = raw;
        this.batch = batch;
        this.sink = sink;
        this.randomIds = randomIds;
        this.nowMicros = nowMicros;
    }

    /** Lines in the batches that the sink has stored. */
    long storedLines() {
        return storedLines;
    }

    /**
     * Reads the whole stream.
     *
     * @param buffer of any size
     */
    void read(InputStream in, long contentLength, byte[] buffer) {
        long received = 0;
        int count = read(in, buffer);
        while (count >= 0) {
            if (received < head.length) {
                lookAtHead(buffer, count, (int) received);
            }
            received += count;
            originMicros = nowMicros.getAsLong();
            take(buffer, count);
            count = read(in, buffer);
        }
        if (received < head.length) {
            requireLines(Arrays.copyOf(head, (int) received));
        }
        if (received < contentLength) {
            throw RequestBody.endedEarly(received, contentLength);
        }
        if (lineOpen) {
            if (!raw && isInFirstLine() && firstCr < lineLength - 1) {
                throw notLines("The lines of the body end in CR alone. End them with LF");
            }
            endLine();
        }
        if (batch.count() > 0) {
            store();
        }
        if (storedLines == 0) {
            throw new KeptlogException(
                    ErrorCode.INVALID_MESSAGES_COUNT, "The request body must contain at least one line.");
        }
    }

    private void lookAtHead(byte[] buffer, int count, int before) {
        int more = Math.min(count, head.length - before);
        System.arraycopy(buffer, 0, head, before, more);
        if (before + more == head.length) {
            requireLines(head);
        }
    }

    private void requireLines(byte[] start) {
        if (raw) {
            return;
        }
        Charset marked = SavedText.markedCharset(start, start.length);
        if (marked != null && !marked.equals(StandardCharsets.UTF_8)) {
            throw notLines("The body is in " + marked + ". Send UTF-8");
        }
        if (TextStart.isBinary(start, start.length)) {
            throw notLines("The body " + TextStart.NOT_TEXT + ". You can also name gzip or zstd in Content-Encoding");
        }
        if (TextLines.beginsWithIndentedJson(start)) {
            throw notLines("The body is JSON that spans lines. Put each value on one line, as 'jq -c .' does");
        }
    }

    private static KeptlogException notLines(String problemAndCure) {
        return new KeptlogException(
                ErrorCode.INVALID_FORMAT,
                problemAndCure + ", or add split=lines to the URL to split the bytes at each line feed as they are.");
    }

    private boolean isInFirstLine() {
        return storedLines == 0 && batch.count() == 0;
    }

    private static int read(InputStream in, byte[] buffer) {
        try {
            return in.read(buffer, 0, buffer.length);
        } catch (IOException e) {
            throw RequestBody.broken(e);
        }
    }

    private void take(byte[] buffer, int count) {
        int from = 0;
        while (from < count) {
            int stop = from;
            while (stop < count && buffer[stop] != LF) {
                stop++;
            }
            append(buffer, from, stop - from);
            if (stop < count) {
                endLine();
            }
            from = stop + 1;
        }
    }

    private void append(byte[] buffer, int from, int length) {
        if (!lineOpen) {
            batch.begin();
            lineOpen = true;
            lineLength = 0;
        }
        if (length > lineMaxBytes - lineLength) {
            throw refuse(ErrorCode.PAYLOAD_TOO_LARGE, lineMaxBytes);
        }
        if (length > Limits.PAYLOAD_MAX_BYTES - lineLength) {
            throw refuse(ErrorCode.TOO_BIG_MESSAGE_PAYLOAD, Limits.PAYLOAD_MAX_BYTES);
        }
        if (batch.count() > 0
                && (long) batch.bodyLength() + batch.openRecordLength() + length > Limits.NDJSON_BATCH_BYTES) {
            store();
        }
        for (int i = 0; isInFirstLine() && i < length && lineLength + i < firstCr; i++) {
            if (buffer[from + i] == '\r') {
                firstCr = (long) lineLength + i;
            }
        }
        batch.payload(buffer, from, length);
        lineLength += length;
    }

    private KeptlogException refuse(ErrorCode code, int maxBytes) {
        String line = "lines[" + (storedLines + batch.count()) + "]";
        return new KeptlogException(code, line + ": A line can have at most " + maxBytes + " bytes.", line);
    }

    private void endLine() {
        randomIds.next(id);
        batch.end(id.high(), id.low(), originMicros);
        lineOpen = false;
        if (batch.count() == Limits.NDJSON_BATCH_LINES) {
            store();
        }
    }

    private void store() {
        int lines = batch.count();
        sink.store(batch.build());
        storedLines += lines;
        batch.reset();
    }
}
