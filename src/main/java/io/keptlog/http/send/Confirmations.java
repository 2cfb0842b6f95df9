// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.send;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.http.WireValues;
import io.keptlog.http.codec.EventTime;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.send.EventBatches.Stored;
import io.keptlog.service.send.EventBatches.StoredEvent;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.send.ProduceService.Content;
import io.keptlog.service.send.ProduceService.Receipt;
import io.keptlog.service.send.WriteOptions;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.http.MediaType;
import org.springframework.stereotype.Component;
import tools.jackson.databind.util.RawValue;

/** Writes the reply to a request that has sent messages or events, after the archive has them if the request asks for that. */
@Component
public final class Confirmations {
    private static final int REPLY_CHARS = 384;
    private static final int EVENT_CHARS = 52;

    private final ArchiveService archive;

    Confirmations(ArchiveService archive) {
        this.archive = archive;
    }

    /** Refuses a request whose durability this server cannot confirm. */
    WriteOptions optionsOf(HttpServletRequest request) {
        WriteOptions options = WriteHeaders.read(request);
        if (options.archived()) {
            archive.require();
        }
        return options;
    }

    /**
     * Throws if the request has failed, with the receipts of what it stored before.
     *
     * @param refusal why the rest of the request was not appended
     */
    void requireStored(
            Stored stored, @Nullable KeptlogException refusal, WriteOptions options, @Nullable Long storedLines) {
        // That stored events may be lost matters more than why the rest was refused.
        KeptlogException failure = stored.failure() != null ? stored.failure() : refusal;
        if (failure == null) {
            return;
        }
        if (stored.failure() == null) {
            awaitArchive(stored.receipts(), options, storedLines);
        }
        throw listedIn(storedLines == null ? failure : failure.with("stored_lines", storedLines), stored.receipts());
    }

    /** @throws KeptlogException ARCHIVE_TIMEOUT, which lists the receipts */
    void awaitArchive(List<Receipt> receipts, WriteOptions options, @Nullable Long storedLines) {
        if (options.archived() && !archive.await(receipts)) {
            KeptlogException error = ArchiveService.timedOut();
            throw listedIn(storedLines == null ? error : error.with("stored_lines", storedLines), receipts);
        }
    }

    /**
     * Flushes, waits for the archive if the request asks for that, and then checks the caller again.
     *
     * @param level the header {@code Keptlog-Durability}
     */
    public ProduceService.Flushed flush(@Nullable String level, Supplier<ProduceService.Flushed> flush) {
        boolean archived = WriteHeaders.wantsArchived(level);
        if (archived) {
            archive.require();
        }
        ProduceService.Flushed reached = flush.get();
        boolean late = archived && !archive.await(reached);
        CallerCheck.current().ifOld();
        if (late) {
            PartitionSpec partition = reached.partition();
            throw ArchiveService.timedOut()
                    .with("partition_id", partition.ref().partitionId())
                    .with("end_offset", reached.endOffset())
                    .with("persisted_end_offset", reached.persistedEndOffset())
                    .with(
                            "archived_end_offset",
                            Objects.requireNonNull(archive.archivedEnd(partition.ref(), partition.incarnation())))
                    .with("epoch", reached.epoch());
        }
        return reached;
    }

    /** For {@code ack=none}. */
    static void replyAccepted(HttpServletResponse response, Content content) {
        if (content == Content.NOT_COMPARED) {
            throw notCompared();
        }
        response.setStatus(HttpServletResponse.SC_ACCEPTED);
        ReplyHeader.DURABILITY.set(response, "none");
        response.setContentLength(0);
    }

    /**
     * Describes the single events of a request.
     *
     * @param events null unless the request has asked for its ids
     * @param cancelled the indexes of the repeated events whose jobs are cancelled
     */
    record Listing(@Nullable List<StoredEvent> events, List<Integer> cancelled) {
        static final Listing NONE = new Listing(null, List.of());
    }

    /**
     * @param receipts one for each partition
     * @param storedLines null when the body was not split into lines
     */
    void replyStored(
            HttpServletResponse response,
            List<Receipt> receipts,
            WriteOptions options,
            @Nullable Long storedLines,
            Listing listing)
            throws IOException {
        awaitArchive(receipts, options, storedLines);
        requireCompared(receipts, options, storedLines);
        var json = new StringBuilder(REPLY_CHARS).append("{\"confirmations\":");
        appendAll(json, receipts, options.archived());
        if (receipts.size() == 1) {
            appendMessageId(json, receipts.getFirst());
        }
        if (storedLines != null) {
            json.append(",\"stored_lines\":").append(storedLines.longValue());
        }
        if (listing.events != null) {
            appendEvents(json, listing.events);
        }
        if (!listing.cancelled.isEmpty()) {
            appendArray(json, "cancelled", listing.cancelled, json::append);
        }
        byte[] body = json.append('}').toString().getBytes(US_ASCII);
        boolean duplicate = !receipts.isEmpty();
        for (Receipt receipt : receipts) {
            duplicate &= receipt.duplicate();
        }
        response.setStatus(duplicate ? HttpServletResponse.SC_OK : HttpServletResponse.SC_CREATED);
        if (!receipts.isEmpty()) {
            Durability level = receipts.getFirst().level();
            ReplyHeader.DURABILITY.set(response, options.archived() ? WriteHeaders.ARCHIVED : level.wireName());
        }
        response.setContentType(MediaType.APPLICATION_JSON_VALUE);
        response.setContentLength(body.length);
        response.getOutputStream().write(body);
    }

