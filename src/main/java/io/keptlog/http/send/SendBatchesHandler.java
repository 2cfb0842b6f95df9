// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.send;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.codec.EventCodec;
import io.keptlog.http.codec.EventForm;
import io.keptlog.http.codec.EventForm.Split;
import io.keptlog.http.codec.MultiBatchBody;
import io.keptlog.http.codec.MultiBatchBody.Batch;
import io.keptlog.http.edge.ErrorWriter;
import io.keptlog.http.edge.FastRoutes;
import io.keptlog.http.edge.HttpSettings;
import io.keptlog.http.edge.MessageBody;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.service.send.EventBatches;
import io.keptlog.service.send.EventBatches.Stored;
import io.keptlog.service.send.EventSendService;
import io.keptlog.service.send.EventSendService.BatchSize;
import io.keptlog.service.send.EventSendService.SendRequest;
import io.keptlog.service.send.ParallelTasks;
import io.keptlog.service.send.ProduceService.Partitioning;
import io.keptlog.service.send.ProduceService.Receipt;
import io.keptlog.service.send.WriteOptions;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.http.MediaType;
import org.springframework.stereotype.Component;

/**
 * Handles a send with {@code split=batches}: batches for several partitions of a topic, which are stored in parallel and succeed or fail each by
 * itself, unless they {@link MultiBatchBody#chains form a chain}.
 * The reply has one line of JSON for each, and does not hold a line back for a slow partition. An error status means that nothing was stored,
 * as it does for other sends. Keeps no state.
 */
@Component
class SendBatchesHandler {
    private static final Logger LOG = LoggerFactory.getLogger(SendBatchesHandler.class);
    private static final Extras.Known KNOWN = new Extras.Known(
            Set.of("split", WriteHeaders.FOLLOWS),
            List.of(KeptHeaders.OWN_PREFIX, WriteHeaders.DURABILITY_WANTED, WriteOptions.EXPECTED_PARTITIONS));
    /** How long a result waits for the others, so that most replies take one write. */
    private static final Duration LINGER = Duration.ofMillis(10);
    /** About what a batch takes besides its records, mainly the stack of a thread that waits. */
    private static final int BATCH_OVERHEAD_BYTES = 4 << 10;

    /** A chain begins no further batch after this time, because its results wait for the last one. */
    private static final Duration CHAIN_TIME = Duration.ofSeconds(1);

    private static final int LINE_CHARS = 320;

    private final EventCodec codec;
    private final EventSendService events;
    private final Confirmations confirmations;
    private final BatchSize size;

    /** @param line with its line feed */
    private record Result(int status, byte[] line) {}

    SendBatchesHandler(EventCodec codec, EventSendService events, Confirmations confirmations, HttpSettings settings) {
        this.codec = codec;
        this.events = events;
        this.confirmations = confirmations;
        this.size = SendEventsHandler.atomicBatchSize(settings);
    }

    static boolean handles(HttpServletRequest request) {
        return request.getQueryString() != null && "batches".equalsIgnoreCase(request.getParameter("split"));
    }

