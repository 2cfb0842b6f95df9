// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.common.collect.Iterables;
import io.keptlog.domain.claims.BatchCounts;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.domain.message.Slice.RecordRun;
import io.keptlog.service.groups.ClaimService.Claimed;
import io.keptlog.service.read.EventPage;
import io.keptlog.service.read.EventPage.PartitionGap;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.json.JsonWriteFeature;
import tools.jackson.databind.json.JsonMapper;

/**
 * Writes a page of events ({@link EventJson}) as one object, as lines or as server-sent events. Thread-safe. All methods leave the page and the
 * stream open, and fail as those of {@link PollWriter} do.
 */
public final class EventWriter {
    /** A {@link ReplyBuffer} takes only texts of ASCII. */
    private static final JsonMapper ASCII =
            JsonMapper.builder().enable(JsonWriteFeature.ESCAPE_NON_ASCII).build();

    private final BufferPool pool;

    public EventWriter(BufferPool pool) {
        this.pool = pool;
    }

    /** @param exactBytes whether every payload is written as base64 */
    public void writeJson(EventPage page, boolean exactBytes, OutputStream out) throws IOException {
        try (var buffer = new ReplyBuffer(pool, out)) {
            var json = new EventJson(buffer, pool, exactBytes);
            buffer.put("{\"events\":[");
            events(page, json, buffer, "", "},", "}");
            buffer.put("]," + gaps(page.gaps()) + ",\"cursor\":\"" + page.cursor() + "\"}");
            buffer.finish();
        }
    }

    /** The reply to a claim. Its gaps include claimed messages that are gone by now. */
    public void writeClaim(Claimed claimed, boolean exactBytes, OutputStream out) throws IOException {
        try (var buffer = new ReplyBuffer(pool, out)) {
            claim(claimed, new EventJson(buffer, pool, exactBytes), buffer);
            buffer.finish();
        }
    }

    /**
     * The members of a reply to {@code POST …/work} besides its claims.
     *
     * @param order a word of ASCII letters
     */
    public record WorkMembers(List<?> refused, List<?> cancelled, String order, int maxDeliveries) {}

    /** Writes an object with these members, and with the list {@code claims}. */
    public void writeClaims(WorkMembers members, List<Claimed> claims, boolean exactBytes, OutputStream out)
            throws IOException {
        try (var buffer = new ReplyBuffer(pool, out)) {
            var json = new EventJson(buffer, pool, exactBytes);
            buffer.put(beforeClaims(members));
            for (int i = 0; i < claims.size(); i++) {
                buffer.put(i == 0 ? "" : ",");
                claim(claims.get(i), json, buffer);
            }
            buffer.put("]}");
            buffer.finish();
        }
    }

    /** Returns the beginning of an object with these members, up to the first element of its list {@code claims}. */
    static String beforeClaims(WorkMembers members) {
        return "{\"refused\":" + list(members.refused) + ",\"cancelled\":" + list(members.cancelled) + ",\"order\":\""
                + members.order + "\",\"max_deliveries\":" + members.maxDeliveries + ",\"claims\":[";
    }

    private static String list(List<?> elements) {
        return elements.isEmpty() ? "[]" : ASCII.writeValueAsString(elements);
    }

    private static void claim(Claimed claimed, EventJson json, ReplyBuffer buffer) throws IOException {
        Grant grant = claimed.grant();
        buffer.put("{" + claimMembers(claimed) + ",\"events\":[");
        boolean[] any = {false};
        List<Gap> missing = claimed.messages().forEach((index, message, attributes) -> {
            buffer.put(any[0] ? "," : "");
            any[0] = true;
            json.open(claimed.partitionId(), grant.offsets()[index], message, attributes);
            buffer.put(",\"delivery_count\":");
            buffer.number(grant.deliveries()[index]);
            buffer.put('}');
        });
        buffer.put("]," + claimGaps(claimed, missing) + "}");
    }

