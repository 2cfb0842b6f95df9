// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.headers;

import jakarta.servlet.http.HttpServletResponse;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Every reply header that a program may read. An entry here is all that a new header needs: web pages can then read it (CORS), and it appears
 * in openapi.yaml and in docs/reference/headers.md. Headers that only browsers and proxies act on, such as {@code Cache-Control}, are not listed.
 */
public enum ReplyHeader {
    // Any request
    WARNING(
            "Keptlog-Warning",
            Type.TEXT,
            "\\w+ 2..",
            "Something in the request may not have the effect that its sender expects. Each warning is a header of its own, in the"
                    + " form `code; reason=\"A sentence.\"`, and a reply has at most eight."),
    REQUEST_ID(
            "X-Request-Id",
            Type.TEXT,
            "Refused...",
            "Identifies the request in the server's logs. If the client sent this header with at most 64 letters, digits and"
                    + " `-_.:`, every reply returns it. Otherwise the server generates an id for errors and audited requests."),
    RETRY_AFTER("Retry-After", Type.INT32, "Refused(429|503)", "The seconds to wait before the request is repeated."),
    WWW_AUTHENTICATE(
            "WWW-Authenticate",
            Type.TEXT,
            "Refused401",
            "`Bearer`. The paths of events also offer `Basic`, for senders that log in only when they are asked to."),
    ACCEPT_ENCODING(
            "Accept-Encoding",
            Type.TEXT,
            "Refused415",
            "The compressions that this path accepts, if the request's `Content-Encoding` was refused."),
    ALLOW(
            "Allow",
            Type.TEXT,
            Replies.NONE,
            "The methods that the path accepts, with a 405 or in the reply to OPTIONS."),
    DEVELOPMENT(
            "Keptlog-Development",
            Type.TEXT,
            "listSignInIssuers 200",
            "`true` if `keptlog dev` has started this server, which then needs no login."),
    VIEW("Iggy-View", Type.INT64, Replies.NONE, "Always 0, for Iggy's clients. Requests with a login get it."),
    ETAG(
            "ETag",
            Type.TEXT,
            "(getUser|getSchedule) 200",
            "Identifies the present settings of a user or a schedule. Send it as `If-Match` with a PUT or a DELETE, which then gets 412 if"
                    + " somebody has changed them since."),
    PURGE_TAG(
            "Keptlog-Purge-Tag",
            Type.TEXT,
            "(getStream|getTopic) 200",
            "Changes with each purge of the stream or the topic. Send it as `If-Match` with a purge, which then happens only once."),
    CONTENT_DISPOSITION(
            "Content-Disposition",
            Type.TEXT,
            "(readEventPayload|claimMessages|takeSnapshot) 200",
            "The file name of a download."),

    // Sending
    DURABILITY(
            "Iggy-Durability",
            Type.TEXT,
            Replies.SENDS,
            "The durability that the write has reached: `replicated`, `persisted` or `archived`, or `none` with `ack=none`."),
    PARTITIONS_COUNT(
            "Keptlog-Partitions-Count",
            Type.INT32,
            "sendEvents 20.",
            "How many partitions the topic has, for senders that choose partitions and may not read the topic."),
    CHECKS_PARTITIONS(
            "Keptlog-Checks-Partitions",
            Type.TEXT,
            "sendEvents 20.",
            "`true` if every broker accepts `Keptlog-Expected-Partitions`. It is missing during a rolling upgrade from 0.9.0."),
    MAX_EVENT_BYTES(
            "Keptlog-Max-Event-Bytes",
            Type.INT32,
            "sendEvents 20.",
            "In the reply to a request without events: how large an event's payload may be."),
    TASK_PAYLOAD(
            "Keptlog-Task-Payload",
            Type.TEXT,
            "sendEvents 20.",
            "In the reply to a request without events: `json-object` if an event with a task must be a JSON object."),
    STORED_COMPRESSION(
            "Keptlog-Stored-Compression",
            Type.TEXT,
            "sendEvents 20.",
            "The topic's compression, if it has one and the request was in the binary form. Compressing requests is then worthwhile."),
    WEBHOOK_ALLOWED_ORIGIN(
            "WebHook-Allowed-Origin",
            Type.TEXT,
            Replies.NONE,
            "Always `*`. An inbox answers the OPTIONS handshake of CloudEvents with it."),
    WEBHOOK_ALLOWED_RATE(
            "WebHook-Allowed-Rate",
            Type.TEXT,
            Replies.NONE,
            "Always `*`. An inbox answers the OPTIONS handshake of CloudEvents with it."),

    // Reading
    CURSOR(
            "Keptlog-Cursor",
            Type.TEXT,
            "(readEvents|readByLink) 200",
            "The cursor for the next read, if the reply consists of lines. A reply in the binary form has it if it has several"
                    + " pages, the last one is full, and the cursor is at most 2 KiB long."),
    FIRST_OFFSET("Keptlog-First-Offset", Type.UINT64, Replies.POLL, Replies.RAW + "the offset of the first payload."),
    NEXT_OFFSET("Keptlog-Next-Offset", Type.UINT64, Replies.POLL, Replies.RAW + "the offset for the next poll."),
    COUNT("Keptlog-Count", Type.INT32, Replies.POLL, Replies.RAW + "the number of payloads."),
    EPOCH(
            "Keptlog-Epoch",
            Type.UINT64,
            Replies.POLL,
            Replies.RAW
                    + "the partition's epoch. Send it with the next poll to learn whether a recovery has removed messages."),
    GAP(
            "Keptlog-Gap",
            Type.TEXT,
            Replies.POLL + "|claimMessages 20.",
            Replies.RAW
                    + "messages that no longer exist, as `from=0, to=40, reason=retention`. `to` is exclusive. A claim can"
                    + " have several of these headers."),

