// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.send;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Utf8;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.EventAttributes.Header;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.JobOptions.Mode;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.TaskName;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.codec.EventCodec;
import io.keptlog.http.codec.EventCodec.Doubts;
import io.keptlog.http.codec.EventForm;
import io.keptlog.http.codec.EventForm.Split;
import io.keptlog.http.edge.HttpSettings;
import io.keptlog.http.edge.MessageBody;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.http.headers.Warning;
import io.keptlog.http.send.Confirmations.Listing;
import io.keptlog.service.groups.CancelledRepeats;
import io.keptlog.service.send.DeliveryTime;
import io.keptlog.service.send.EventBatches;
import io.keptlog.service.send.EventBatches.Stored;
import io.keptlog.service.send.EventSendService;
import io.keptlog.service.send.EventSendService.BatchSize;
import io.keptlog.service.send.EventSendService.SendRequest;
import io.keptlog.service.send.ProduceService.Partitioning;
import io.keptlog.service.send.WriteOptions;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.stereotype.Component;

/** Handles one request that sends events, from its URL and headers to its reply. An error lists what was stored before it. Keeps no state. */
@Component
public class SendEventsHandler {
    private static final String KEY = "Keptlog-Key";
    private static final String PARTITION = "Keptlog-Partition";
    private static final String MESSAGE_ID = "Keptlog-Message-Id";
    private static final String TASK = "Keptlog-Task";
    private static final Extras.Known KNOWN = new Extras.Known(
            Set.of(
                    "split",
                    "key",
                    "key_from",
                    "task",
                    "partition_id",
                    "keep_headers",
                    "id_from",
                    "ack",
                    WriteHeaders.FOLLOWS,
                    DeliveryTime.AT,
                    DeliveryTime.AFTER,
                    JobOptions.EXPIRES,
                    Mode.UNIQUE.wireName(),
                    Mode.REPLACE.wireName(),
                    JobOptions.LAST,
                    SendRequest.IDS,
                    SendRequest.WITHDRAWN,
                    CancelledRepeats.GROUP),
            List.of(
                    KEY,
                    TASK,
                    PARTITION,
                    MESSAGE_ID,
                    KeptHeaders.OWN_PREFIX,
                    WriteHeaders.DURABILITY_WANTED,
                    WriteHeaders.EXPECTED_OFFSET,
                    WriteOptions.EXPECTED_PARTITIONS,
                    WriteHeaders.PRODUCER_ID,
                    WriteHeaders.PRODUCER_EPOCH,
                    WriteHeaders.PRODUCER_SEQUENCE));
    private static final WriteOptions AS_THE_TOPIC_SAYS =
            new WriteOptions(true, null, false, null, MessageBatch.ANY_OFFSET);
    private static final BatchSize OF_LINES = new BatchSize(Limits.NDJSON_BATCH_LINES, Limits.NDJSON_BATCH_BYTES);
    /** Each event adds its record's header and its attributes, so the stored form of a body can be this many times as long. */
    private static final int BATCH_PER_BODY = 2;
    /** The same for a request that must not be divided. */
    private static final int ATOMIC_BATCH_PER_BODY = 8;
    /** A sender cannot divide a batch with a last job, so its body may be this many times as long as others. */
    private static final int JOB_BATCH_PER_BODY = 4;

    private final EventCodec codec;
    private final EventCodec jobBatchCodec;
    private final long eventMaxBytes;
    private final int jobBatchBytes;
    private final EventSendService events;
    private final CancelledRepeats repeats;
    private final Confirmations confirmations;
    private final BatchSize ofWholeBody;
    private final BatchSize ofAtomicBody;

    SendEventsHandler(
            EventCodec codec,
            EventSendService events,
            CancelledRepeats repeats,
            Confirmations confirmations,
            HttpSettings settings) {
        this.codec = codec;
        this.eventMaxBytes = settings.requestBodyBytes();
        this.jobBatchBytes = (int) Math.min(JOB_BATCH_PER_BODY * settings.requestBodyBytes(), Limits.BATCH_MAX_BYTES);
        this.jobBatchCodec = codec.forBodiesUpTo(jobBatchBytes);
        this.events = events;
        this.repeats = repeats;
        this.confirmations = confirmations;
        this.ofWholeBody = batchSize(BATCH_PER_BODY * settings.requestBodyBytes());
        this.ofAtomicBody = atomicBatchSize(settings);
    }