    private static void appendEvents(StringBuilder json, List<StoredEvent> events) {
        json.ensureCapacity(json.length() + events.size() * EVENT_CHARS);
        appendArray(json, "message_ids", events, event -> {
            if (event.id() == null) {
                json.append("null");
            } else {
                json.append('"').append(event.id()).append('"');
            }
        });
        appendArray(json, "partition_ids", events, event -> json.append(event.partitionId()));
        appendArray(json, "offsets", events, event -> json.append(event.offset()));
    }

    private static <T> void appendArray(StringBuilder json, String name, List<T> values, Consumer<T> appender) {
        json.append(",\"").append(name).append("\":[");
        for (int i = 0; i < values.size(); i++) {
            json.append(i == 0 ? "" : ",");
            appender.accept(values.get(i));
        }
        json.append(']');
    }

    /** The same error, which also lists what was stored. */
    KeptlogException listedIn(KeptlogException error, List<Receipt> receipts) {
        var json = new StringBuilder();
        appendAll(json, receipts, false);
        return error.with("confirmations", new RawValue(json.toString()));
    }

    /**
     * Call it last, because a producer takes this error as the success of its own retry.
     *
     * @throws KeptlogException SEQUENCE_NOT_COMPARED, which lists the receipts
     */
    void requireCompared(List<Receipt> receipts, WriteOptions options, @Nullable Long storedLines) {
        for (Receipt receipt : receipts) {
            if (receipt.content() == Content.NOT_COMPARED) {
                var json = new StringBuilder();
                appendAll(json, receipts, options.archived());
                KeptlogException error = notCompared().with("confirmations", new RawValue(json.toString()));
                throw storedLines == null ? error : error.with("stored_lines", storedLines);
            }
        }
    }

    private static KeptlogException notCompared() {
        return new KeptlogException(
                ErrorCode.SEQUENCE_NOT_COMPARED,
                "Sequence numbers of this request are used, and their stored messages cannot be read to compare them. If"
                        + " this is a retry, it has succeeded. Otherwise, send the messages again with a new epoch.",
                WriteHeaders.PRODUCER_SEQUENCE);
    }

    private void appendAll(StringBuilder json, List<Receipt> receipts, boolean archived) {
        json.append('[');
        for (int i = 0; i < receipts.size(); i++) {
            append(i == 0 ? json : json.append(','), receipts.get(i), archived);
        }
        json.append(']');
    }

    void append(StringBuilder json, Receipt receipt, boolean archived) {
        Evidence evidence = receipt.evidence();
        json.append("{\"stream_id\":").append(receipt.partition().streamId());
        json.append(",\"topic_id\":").append(receipt.partition().topicId());
        json.append(",\"partition_id\":").append(receipt.partition().partitionId());
        json.append(",\"base_offset\":").append(Long.toUnsignedString(receipt.baseOffset()));
        json.append(",\"end_offset\":").append(Long.toUnsignedString(receipt.endOffset()));
        json.append(",\"durability\":\"")
                .append(archived ? WriteHeaders.ARCHIVED : evidence.durability().wireName());
        json.append("\",\"stored_in\":\"").append(WireValues.word(evidence.storedIn()));
        json.append("\",\"copies\":").append(evidence.copies() + (archived ? 1 : 0));
        json.append(",\"epoch\":").append(Long.toUnsignedString(receipt.epoch()));
        json.append(",\"persisted_end_offset\":").append(Long.toUnsignedString(receipt.persistedEndOffset()));
        Long archivedEnd = archive.archivedEnd(receipt.partition(), receipt.incarnation());
        if (archivedEnd != null) {
            json.append(",\"archived_end_offset\":")
                    .append(archived ? Math.max(archivedEnd, receipt.endOffset()) : archivedEnd);
        }
        if (evidence.ledgerId() != null && evidence.entryId() != null) {
            json.append(",\"ledger_id\":").append(evidence.ledgerId().longValue());
            json.append(",\"entry_id\":").append(evidence.entryId().longValue());
        }
        appendMessageId(json, receipt);
        if (receipt.timeMicros() != 0) {
            json.append(",\"time\":\"")
                    .append(EventTime.text(TimeUnit.MICROSECONDS.toMillis(receipt.timeMicros())))
                    .append('"');
        }
        json.append('}');
    }

    private static void appendMessageId(StringBuilder json, Receipt receipt) {
        if (receipt.messageId() != null) {
            json.append(",\"message_id\":\"").append(receipt.messageId()).append('"');
        }
    }
}