    // Claims
    ACK(
            "Keptlog-Ack",
            Type.TEXT,
            "claimMessages 20.",
            "With the parameter `ack`, and with an SQS delete: the members of its receipt, as `name=value`. An error has it too if the acknowledgement"
                    + " has succeeded."),
    ORDER(
            "Keptlog-Order",
            Type.TEXT,
            Replies.CLAIM,
            "With the parameter `prefetch`: the group's order, which is `key`, `partition` or `none`."),
    CLAIM_ID("Keptlog-Claim-Id", Type.TEXT, Replies.CLAIM, Replies.RAW + "the id of the claim."),
    LEASE_MS("Keptlog-Lease-Ms", Type.INT64, Replies.CLAIM, Replies.RAW + "the lease in milliseconds."),
    LEASE_EXPIRED(
            "Keptlog-Lease-Expired",
            Type.BOOLEAN,
            Replies.CLAIM,
            Replies.RAW + "`true` if an earlier lease on this message has run out, and otherwise absent."),
    BATCH(
            "Keptlog-Batch",
            Type.TEXT,
            Replies.CLAIM,
            Replies.RAW + "the batch of a last job, such as `from_offset=0, total=40, failed=1`."),
    PARTITION("Keptlog-Partition", Type.INT32, Replies.CLAIM, Replies.RAW + "the partition of the message."),
    OFFSET("Keptlog-Offset", Type.INT64, Replies.CLAIM, Replies.RAW + "the offset of the message."),
    DELIVERY_COUNT(
            "Keptlog-Delivery-Count",
            Type.INT32,
            Replies.CLAIM,
            Replies.RAW + "how often the message was delivered, including this time."),
    KEY(
            "Keptlog-Key",
            Type.TEXT,
            Replies.CLAIM,
            Replies.RAW + "the key of the message, if it is plain text of up to 1 KiB."),
    KEY_BASE64("Keptlog-Key-Base64", Type.TEXT, Replies.CLAIM, "Replaces `Keptlog-Key` if the key is not plain text."),
    CONTENT_TYPE(
            "Keptlog-Content-Type",
            Type.TEXT,
            Replies.CLAIM,
            Replies.RAW + "the content type exactly as it was stored, if it is plain text of up to 1 KiB."),
    CONTENT_TYPE_BASE64(
            "Keptlog-Content-Type-Base64",
            Type.TEXT,
            Replies.CLAIM,
            "Replaces `Keptlog-Content-Type` if the content type is not plain text."),

    // SQS
    RECEIPT(
            "Keptlog-Receipt",
            Type.TEXT,
            Replies.NONE,
            "With an SQS send: where its messages are and what they have survived, as `name=value`. There is one for each partition."),
    SQS_ERROR("x-amzn-query-error", Type.TEXT, Replies.NONE, "With an SQS error: its code, followed by `;Sender`."),
    SQS_REQUEST_ID(
            "x-amzn-RequestId",
            Type.TEXT,
            Replies.NONE,
            "With every SQS reply: the value of `X-Request-Id`, where AWS clients look for it.");

    /** The type of a header's value. */
    public enum Type {
        TEXT,
        BOOLEAN,
        INT32,
        INT64,
        UINT64
    }

    private static final class Replies {
        /** For a header of replies that openapi.yaml leaves out, or that all of them have. */
        static final String NONE = "";

        static final String SENDS = "(sendMessages|sendEvents|postToInbox|putToInbox) 20.";
        static final String POLL = "pollMessages 200";
        static final String CLAIM = "claimMessages 200";
        static final String RAW = "With `Accept: application/octet-stream`: ";

        private Replies() {}
    }

    private final String wireName;
    private final Type type;
    private final String replies;
    private final String description;

    /**
     * @param replies a regular expression for the replies in openapi.yaml that have this header. A reply is named by its operation and
     *     status, such as {@code pollMessages 200}; the errors that all operations share have names such as {@code Refused429}
     * @param description in Markdown
     */
    ReplyHeader(String wireName, Type type, String replies, String description) {
        this.wireName = wireName;
        this.type = type;
        this.replies = replies;
        this.description = description;
    }

    public String wireName() {
        return wireName;
    }

    public Type type() {
        return type;
    }

    public String description() {
        return description;
    }

    /**
     * Those of these replies that have this header.
     *
     * @throws IllegalStateException if the header names replies, and none of them exists
     */
    public List<String> repliesAmong(List<String> names) {
        List<String> found = names.stream()
                .filter(Pattern.compile(replies).asMatchPredicate())
                .toList();
        if (found.isEmpty() && !replies.equals(Replies.NONE)) {
            throw new IllegalStateException(wireName + " belongs to '" + replies + "', but the API has no such reply");
        }
        return found;
    }

    /** Replaces the header's value. */
    public void set(HttpServletResponse response, String value) {
        response.setHeader(wireName, value);
    }

    /** Adds the header once more. */
    public void add(HttpServletResponse response, String value) {
        response.addHeader(wireName, value);
    }
}
