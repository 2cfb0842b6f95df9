// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.send;

import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.codec.ProduceCodec;
import io.keptlog.http.codec.ProduceCodec.BatchSink;
import io.keptlog.http.codec.ProduceCodec.ProduceBody;
import io.keptlog.http.edge.MessageBody;
import io.keptlog.http.send.ProduceExtras.Form;
import io.keptlog.service.send.EventBatches.Stored;
import io.keptlog.service.send.EventSendService;
import io.keptlog.service.send.PartitionAppends;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.send.ProduceService.Partitioning;
import io.keptlog.service.send.ProduceService.Receipt;
import io.keptlog.service.send.WriteOptions;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.http.InvalidMediaTypeException;
import org.springframework.http.MediaType;
import org.springframework.stereotype.Component;
import org.springframework.web.HttpMediaTypeNotSupportedException;

/**
 * Handles one produce request, from its body to its reply. The body is encoded while it is read and the reply is written by hand; Spring's
 * message converters take no part. Keeps no state; request threads wait in the service for durability. The error code tells a client
 * whether anything was stored; a failed ndjson request also says how many lines stay stored.
 */
@Component
class ProduceHandler {
    private static final String PARTITION = "Keptlog-Partition";
    private static final MediaType NDJSON = MediaType.parseMediaType("application/x-ndjson");
    private static final List<MediaType> SUPPORTED =
            List.of(MediaType.APPLICATION_JSON, MediaType.APPLICATION_OCTET_STREAM, NDJSON);

    private final ProduceCodec codec;
    private final ProduceService produce;
    private final EventSendService events;
    private final Confirmations confirmations;

    ProduceHandler(ProduceCodec codec, ProduceService produce, EventSendService events, Confirmations confirmations) {
        this.codec = codec;
        this.produce = produce;
        this.events = events;
        this.confirmations = confirmations;
    }