    void serve(Topic at, HttpServletRequest request, HttpServletResponse response) throws IOException {
        Extras.refuseAll(request, KNOWN);
        if (request.getHeader(IdempotencyHeader.NAME) != null) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "With split=batches, each batch has its own idempotency key. Remove the header.",
                    IdempotencyHeader.NAME);
        }
        WriteOptions options =
                confirmations.optionsOf(request).expectingPartitions(WriteHeaders.expectedPartitions(request));
        StoredCompression compression = events.compression(at.stream(), at.topic());
        if (compression != StoredCompression.NONE) {
            ReplyHeader.STORED_COMPRESSION.set(response, compression.wireName());
        }
        var shared = new EventAttributes(null, null, KeptHeaders.of(request, Set.of(), false));
        var form = new EventForm(
                Split.RECORDS,
                shared,
                null,
                null,
                null,
                false,
                false,
                events.tasksTakeObjects(at.stream(), at.topic()));
        MessageBody admitted = MessageBody.of(request);
        admitted.admitWhole();
        try (MultiBatchBody body = codec.readBatches(admitted.getInputStream(), admitted.getContentLengthLong())) {
            int count = body.batches().size();
            List<List<Batch>> chains = body.chains(WriteHeaders.follows(request.getParameter(WriteHeaders.FOLLOWS)));
            // Each batch has an array of its own, which can be half as long again as its records.
            admitted.reserve(body.length() / 2 + (long) count * BATCH_OVERHEAD_BYTES);
            CallerCheck.current().ifOld();
            var send = new Send(at, options, form, body, bytes -> {
                synchronized (admitted) {
                    admitted.reserve(bytes);
                }
            });
            try (ParallelTasks<List<Result>> tasks =
                    ParallelTasks.start(chains.size(), index -> store(send, chains.get(index)))) {
                reply(tasks, request, response);
            }
        }
    }

    /** What the batches of one request share. All of it is thread-safe. */
    private record Send(Topic at, WriteOptions options, EventForm form, MultiBatchBody body, LongConsumer memory) {}

    /** Appends the batches until one fails, and only then waits for them, so that they share an fsync. */
    private List<Result> store(Send send, List<Batch> chain) {
        List<Result> results = new ArrayList<>(chain.size());
        List<EventBatches> appended = new ArrayList<>(chain.size());
        Deadline time = Deadline.in(CHAIN_TIME);
        for (Batch batch : chain) {
            try {
                if (!results.isEmpty() || (!appended.isEmpty() && time.passed())) {
                    throw new KeptlogException(
                            ErrorCode.SEQUENCE_GAP,
                            "This batch was not stored, because an earlier one of its producer has failed or was slow.");
                }
                appended.add(append(send, batch));
            } catch (RuntimeException | Error e) {
                results.add(failure(batch.index(), explained(send, e)));
            }
        }
        boolean confirmed = true;
        for (int i = 0; i < appended.size(); i++) {
            try {
                if (!confirmed) {
                    throw new KeptlogException(
                            ErrorCode.PRODUCE_TIMEOUT,
                            "This batch may be stored, but an earlier one of its producer was not confirmed.");
                }
                results.add(confirm(send, chain.get(i), appended.get(i)));
            } catch (RuntimeException | Error e) {
                confirmed = false;
                results.add(failure(chain.get(i).index(), explained(send, e)));
            }
        }
        return results;
    }

    private static KeptlogException explained(Send send, Throwable failure) {
        if (failure instanceof KeptlogException known) {
            return known;
        }
        LOG.error("A batch failed unexpectedly: stream={} topic={}", send.at.stream(), send.at.topic(), failure);
        return new KeptlogException(
                ErrorCode.INTERNAL_ERROR,
                "The batch failed unexpectedly, and may be stored. The server's log has the cause.");
    }

    /** The result has given back its memory, and can only be awaited. */
    private EventBatches append(Send send, Batch batch) {
        byte[] key = batch.idempotencyKey();
        WriteOptions options = optionsOf(send, batch);
        Long partitionId = batch.partitionId();
        Partitioning partitioning =
                partitionId == null ? Partitioning.BALANCED : new Partitioning.PartitionId(partitionId);
        var request = new SendRequest(send.at.stream(), send.at.topic(), partitioning, options, size, null);
        try (EventBatches appends = events.beginBatch(request, batch.recordBytes(), send.memory)) {
            if (key != null) {
                appends.storeOnce(key, batch.fingerprint(), batch.producer());
            }
            try {
                send.body.read(batch, send.form, appends);
                appends.finish();
            } catch (KeptlogException e) {
                // This adds to the error what was stored before it.
                confirmations.requireStored(appends.await(), e, options, null);
                throw e;
            }
            return appends;
        }
    }

    private static WriteOptions optionsOf(Send send, Batch batch) {
        return new WriteOptions(
                true,
                send.options.wanted(),
                send.options.archived(),
                batch.idempotencyKey() == null ? batch.producer() : null,
                MessageBatch.ANY_OFFSET,
                null,
                send.options.expectedPartitions());
    }

    private Result confirm(Send send, Batch batch, EventBatches appends) {
        WriteOptions options = optionsOf(send, batch);
        Stored stored = appends.await();
        confirmations.requireStored(stored, null, options, null);
        confirmations.awaitArchive(stored.receipts(), options, null);
        confirmations.requireCompared(stored.receipts(), options, null);
        return success(batch.index(), stored.receipts().getFirst(), options);
    }

    private Result success(int index, Receipt receipt, WriteOptions options) {
        int status = receipt.duplicate() ? HttpServletResponse.SC_OK : HttpServletResponse.SC_CREATED;
        StringBuilder line = lineStart(index, status).append(",\"confirmation\":");
        confirmations.append(line, receipt, options.archived());
        return new Result(status, line.append("}\n").toString().getBytes(UTF_8));
    }

    private static Result failure(int index, KeptlogException error) {
        int status = ErrorWriter.status(error.code());
        StringBuilder line = lineStart(index, status);
        if (error.retryAfterSeconds() > 0) {
            line.append(",\"retry_after\":").append(error.retryAfterSeconds());
        }
        line.append(",\"error\":").append(new String(ErrorWriter.toJson(error), UTF_8));
        return new Result(status, line.append("}\n").toString().getBytes(UTF_8));
    }

    private static StringBuilder lineStart(int index, int status) {
        return new StringBuilder(LINE_CHARS)
                .append("{\"batch\":")
                .append(index)
                .append(",\"status\":")
                .append(status);
    }

    private static void reply(
            ParallelTasks<List<Result>> tasks, HttpServletRequest request, HttpServletResponse response)
            throws IOException {
        List<Result> results = take(tasks);
        boolean complete = tasks.isDrained();
        int length = 0;
        for (Result result : results) {
            length += result.line.length;
        }
        response.setStatus(HttpServletResponse.SC_OK);
        response.setContentType(MediaType.APPLICATION_NDJSON_VALUE);
        if (complete) {
            response.setContentLength(length);
        } else {
            // Otherwise nginx would hold the first results back.
            response.setHeader("X-Accel-Buffering", "no");
        }
        int highestStatus = write(results, response);
        while (!tasks.isDrained()) {
            response.flushBuffer();
            highestStatus = Math.max(highestStatus, write(take(tasks), response));
        }
        request.setAttribute(FastRoutes.METERED_STATUS, highestStatus);
    }

    private static List<Result> take(ParallelTasks<List<Result>> tasks) {
        List<Result> results = new ArrayList<>();
        for (List<Result> ofAChain : tasks.take(LINGER)) {
            results.addAll(ofAChain);
        }
        return results;
    }

    /** Returns the highest status. */
    private static int write(List<Result> results, HttpServletResponse response) throws IOException {
        int highestStatus = 0;
        for (Result result : results) {
            response.getOutputStream().write(result.line);
            highestStatus = Math.max(highestStatus, result.status);
        }
        return highestStatus;
    }
}