    static BatchSize atomicBatchSize(HttpSettings settings) {
        return batchSize(ATOMIC_BATCH_PER_BODY * settings.requestBodyBytes());
    }

    private static BatchSize batchSize(long bytes) {
        return new BatchSize(Limits.MESSAGES_PER_BATCH_MAX, Math.min(bytes, Limits.BATCH_MAX_BYTES));
    }

    void serve(Topic at, HttpServletRequest request, HttpServletResponse response) throws IOException {
        Extras.refuseAll(request, KNOWN);
        WriteOptions options =
                confirmations.optionsOf(request).expectingPartitions(WriteHeaders.expectedPartitions(request));
        String split = parameter(request, "split");
        boolean records = "records".equalsIgnoreCase(split);
        EventRules rules = EventRules.parse(
                records ? null : split,
                parameter(request, "key_from"),
                parameter(request, "id_from"),
                parameter(request, "keep_headers"));
        byte[] idempotencyKey = idempotencyKey(request, rules, options);
        EventForm form = form(at, request, rules, records, idempotencyKey != null);
        Partitioning partitioning = partitioning(request, form.shared().key());
        WriteHeaders.requireFixed(options, partitioning, "partition_id");
        options = WriteHeaders.withFollows(
                options,
                parameter(request, WriteHeaders.FOLLOWS),
                partitioning,
                MessageBody.of(request).userId());
        DeliveryTime time =
                DeliveryTime.of(parameter(request, DeliveryTime.AT), parameter(request, DeliveryTime.AFTER));
        var send = new SendRequest(
                at.stream(),
                at.topic(),
                partitioning,
                options,
                batchSize(form),
                idempotencyKey,
                time,
                null,
                storedTask(form.shared().headers()),
                form.shared().jobOptions(),
                WireValues.flag(parameter(request, JobOptions.LAST), JobOptions.LAST),
                WireValues.flag(parameter(request, SendRequest.IDS), SendRequest.IDS),
                WireValues.flag(parameter(request, SendRequest.WITHDRAWN), SendRequest.WITHDRAWN));
        store(send, form, group(request, send, form), CallerCheck.current()::ifOld, count -> {}, request, response);
    }

    /** Returns the group of which a repeat wants to know whether it has cancelled the jobs. */
    private static @Nullable Identifier group(HttpServletRequest request, SendRequest send, EventForm form) {
        String group = parameter(request, CancelledRepeats.GROUP);
        if (group != null && form.split() != Split.NONE && !send.listsEvents()) {
            throw refusal(CancelledRepeats.GROUP, "'group' needs a body that is a single event, or ids=true.");
        }
        return group == null ? null : Identifier.parse(group, CancelledRepeats.GROUP);
    }

    /**
     * For a request to an inbox, of which only the body, its type and the headers that the rules name count.
     *
     * @param added further headers for each event
     * @param withoutKey is told how many events were stored although {@code key_from} found no key in them
     */
    public void serveInbox(
            Topic at,
            String inbox,
            EventRules rules,
            List<Header> added,
            LongConsumer withoutKey,
            HttpServletRequest request,
            HttpServletResponse response)
            throws IOException {
        byte[] id = rules.idOf(request);
        String contentType = contentType(request);
        Split split = Objects.requireNonNullElseGet(rules.split(), () -> Split.of(contentType));
        List<Header> headers = new ArrayList<>(KeptHeaders.of(request, rules.keptHeaders(), true));
        headers.addAll(added);
        // An envelope would let the sender choose keys and headers. Splitting an empty body would drop what the URL
        // says.
        boolean whole = split == Split.EVENTS || split == Split.RECORDS || (!added.isEmpty() && !hasBody(request));
        var form = new EventForm(
                whole ? Split.NONE : split,
                new EventAttributes(null, contentType, headers),
                rules.keyFrom(),
                rules.idPointer(),
                null,
                id != null,
                // A webhook's sender cannot mend its payload, and may never send it again.
                true,
                false);
        var send = new SendRequest(
                at.stream(),
                at.topic(),
                Partitioning.BALANCED,
                AS_THE_TOPIC_SAYS,
                batchSize(form),
                id,
                null,
                inbox,
                null,
                JobOptions.NONE,
                false,
                false,
                false);
        // Checking an inbox's secret is cheap, so do it before every batch. A revoked inbox then stores nothing more.
        store(send, form, null, CallerCheck.current()::now, withoutKey, request, response);
    }

    public static boolean hasBody(HttpServletRequest request) {
        return request.getContentLengthLong() > 0 || request.getHeader(HttpHeaders.TRANSFER_ENCODING) != null;
    }

