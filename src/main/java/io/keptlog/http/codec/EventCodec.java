// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.text.ArrayElements;
import io.keptlog.domain.text.CsvRecords;
import io.keptlog.domain.text.TextLines;
import io.keptlog.http.codec.EventForm.Split;
import io.keptlog.http.codec.MessageIds.RandomIds;
import io.keptlog.service.send.EventSink;
import java.io.ByteArrayInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.function.LongConsumer;

/** Reads the bodies of requests that send events. Thread-safe; blocks only while it reads the body. */
public final class EventCodec {
    /** Of an event's JSON. With the three levels of a reply around it, common parsers can still read it. */
    static final int DEPTH_MAX = 100;

    private final int bodyMaxBytes;
    private final int eventMaxBytes;
    private final BufferPool pool;
    private final RandomIds randomIds = new RandomIds();

    /** @param bodyMaxBytes maximum for a body; if it is split while it arrives, for one line or element */
    public EventCodec(int bodyMaxBytes, BufferPool pool) {
        this(bodyMaxBytes, bodyMaxBytes, pool);
    }

    private EventCodec(int bodyMaxBytes, int eventMaxBytes, BufferPool pool) {
        this.bodyMaxBytes = bodyMaxBytes;
        this.eventMaxBytes = eventMaxBytes;
        this.pool = pool;
    }

    /** Returns a codec that reads larger bodies, but no larger events. */
    public EventCodec forBodiesUpTo(int maxBytes) {
        return new EventCodec(maxBytes, eventMaxBytes, pool);
    }

    /**
     * Signs that a body was stored otherwise than its sender meant.
     *
     * @param withoutKey how many events have nothing where their key should be, if the form allows that
     * @param notJson how many lines are stored as text although the content type promises JSON
     * @param firstNotJson how many lines came before the first of them
     * @param firstSplitCell the line, counted from 1, of the first quoted CSV cell that was split at a line break; 0 if there was none
     */
    public record Doubts(long withoutKey, long notJson, long firstNotJson, long firstSplitCell) {
        public static final Doubts NONE = new Doubts(0, 0, 0, 0);
    }

    /**
     * Gives the events of a body to the sink. After an error, the sink may have got some of them.
     *
     * @param contentLength −1 when unknown
     * @param memory is told before more bytes are taken than the body or its read buffer need
     * @throws KeptlogException names the cause and the event; also what the sink throws
     */
    public Doubts read(InputStream body, long contentLength, EventForm form, EventSink sink, LongConsumer memory) {
        var splitter = new EventSplitter(form, sink, randomIds, eventMaxBytes);
        try {
            if (form.isStreamed()) {
                pieces(new WholeLength(body, contentLength), form, splitter, memory);
            } else {
                try (RequestBody whole = RequestBody.read(body, contentLength, bodyMaxBytes, pool)) {
                    sink.body(whole.bytes(), whole.length());
                    split(whole, form, splitter, memory);
                }
            }
        } catch (IOException e) {
            throw RequestBody.broken(e);
        }
        return splitter.doubts();
    }

    /**
     * Reads a whole body with batches for several partitions. The caller must close the result.
     *
     * @param contentLength −1 when unknown
     */
    public MultiBatchBody readBatches(InputStream body, long contentLength) {
        RequestBody whole = RequestBody.read(body, contentLength, bodyMaxBytes, pool);
        try {
            return new MultiBatchBody(whole, randomIds);
        } catch (RuntimeException e) {
            whole.close();
            throw e;
        }
    }

    private void split(RequestBody whole, EventForm form, EventSplitter splitter, LongConsumer memory)
            throws IOException {
        String type = form.shared().contentType();
        if (form.split() == Split.NONE) {
            splitter.single(whole.bytes(), whole.length());
        } else if (form.split().isByLines() || form.split() == Split.ARRAY) {
            pieces(new ByteArrayInputStream(whole.bytes(), 0, whole.length()), form, splitter, memory);
        } else if (form.split() == Split.RECORDS) {
            splitter.records(whole.bytes(), whole.length());
        } else if (Utf8Text.charset(whole.bytes(), whole.length(), type).equals(UTF_8)) {
            splitter.envelope(whole.bytes(), whole.length());
        } else {
            memory.accept(BufferPool.lengthFor(Math.min(3L * whole.length(), bodyMaxBytes)));
            InputStream text = Utf8Text.of(new ByteArrayInputStream(whole.bytes(), 0, whole.length()), type);
            try (RequestBody converted = RequestBody.read(text, -1, bodyMaxBytes, pool)) {
                splitter.envelope(converted.bytes(), converted.length());
            }
        }
    }

    private void pieces(InputStream body, EventForm form, EventSplitter splitter, LongConsumer memory)
            throws IOException {
        InputStream text = Utf8Text.of(body, form.shared().contentType());
        if (form.split() == Split.ARRAY) {
            try (var elements = new ArrayElements(text, eventMaxBytes, pool, memory)) {
                while (elements.next()) {
                    splitter.element(elements.bytes(), elements.length(), elements.consumed() - elements.length());
                }
            }
            return;
        }
        try (TextLines lines = form.split() == Split.CSV
                ? new CsvRecords(text, form.shared().contentType(), eventMaxBytes, pool, memory)
                : new TextLines(text, !splitter.promisesJson(), eventMaxBytes, pool, memory)) {
            while (lines.next()) {
                splitter.line(lines);
            }
            splitter.noteSplitCell(lines.firstSplitCell());
        }
    }

    /** Fails instead of ending before the declared length, so that half a line does not become an event. */
    private static final class WholeLength extends FilterInputStream {
        private final long declared;
        private long received;

        WholeLength(InputStream body, long declared) {
            super(body);
            this.declared = declared;
        }

        /** So that a buffer around this stream reads only once for each call. */
        @Override
        public int available() {
            return 0;
        }

        @Override
        public int read(byte[] into, int offset, int length) throws IOException {
            int count = in.read(into, offset, length);
            if (count < 0 && received < declared) {
                throw RequestBody.endedEarly(received, declared);
            }
            received += Math.max(0, count);
            return count;
        }
    }
}