    /** Checks the caller again before it stores messages, because a body may take minutes to arrive. */
    void serve(Topic at, HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotSupportedException {
        MediaType type = contentType(request);
        WriteOptions options = confirmations.optionsOf(request);
        // A producer's retry is safe without the key, which a gateway may have added.
        byte[] key = options.producer() == null ? IdempotencyHeader.keyIn(request) : null;
        if (NDJSON.isCompatibleWith(type)) {
            Partitioning partitioning = partitioning(request);
            WriteHeaders.requireFixed(options, partitioning, PARTITION);
            extras(Form.LINES, at, partitioning, options).check(request, response, null);
            PartitionAppends appends = appends(at, partitioning, options);
            // Refuses a wrong partition or durability before the body is read.
            appends.partitionWithoutKey();
            BatchSink sink = key == null
                    ? appends::append
                    : events.keyed(appends, at.stream(), at.topic(), partitioning, key)::append;
            serveLines(appends, sink, options, attributes(partitioning), request, response);
            return;
        }
        boolean json = MediaType.APPLICATION_JSON.isCompatibleWith(type);
        try (ProduceBody body = read(json, request)) {
            CallerCheck.current().ifOld();
            extras(json ? Form.JSON : Form.BYTES, at, body.partitioning(), options)
                    .check(request, response, body.extras());
            WriteHeaders.requireFixed(options, body.partitioning(), json ? "partitioning" : PARTITION);
            if (key != null) {
                PartitionAppends appends = appends(at, body.partitioning(), options);
                events.keyed(appends, at.stream(), at.topic(), body.partitioning(), key)
                        .append(body.batch());
                reply(response, appends.await(), options, null);
                return;
            }
            MessageBatch batch = options.applyTo(body.batch(), 0);
            if (!options.waits()) {
                Confirmations.replyAccepted(
                        response, produce.dispatch(at.stream(), at.topic(), body.partitioning(), batch));
            } else {
                Receipt receipt =
                        produce.produce(at.stream(), at.topic(), body.partitioning(), batch, options.wanted());
                confirmations.replyStored(response, List.of(receipt), options, null, Confirmations.Listing.NONE);
            }
        }
    }

    private PartitionAppends appends(Topic at, Partitioning partitioning, WriteOptions options) {
        return new PartitionAppends(
                produce, at.stream(), at.topic(), partitioning, options, CallerCheck.current()::ifOld);
    }

    private void reply(HttpServletResponse response, Stored stored, WriteOptions options, @Nullable Long lines)
            throws IOException {
        if (stored.failure() != null) {
            throw stored.failure();
        } else if (options.waits()) {
            confirmations.replyStored(response, stored.receipts(), options, lines, Confirmations.Listing.NONE);
        } else {
            Confirmations.replyAccepted(response, stored.content());
        }
    }

    // --- what the request says ---

    private ProduceExtras extras(Form form, Topic at, Partitioning partitioning, WriteOptions options) {
        return new ProduceExtras(
                form,
                partitioning,
                options.waits(),
                options.wanted(),
                () -> produce.destination(at.stream(), at.topic(), partitioning));
    }

    private static MediaType contentType(HttpServletRequest request) throws HttpMediaTypeNotSupportedException {
        String text = request.getContentType();
        if (MediaType.APPLICATION_JSON_VALUE.equals(text)) {
            return MediaType.APPLICATION_JSON;
        }
        try {
            MediaType type = text == null ? null : MediaType.parseMediaType(text);
            if (type != null && type.isConcrete() && SUPPORTED.stream().anyMatch(t -> t.isCompatibleWith(type))) {
                return type;
            }
            throw new HttpMediaTypeNotSupportedException(type, SUPPORTED);
        } catch (InvalidMediaTypeException e) {
            throw new HttpMediaTypeNotSupportedException((MediaType) null, SUPPORTED);
        }
    }

    private static Partitioning partitioning(HttpServletRequest request) {
        return ProduceCodec.partitioning(request.getHeader("Keptlog-Key"), request.getHeader(PARTITION));
    }

    private static EventAttributes attributes(Partitioning partitioning) {
        return partitioning instanceof Partitioning.MessagesKey routing
                ? EventAttributes.NONE.withKey(routing.key())
                : EventAttributes.NONE;
    }

    // --- bodies ---

    private ProduceBody read(boolean json, HttpServletRequest request) throws IOException {
        InputStream in = request.getInputStream();
        long length = request.getContentLengthLong();
        if (json) {
            return codec.readJson(in, length, MessageBody.memoryOf(request));
        }
        Partitioning partitioning = partitioning(request);
        return codec.readOctetStream(
                in, length, partitioning, attributes(partitioning), request.getHeader("Keptlog-Message-Id"));
    }

    /** All lines go to one partition, in batches. Their durability is awaited once, after the last batch. */
    private void serveLines(
            PartitionAppends appends,
            BatchSink sink,
            WriteOptions options,
            EventAttributes attributes,
            HttpServletRequest request,
            HttpServletResponse response)
            throws IOException {
        boolean raw = ProduceExtras.splitsAnyBytes(request);
        long lines;
        try {
            lines = codec.readNdjson(request.getInputStream(), request.getContentLengthLong(), attributes, raw, sink);
        } catch (KeptlogException e) {
            // The lines that the error reports as stored become as durable as promised. If that fails, its own error is
            // the one to report.
            long stored = e.details().get("stored_lines") instanceof Number n ? n.longValue() : 0;
            List<Receipt> receipts = await(appends, stored).receipts();
            if (!receipts.isEmpty()) {
                confirmations.awaitArchive(receipts, options, stored);
            }
            throw e;
        }
        reply(response, await(appends, lines), options, lines);
    }

    private static Stored await(PartitionAppends appends, long lines) {
        Stored stored = appends.await();
        if (stored.failure() != null) {
            throw stored.failure().with("stored_lines", lines);
        }
        return stored;
    }
}