    /** Those that come before the events. */
    static String claimMembers(Claimed claimed) {
        Grant grant = claimed.grant();
        boolean leaseExpired = grant.pastOrNone().leaseExpired();
        Grant.Filled filled = grant.filled();
        return "\"claim_id\":\"" + claimed.claimId() + "\",\"partition_id\":" + claimed.partitionId()
                + ",\"lease_ms\":" + grant.leaseMillis()
                + (filled != null && filled.prefetched() ? ",\"prefetched\":true" : "")
                + (leaseExpired ? ",\"lease_expired\":true" : "")
                + (leaseExpired || claimed.isLastDelivery() ? ",\"last_delivery\":" + claimed.isLastDelivery() : "")
                + (filled == null || filled.lastReasons().isEmpty()
                        ? ""
                        : ",\"last_reasons\":" + ASCII.writeValueAsString(filled.lastReasons()))
                + (filled == null || filled.failedForGood() == null
                        ? ""
                        : ",\"failed_for_good\":" + ASCII.writeValueAsString(filled.failedForGood()))
                + batches(grant.pastOrNone().batches());
    }

    private static String batches(@Nullable List<BatchCounts> batches) {
        return batches == null
                ? ""
                : batches.stream()
                        .map(batch -> "{\"offset\":" + batch.lastOffset() + ",\"from_offset\":" + batch.fromOffset()
                                + ",\"total\":" + batch.total() + ",\"failed\":" + batch.failed() + "}")
                        .collect(Collectors.joining(",", ",\"batches\":[", "]"));
    }

    static String claimGaps(Claimed claimed, List<Gap> missing) {
        List<PartitionGap> gaps = new ArrayList<>();
        for (Gap gap : Iterables.concat(claimed.grant().gaps(), missing)) {
            gaps.add(new PartitionGap(
                    claimed.partitionId(),
                    gap.fromOffset(),
                    gap.toOffset(),
                    gap.reason().wireName()));
        }
        return gaps(gaps);
    }

    static String gaps(List<PartitionGap> gaps) {
        var member = new StringJoiner(",", "\"gaps\":[", "]");
        gaps.forEach(gap -> member.add(EventJson.text(gap)));
        return member.toString();
    }

    /** A line for each gap, as {@code {"gap": …}}, then one for each event. */
    public void writeLines(EventPage page, boolean exactBytes, OutputStream out) throws IOException {
        try (var buffer = new ReplyBuffer(pool, out)) {
            var json = new EventJson(buffer, pool, exactBytes);
            for (PartitionGap gap : page.gaps()) {
                buffer.put("{\"gap\":");
                json.gap(gap);
                buffer.put("}\n");
            }
            events(page, json, buffer, "", "}\n", "}\n");
            buffer.finish();
        }
    }

    /** The last gap or event has the cursor as its id, so a reader never resumes behind something that it has not received. */
    public void writeServerSent(EventPage page, boolean exactBytes, OutputStream out) throws IOException {
        try (var buffer = new ReplyBuffer(pool, out)) {
            var json = new EventJson(buffer, pool, exactBytes);
            String end = "\nid: " + page.cursor() + "\n\n";
            for (int i = 0; i < page.gaps().size(); i++) {
                buffer.put("event: gap\ndata: ");
                json.gap(page.gaps().get(i));
                buffer.put(i == page.gaps().size() - 1 && page.parts().isEmpty() ? end : "\n\n");
            }
            events(page, json, buffer, "data: ", "}\n\n", "}" + end);
            buffer.finish();
        }
    }

    /** The first server-sent event. */
    public static void writeCursor(String cursor, OutputStream out) throws IOException {
        out.write(("event: cursor\ndata: {\"cursor\":\"" + cursor + "\"}\nid: " + cursor + "\n\n").getBytes(US_ASCII));
    }

    public static void writeHeartbeat(OutputStream out) throws IOException {
        out.write("event: heartbeat\ndata: {}\n\n".getBytes(US_ASCII));
    }

    public void writePayload(RecordReader message, OutputStream out) throws IOException {
        try (var buffer = new ReplyBuffer(pool, out)) {
            buffer.raw(message.records(), message.payloadPosition(), message.payloadLength());
            buffer.finish();
        }
    }

    private static void events(
            EventPage page, EventJson json, ReplyBuffer buffer, String before, String after, String afterLast)
            throws IOException {
        int left = page.parts().stream().mapToInt(part -> part.slice().count()).sum();
        for (EventPage.Part part : page.parts()) {
            for (RecordRun run : part.slice().runs()) {
                var message = new RecordReader(run);
                while (message.next()) {
                    buffer.put(before);
                    json.open(part.partitionId(), message);
                    buffer.put(--left == 0 ? afterLast : after);
                }
            }
        }
    }
}
