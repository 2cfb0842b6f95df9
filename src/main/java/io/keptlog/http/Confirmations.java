// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.extras.Warnings;
import io.keptlog.service.ProduceService.Content;
import io.keptlog.service.ProduceService.Receipt;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.http.MediaType;
import tools.jackson.databind.util.RawValue;

/** Writes the reply to a request that has sent messages or events. */
final class Confirmations {
    private static final String DURABILITY_REACHED = "Iggy-Durability";
    private static final int REPLY_CHARS = 320;

    private Confirmations() {}

    /** For {@code ack=none}. */
    static void replyAccepted(HttpServletResponse response, Content content) {
        warn(response, content);
        response.setStatus(HttpServletResponse.SC_ACCEPTED);
        response.setHeader(DURABILITY_REACHED, "none");
        response.setContentLength(0);
    }

    /**
     * @param receipts one for each partition
     * @param wanted the durability that the request asked for
     * @param storedLines null when the body was not split into lines
     */
    static void replyStored(
            HttpServletResponse response,
            List<Receipt> receipts,
            @Nullable Durability wanted,
            @Nullable Long storedLines)
            throws IOException {
        var json = new StringBuilder(REPLY_CHARS).append("{\"confirmations\":");
        appendAll(json, receipts);
        if (storedLines != null) {
            json.append(",\"stored_lines\":").append(storedLines.longValue());
        }
        byte[] body = json.append('}').toString().getBytes(US_ASCII);
        boolean duplicate = !receipts.isEmpty();
        for (Receipt receipt : receipts) {
            warn(response, receipt.content());
            duplicate &= receipt.duplicate();
        }
        response.setStatus(duplicate ? HttpServletResponse.SC_OK : HttpServletResponse.SC_CREATED);
        if (!receipts.isEmpty()) {
            Durability policy = receipts.getFirst().policy();
            response.setHeader(DURABILITY_REACHED, (wanted == null ? policy : policy.atLeast(wanted)).wireName());
        }
        response.setContentType(MediaType.APPLICATION_JSON_VALUE);
        response.setContentLength(body.length);
        response.getOutputStream().write(body);
    }

    /** The same error, which also lists what was stored. */
    static KeptlogException listedIn(KeptlogException error, List<Receipt> receipts) {
        var json = new StringBuilder();
        appendAll(json, receipts);
        return error.with("confirmations", new RawValue(json.toString()));
    }

    private static void warn(HttpServletResponse response, Content content) {
        if (content == Content.DIFFERS) {
            Warnings.add(
                    response,
                    "content_differs",
                    "Other messages are stored under sequence numbers of this request. They stay, and these were not stored.");
        } else if (content == Content.NOT_COMPARED) {
            Warnings.add(
                    response,
                    "content_not_compared",
                    "Sequence numbers of this request were used before, and their messages could not be read to compare them.");
        }
    }

    private static void appendAll(StringBuilder json, List<Receipt> receipts) {
        json.append('[');
        for (int i = 0; i < receipts.size(); i++) {
            append(i == 0 ? json : json.append(','), receipts.get(i));
        }
        json.append(']');
    }

    private static void append(StringBuilder json, Receipt receipt) {
        Evidence evidence = receipt.evidence();
        json.append("{\"stream_id\":").append(receipt.partition().streamId());
        json.append(",\"topic_id\":").append(receipt.partition().topicId());
        json.append(",\"partition_id\":").append(receipt.partition().partitionId());
        json.append(",\"base_offset\":").append(Long.toUnsignedString(receipt.baseOffset()));
        json.append(",\"end_offset\":").append(Long.toUnsignedString(receipt.endOffset()));
        json.append(",\"durability\":\"").append(evidence.durability().wireName());
        json.append("\",\"stored_in\":\"").append(WireValues.word(evidence.storedIn()));
        json.append("\",\"copies\":").append(evidence.copies());
        json.append(",\"epoch\":").append(Long.toUnsignedString(receipt.epoch()));
        json.append(",\"persisted_end_offset\":").append(Long.toUnsignedString(receipt.persistedEndOffset()));
        if (evidence.ledgerId() != null && evidence.entryId() != null) {
            json.append(",\"ledger_id\":").append(evidence.ledgerId().longValue());
            json.append(",\"entry_id\":").append(evidence.entryId().longValue());
        }
        if (receipt.content() == Content.DIFFERS) {
            json.append(",\"content_differs\":true");
        }
        json.append('}');
    }
}
