// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.Locale;

/**
 * All errors that a client can get, with Iggy's numeric id. Errors that Iggy does not have use their HTTP status as the id. {@code ErrorWriter}
 * in the HTTP room maps each code to its HTTP status.
 */
public enum ErrorCode {
    // --- errors that Iggy has as well ---
    INVALID_CONFIGURATION(2),
    INVALID_COMMAND(3),
    INVALID_FORMAT(4),
    /** Iggy has it, but this server or the HTTP API does not. */
    FEATURE_UNAVAILABLE(5),
    INVALID_IDENTIFIER(6),
    /** A change names a user or a personal access token that does not exist. */
    RESOURCE_NOT_FOUND(20),
    UNAUTHENTICATED(40),
    UNAUTHORIZED(41),
    INVALID_CREDENTIALS(42),
    INVALID_USERNAME(43),
    INVALID_PASSWORD(44),
    USER_ALREADY_EXISTS(46),
    USER_INACTIVE(47),
    CANNOT_DELETE_USER(48),
    CANNOT_CHANGE_PERMISSIONS(49),
    INVALID_PERSONAL_ACCESS_TOKEN_NAME(50),
    PERSONAL_ACCESS_TOKEN_ALREADY_EXISTS(51),
    PERSONAL_ACCESS_TOKENS_LIMIT_REACHED(52),
    INVALID_PERSONAL_ACCESS_TOKEN(53),
    INVALID_PERSONAL_ACCESS_TOKEN_EXPIRY(56),
    TRANSIENT_NOT_COMMITTED(57),
    TRANSIENT_NOT_ACCEPTED(58),
    ACCESS_TOKEN_MISSING(77),
    INVALID_SIZE_BYTES(80),
    /** The request was meant for an earlier incarnation of the partition; nothing was done. */
    HISTORY_UNAVAILABLE(87),
    /** Too many polls are waiting; nothing was read. */
    DEFERRED_POLL_CAPACITY_EXCEEDED(90),
    CLIENT_NOT_FOUND(100),
    STREAM_ID_NOT_FOUND(1009),
    STREAM_NAME_ALREADY_EXISTS(1012),
    INVALID_STREAM_NAME(1013),
    INVALID_TOPIC_SIZE(1019),
    TOPIC_ID_NOT_FOUND(2010),
    TOPIC_NAME_ALREADY_EXISTS(2013),
    INVALID_TOPIC_NAME(2014),
    TOO_MANY_PARTITIONS(2015),
    INVALID_REPLICATION_FACTOR(2018),
    INVALID_PARTITIONS_COUNT(2019),
    /** The topic was created with {@code partition_resize_policy=fixed}. */
    PARTITION_RESIZE_DISABLED(2023),
    PARTITION_NOT_FOUND(3007),
    CONSUMER_OFFSET_NOT_FOUND(3021),
    /** The partition keeps the offsets of as many consumers as it may; nothing was stored. */
    TOO_MANY_CONSUMER_OFFSETS(3024),
    SEGMENT_NOT_FOUND(4000),
    INVALID_MESSAGES_COUNT(4009),
    TOO_BIG_USER_HEADERS(4017),
    INVALID_HEADER_KEY(4018),
    INVALID_HEADER_VALUE(4019),
    TOO_BIG_MESSAGE_PAYLOAD(4022),
    TOO_MANY_MESSAGES(4023),
    EMPTY_MESSAGE_PAYLOAD(4024),
    INVALID_MESSAGE_PAYLOAD_LENGTH(4025),
    INVALID_KEY_VALUE_LENGTH(4028),
    UNSUPPORTED_OPTION_KEY(4041),
    INVALID_OPTION_VALUE(4042),
    OPTIONS_BLOCK_TOO_LARGE(4043),
    INVALID_OFFSET(4100),
    /** The option can only be set on creation. */
    OPTION_NOT_UPDATABLE(4103),
    /** The member has no default to return to. */
    OPTION_NOT_RESETTABLE(4104),
    READ_ONLY_OPTION(4105),
    CONSUMER_GROUP_ID_NOT_FOUND(5000),
    CONSUMER_GROUP_NAME_NOT_FOUND(5003),
    CONSUMER_GROUP_NAME_ALREADY_EXISTS(5004),
    INVALID_CONSUMER_GROUP_NAME(5005),