    /** An array that would fit into one body is one batch, so that a mistake at its end stores none of it. */
    private BatchSize batchSize(EventForm form) {
        if (form.atomic()) {
            return ofAtomicBody;
        }
        return form.split().isByLines() ? OF_LINES : ofWholeBody;
    }

    private void store(
            SendRequest send,
            EventForm form,
            @Nullable Identifier group,
            Runnable check,
            LongConsumer withoutKey,
            HttpServletRequest request,
            HttpServletResponse response)
            throws IOException {
        WriteOptions options = send.options();
        MessageBody body = MessageBody.of(request);
        try (EventBatches batches = events.begin(send, check, body::reserve)) {
            if (form.split() == Split.RECORDS && batches.compression() != StoredCompression.NONE) {
                // Tells the client that compressing its requests is worthwhile.
                ReplyHeader.STORED_COMPRESSION.set(
                        response, batches.compression().wireName());
            }
            Doubts doubts = Doubts.NONE;
            KeptlogException failure = null;
            try {
                doubts = read(body, form, send.last(), batches);
            } catch (KeptlogException e) {
                failure = e;
            }
            Stored stored = batches.await();
            Long lines = form.split().isByLines() ? Long.valueOf(stored.events()) : null;
            confirmations.requireStored(stored, failure, options, lines);
            withoutKey.accept(doubts.withoutKey());
            warn(response, doubts, stored.events());
            if (stored.events() == 0 && !form.isForInbox()) {
                // A sender can ask for these in advance, to check a whole file before it sends any of it.
                ReplyHeader.MAX_EVENT_BYTES.set(response, Long.toString(eventMaxBytes));
                if (form.tasksTakeObjects()) {
                    ReplyHeader.TASK_PAYLOAD.set(response, "json-object");
                }
            }
            if (options.waits()) {
                List<Integer> cancelled = group == null
                        ? List.of()
                        : repeats.cancelled(send.stream(), send.topic(), group, stored.listed());
                var listing = new Listing(send.listsEvents() ? stored.listed() : null, cancelled);
                confirmations.replyStored(response, stored.receipts(), options, lines, listing);
            } else {
                Confirmations.replyAccepted(response, stored.content());
            }
        }
    }

    private static void warn(HttpServletResponse response, Doubts doubts, long events) {
        if (doubts.firstSplitCell() > 0) {
            Warning.CSV_LINE_BREAK.add(
                    response,
                    "A quoted cell that begins in line " + doubts.firstSplitCell()
                            + " has a line break, so its record became several events. For CSV, send split=csv.");
        }
        if (doubts.notJson() > 0) {
            Warning.NOT_JSON.add(
                    response,
                    doubts.notJson() + " of " + events + " lines are not JSON and were stored as text, first line "
                            + (doubts.firstNotJson() + 1) + ".");
        }
    }

    private Doubts read(MessageBody body, EventForm form, boolean hasLast, EventBatches batches) throws IOException {
        if (hasLast) {
            body.admitJobBatch(jobBatchBytes);
        } else if (form.isStreamed()) {
            body.admitLines();
        } else {
            body.admitWhole();
        }
        EventCodec reader = hasLast ? jobBatchCodec : codec;
        Doubts doubts = reader.read(body.getInputStream(), body.getContentLengthLong(), form, batches, body::reserve);
        batches.finish();
        return doubts;
    }

    private static @Nullable String parameter(HttpServletRequest request, String name) {
        return request.getQueryString() == null ? null : request.getParameter(name);
    }

    private EventForm form(Topic at, HttpServletRequest request, EventRules rules, boolean records, boolean atomic) {
        String contentType = contentType(request);
        Split split =
                records ? Split.RECORDS : Objects.requireNonNullElseGet(rules.split(), () -> Split.of(contentType));
        byte[] key = key(request);
        if (key != null && rules.keyFrom() != null) {
            throw refusal("key_from", "'key_from' cannot be combined with a key for all events.");
        }
        String messageId = request.getHeader(MESSAGE_ID);
        if (messageId != null && split != Split.NONE) {
            throw refusal(MESSAGE_ID, MESSAGE_ID + " is the id of a single event, so the body must not be split.");
        }
        JobOptions options = JobOptions.parse(
                parameter(request, JobOptions.EXPIRES),
                parameter(request, Mode.UNIQUE.wireName()),
                parameter(request, Mode.REPLACE.wireName()));
        var shared =
                new EventAttributes(key, contentType, headers(request, rules), EventAttributes.AT_ONCE, null, options);
        return new EventForm(
                split,
                shared,
                rules.keyFrom(),
                rules.idPointer(),
                messageId,
                atomic,
                false,
                events.tasksTakeObjects(at.stream(), at.topic()));
    }

    /** Returns the headers that all events get, including that of their task. */
    private static List<Header> headers(HttpServletRequest request, EventRules rules) {
        List<Header> kept = KeptHeaders.of(request, rules.keptHeaders(), false);
        String task = task(request);
        if (task == null) {
            return kept;
        }
        byte[] alreadyKept = storedTask(kept);
        if (alreadyKept == null) {
            return Stream.concat(kept.stream(), Stream.of(TaskName.header(task)))
                    .toList();
        }
        if (!Arrays.equals(alreadyKept, task.getBytes(UTF_8))) {
            throw refusal("task", "'task' and the header " + TaskName.HEADER + " differ. Send only one of them.");
        }
        return kept;
    }

    private static byte @Nullable [] storedTask(List<Header> headers) {
        for (Header header : headers) {
            if (TaskName.isHeader(header)) {
                return header.value();
            }
        }
        return null;
    }

    private static @Nullable String task(HttpServletRequest request) {
        String parameter = parameter(request, "task");
        String header = request.getHeader(TASK);
        if (header == null) {
            return parameter == null ? null : TaskName.checked(parameter, "task");
        }
        // The container has decoded each byte as one char.
        byte[] bytes = header.getBytes(ISO_8859_1);
        if (!Utf8.isWellFormed(bytes)) {
            throw refusal(TASK, TASK + " must be UTF-8. You can also send the name as the parameter 'task'.");
        }
        String task = TaskName.checked(new String(bytes, UTF_8), TASK);
        if (parameter != null && !parameter.equals(task)) {
            throw refusal("task", "'task' and " + TASK + " differ. Send only one of them.");
        }
        return task;
    }

    private static @Nullable String contentType(HttpServletRequest request) {
        String sent = request.getContentType();
        return sent == null || sent.isEmpty() ? null : sent;
    }

    /** A parameter is UTF-8; a header has one char for each byte. */
    private static byte @Nullable [] key(HttpServletRequest request) {
        String parameter = parameter(request, "key");
        String header = request.getHeader(KEY);
        byte[] fromHeader = header == null ? null : header.getBytes(ISO_8859_1);
        if (parameter == null) {
            return fromHeader;
        }
        byte[] key = parameter.getBytes(UTF_8);
        if (fromHeader != null && !Arrays.equals(key, fromHeader)) {
            throw refusal("key", "'key' and " + KEY + " differ. Send only one of them.");
        }
        return key;
    }

    private static Partitioning partitioning(HttpServletRequest request, byte @Nullable [] key) {
        String parameter = parameter(request, "partition_id");
        String header = request.getHeader(PARTITION);
        if (parameter == null && header == null) {
            return key == null ? Partitioning.BALANCED : new Partitioning.MessagesKey(key);
        }
        long partition = WireValues.u32(parameter, "partition_id", WireValues.u32(header, PARTITION, 0));
        if (partition != WireValues.u32(header, PARTITION, partition)) {
            throw refusal("partition_id", "'partition_id' and " + PARTITION + " differ. Send only one of them.");
        }
        return new Partitioning.PartitionId(partition);
    }

    /** Null if the request has no id as a whole. */
    private static byte @Nullable [] idempotencyKey(
            HttpServletRequest request, EventRules rules, WriteOptions options) {
        boolean byDefault = rules.idHeader() == null && rules.idPointer() == null;
        if (byDefault && options.producer() != null && request.getHeader(IdempotencyHeader.NAME) == null) {
            // A producer's retry is safe without the X-Idempotency-Key that a gateway may have added.
            return null;
        }
        byte[] key = byDefault ? IdempotencyHeader.keyIn(request) : rules.idOf(request);
        if (options.producer() != null && (key != null || rules.idPointer() != null)) {
            throw refusal(
                    byDefault ? IdempotencyHeader.NAME : Objects.requireNonNullElse(rules.idHeader(), "id_from"),
                    "An idempotency key cannot be combined with " + WriteHeaders.PRODUCER_ID
                            + ". Either makes a retry safe.");
        }
        return key;
    }

    private static KeptlogException refusal(String field, String reason) {
        return new KeptlogException(ErrorCode.BAD_REQUEST, reason, field);
    }
}