    // --- general HTTP errors ---
    BAD_REQUEST(400),
    NOT_FOUND(404),
    METHOD_NOT_ALLOWED(405),
    NOT_ACCEPTABLE(406),
    REQUEST_TIMEOUT(408),
    PRECONDITION_FAILED(412),
    PAYLOAD_TOO_LARGE(413),
    URI_TOO_LONG(414),
    UNSUPPORTED_MEDIA_TYPE(415),
    TOO_MANY_IN_FLIGHT_WRITES(429),
    TOO_MANY_LOGIN_ATTEMPTS(429),
    /** The user has too many requests of any kind in progress. */
    TOO_MANY_REQUESTS(429),
    /** The user has too many event streams and waiting polls. */
    TOO_MANY_LIVE_READERS(429),
    HEADERS_TOO_LARGE(431),
    INTERNAL_ERROR(500),

    // --- errors that only Keptlog has ---
    /** The producer's sequence has a gap; the detail {@code expected_sequence} says where it must continue. */
    SEQUENCE_GAP(409),
    /** A request that is routed by key has other payloads than those stored under its sequence numbers; nothing was stored. */
    SEQUENCE_REUSED(409),
    /** The same producer has already written with a newer epoch. */
    PRODUCER_FENCED(409),
    /** The claim has ended, or somebody else has its messages; nothing was changed. */
    CLAIM_EXPIRED(409),
    /** An earlier message of the same key or partition is not acknowledged; nothing was changed. */
    ACK_OUT_OF_ORDER(409),
    /** The id is not one of this group. */
    CLAIM_NOT_FOUND(404),
    /** The messages would not have got the offset that the client expects; nothing was stored. The detail {@code end_offset} says which is next. */
    OFFSET_MISMATCH(412),
    /** The cursor of a read of events is damaged, or belongs to another topic or partition. */
    INVALID_CURSOR(400),
    /** A binary body, or a record in it, does not match its checksum; nothing was stored. */
    CHECKSUM_MISMATCH(400),
    /** The idempotency key was used for another body; nothing was stored. */
    IDEMPOTENCY_KEY_REUSED(422),
    INBOX_NAME_ALREADY_EXISTS(409),
    /** Some brokers of the cluster do not know the stored format that the request needs. */
    UPGRADE_IN_PROGRESS(503),
    /** Appended, but fsync failed: the messages may be stored or lost. */
    SYNC_FAILED(500),
    /** The log is damaged at the offset that the poll needs. */
    PARTITION_DAMAGED(500),
    SERVER_BUSY(503),
    NOT_PRIMARY(503),
    /** The partition accepts no writes; nothing was stored. */
    PARTITION_FENCED(503),
    /** The catalog journal is fenced or damaged: streams, topics and users cannot be changed until the server is restarted. */
    CATALOG_FENCED(503),
    /** The offset journal is fenced: consumer offsets cannot be changed until the server is restarted. */
    OFFSETS_FENCED(503),
    SHUTTING_DOWN(503),
    /** Too few bookies are available; the reason says how many are needed. */
    QUORUM_UNAVAILABLE(503),
    /** The outcome is unknown: the messages may be stored. */
    PRODUCE_TIMEOUT(504),
    /** The outcome is unknown: the offset may be stored. */
    OFFSET_WRITE_TIMEOUT(504),
    PARTITION_READ_TIMEOUT(504),
    /** The messages are persisted on the server, but the archive has not confirmed them. */
    ARCHIVE_TIMEOUT(504),
    /** The disk is full; nothing was stored. */
    NO_SPACE(507);

    private final int id;
    private final String code;

    ErrorCode(int id) {
        this.id = id;
        this.code = name().toLowerCase(Locale.ROOT);
    }

    public int id() {
        return id;
    }

    /** The error's name in snake case. */
    public String code() {
        return code;
    }
}
