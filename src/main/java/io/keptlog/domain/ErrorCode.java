// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.Locale;

/**
 * All errors that a client can get, with Iggy's numeric id. Errors that Iggy does not have use their HTTP status as the id. {@code ErrorWriter}
 * maps each code to its HTTP status. The comment of a constant is its entry in docs/reference/errors.md.
 */
public enum ErrorCode {
    // --- errors that Iggy has as well ---
    /** A setting of the server is unknown or has an invalid value. This normally stops the start. */
    INVALID_CONFIGURATION(2),
    /** The request has an unknown or misspelled member, parameter or header, or a combination that is not allowed. {@code field} names it. */
    INVALID_COMMAND(3),
    /** The body cannot be parsed, or a value has the wrong form. {@code field} and {@code reason} say where. */
    INVALID_FORMAT(4),
    /** Iggy has this feature, but Keptlog or the HTTP API does not. */
    FEATURE_UNAVAILABLE(5),
    /**
     * An id is neither a number up to 4294967295 nor a name of 1 to 255 bytes. Or a consumer's name has the same hash as another name that
     * has an offset in this partition; then choose a different name.
     */
    INVALID_IDENTIFIER(6),
    /** The user, personal access token or inbox that the request names does not exist. */
    RESOURCE_NOT_FOUND(20),
    /** The credentials or the secret URL are not valid, or no longer. */
    UNAUTHENTICATED(40),
    /**
     * The caller lacks the permission that {@code reason} names, the claim belongs to another user, or the page's origin is not in
     * {@code keptlog.allowed-origins}.
     */
    UNAUTHORIZED(41),
    /** The username or the password is wrong. */
    INVALID_CREDENTIALS(42),
    /** The username is not allowed; {@code reason} has the rule. */
    INVALID_USERNAME(43),
    /** The new password is not allowed; {@code reason} has the rule. */
    INVALID_PASSWORD(44),
    /** Another user has this name. */
    USER_ALREADY_EXISTS(46),
    /** The user to whom the token belongs is not active. */
    USER_INACTIVE(47),
    /** The root user cannot be deleted. */
    CANNOT_DELETE_USER(48),
    /** The root user cannot be deactivated, and its permissions cannot be changed. */
    CANNOT_CHANGE_PERMISSIONS(49),
    /** The token's name is not allowed; {@code reason} has the rule. */
    INVALID_PERSONAL_ACCESS_TOKEN_NAME(50),
    /** The user already has a token with this name. */
    PERSONAL_ACCESS_TOKEN_ALREADY_EXISTS(51),
    /** The user has as many tokens as a user may have. Delete one first. */
    PERSONAL_ACCESS_TOKENS_LIMIT_REACHED(52),
    /** The personal access token does not exist or has expired. */
    INVALID_PERSONAL_ACCESS_TOKEN(53),
    /** The token's {@code expiry} is not allowed. A token that is created with another token cannot outlive that one. */
    INVALID_PERSONAL_ACCESS_TOKEN_EXPIRY(56),
    /** Keptlog never sends this code. It is reserved because Iggy has it. */
    TRANSIENT_NOT_COMMITTED(57),
    /** The server cannot take the request at the moment, for example while it loads a group. Nothing was changed; try again. */
    TRANSIENT_NOT_ACCEPTED(58),
    /** The request has no credentials. */
    ACCESS_TOKEN_MISSING(77),
    /** {@code max_bytes} of a deferred poll is too small. */
    INVALID_SIZE_BYTES(80),
    /**
     * The partition was purged, or deleted and created again, since the client got the {@code context} that it has sent. Nothing was read
     * or stored.
     */
    HISTORY_UNAVAILABLE(87),
    /** Too many polls are waiting. Nothing was read; try again. */
    DEFERRED_POLL_CAPACITY_EXCEEDED(90),
    /** The list of clients has none with this id. */
    CLIENT_NOT_FOUND(100),
    /** No stream has this id or name. */
    STREAM_ID_NOT_FOUND(1009),
    /** Another stream has this name. */
    STREAM_NAME_ALREADY_EXISTS(1012),
    /** The stream's name is not allowed; {@code reason} has the rule. */
    INVALID_STREAM_NAME(1013),
    /** {@code max_topic_size} is smaller than {@code segment_size}. */
    INVALID_TOPIC_SIZE(1019),
    /** The stream has no topic with this id or name. */
    TOPIC_ID_NOT_FOUND(2010),
    /** Another topic of the stream has this name. */
    TOPIC_NAME_ALREADY_EXISTS(2013),
    /** The topic's name is not allowed; {@code reason} has the rule. */
    INVALID_TOPIC_NAME(2014),
    /** The topic would have more partitions than a topic can, or the server more than its limit of open files allows. */
    TOO_MANY_PARTITIONS(2015),
    /** {@code replication_factor} is not between 1 and the number of copies that the stream keeps. */
    INVALID_REPLICATION_FACTOR(2018),
    /** The request would remove more partitions than the topic has. */
    INVALID_PARTITIONS_COUNT(2019),
    /** The topic was created with {@code partition_resize_policy=fixed}, so partitions cannot be added or removed. */
    PARTITION_RESIZE_DISABLED(2023),
    /** The topic has no such partition, or it was deleted or purged during the request. */
    PARTITION_NOT_FOUND(3007),
    /** The consumer has no stored offset in this partition. */
    CONSUMER_OFFSET_NOT_FOUND(3021),
    /** The partition keeps the offsets of as many consumers as it may ({@code keptlog.max-consumers-per-partition}). Nothing was stored. */
    TOO_MANY_CONSUMER_OFFSETS(3024),
    /** Keptlog never sends this code. It is reserved because Iggy has it. */
    SEGMENT_NOT_FOUND(4000),
    /** A send has no messages, or {@code count} or {@code min_count} of a deferred poll is out of range. */
    INVALID_MESSAGES_COUNT(4009),
    /** The headers of a message, or the key, content type and headers of an event, are too large. */
    TOO_BIG_USER_HEADERS(4017),
    /** The name of a message's header is not valid. */
    INVALID_HEADER_KEY(4018),
    /** The value of a message's header is not valid. */
    INVALID_HEADER_VALUE(4019),
    /** A payload has more than 64,000,000 bytes. */
    TOO_BIG_MESSAGE_PAYLOAD(4022),
    /** A batch has more than 1,000,000 messages. */
    TOO_MANY_MESSAGES(4023),
    /** A payload for {@code …/messages} is empty. Events may be empty. */
    EMPTY_MESSAGE_PAYLOAD(4024),
    /** Keptlog never sends this code. It is reserved because Iggy has it. */
    INVALID_MESSAGE_PAYLOAD_LENGTH(4025),
    /** A key is empty or too long. */
    INVALID_KEY_VALUE_LENGTH(4028),
    /** The option does not exist, needs a cluster, or can be set only on creation. */
    UNSUPPORTED_OPTION_KEY(4041),
    /** The value of an option is not allowed; {@code reason} has the rule. */
    INVALID_OPTION_VALUE(4042),
    /** The options of the request are too large together. */
    OPTIONS_BLOCK_TOO_LARGE(4043),
    /** The offset lies beyond the end of the partition, or names a message to which the call does not apply, such as one outside the claim. */
    INVALID_OFFSET(4100),
    /** The option can be set only on creation. */
    OPTION_NOT_UPDATABLE(4103),
    /** A member in {@code reset} has no default to return to. */
    OPTION_NOT_RESETTABLE(4104),
    /** The option is only reported and cannot be set. */
    READ_ONLY_OPTION(4105),
    /** The topic has no group with this id, or the group was deleted during the request. */
    CONSUMER_GROUP_ID_NOT_FOUND(5000),
    /** The topic has no group with this name. */
    CONSUMER_GROUP_NAME_NOT_FOUND(5003),
    /** Another group of the topic has this name. */
    CONSUMER_GROUP_NAME_ALREADY_EXISTS(5004),
    /** The group's name is not allowed; {@code reason} has the rule. */
    INVALID_CONSUMER_GROUP_NAME(5005),

    // --- general HTTP errors ---
    /** The request is not valid, and no other code fits. {@code field} and {@code reason} say why. */
    BAD_REQUEST(400),
    /** The path, or the thing that it names, does not exist. */
    NOT_FOUND(404),
    /** The path does not accept this method. The header {@code Allow} lists those that it does. */
    METHOD_NOT_ALLOWED(405),
    /** The reply is not available in any format that the header {@code Accept} allows. */
    NOT_ACCEPTABLE(406),
    /** The request stopped arriving, or arrived too slowly. */
    REQUEST_TIMEOUT(408),
    /** The condition in {@code If-Match} or {@code If-None-Match} does not hold, the request needs a cluster, or the quorums on Pulsar's admin path do not fit together. */
    PRECONDITION_FAILED(412),
    /** The body, or one line or element of it, is larger than the limit that {@code reason} names. */
    PAYLOAD_TOO_LARGE(413),
    /** The request line is too long. */
    URI_TOO_LONG(414),
    /** The path does not accept this {@code Content-Type} or {@code Content-Encoding}. */
    UNSUPPORTED_MEDIA_TYPE(415),
    /** The user or the inbox has too many sends in progress ({@code keptlog.max-writes-in-flight-per-user}). Nothing was stored; try again. */
    TOO_MANY_IN_FLIGHT_WRITES(429),
    /**
     * Too many logins or secret URLs from this address were wrong, too many logins arrived at once, or the user refreshes tokens too
     * often. Wait as long as {@code Retry-After} says.
     */
    TOO_MANY_LOGIN_ATTEMPTS(429),
    /** The user or the inbox has too many requests of any kind in progress. Try again. */
    TOO_MANY_REQUESTS(429),
    /** The user has too many event streams, waiting polls and waiting claims ({@code keptlog.live.max-readers-per-user}). */
    TOO_MANY_LIVE_READERS(429),
    /** The request line and the headers are too large together. */
    HEADERS_TOO_LARGE(431),
    /**
     * A bug in the server, or a {@code zstd} batch on a server that cannot load that library. The server's log has the details under the
     * request's id.
     */
    INTERNAL_ERROR(500),

    // --- errors that only Keptlog has ---
    /** Earlier messages of the idempotent producer are missing, and {@code expected_sequence} is the next one to send. Nothing was stored. */
    SEQUENCE_GAP(409),
    /** Other messages are stored in the partition under these sequence numbers. Nothing was stored. */
    SEQUENCE_REUSED(409),
    /**
     * These sequence numbers are used, but their messages are deleted, damaged or too far back to compare them. If the request is your own
     * retry, it has succeeded, and {@code confirmations} has its receipts. If the error has {@code expected_sequence}, the messages from that
     * one on were not stored.
     */
    SEQUENCE_NOT_COMPARED(409),
    /** The same producer has already written with a newer epoch. Nothing was stored. */
    PRODUCER_FENCED(409),
    /**
     * Somebody else has the claim's messages, all of them were released, the claim ended long ago, or the group was reset or the topic
     * purged. Nothing was changed; go on with a new claim.
     */
    CLAIM_EXPIRED(409),
    /** An earlier message of the same key or partition is not acknowledged. Nothing was changed. */
    ACK_OUT_OF_ORDER(409),
    /** The partitions to remove have unfinished jobs, or an unfinished job's name would move, or its key in an ordered group. Finish or skip them. Nothing was changed. */
    UNFINISHED_JOBS(409),
    /** A dead letter was posted back to its own topic, whose other groups would run it again. Retry the job in its group instead. */
    SEVERAL_GROUPS(409),
    /**
     * The group is a queue or has claimed, so storing or deleting its offset would end or repeat jobs. Look at its messages with
     * {@code keptlog tail}, repeat jobs with a reset, or end them with a skip.
     */
    GROUP_TAKES_NO_OFFSET(409),
    /** The reset would only move the group forward, and a reset ends no job. Skip the jobs instead. Nothing was changed. */
    NOTHING_TO_REPEAT(409),
    /**
     * The group has forgotten how some of the jobs have ended that the reset would repeat, so they may have been skipped or cancelled.
     * {@code reason} counts them. Choose a later time, or add {@code include_skipped}.
     */
    JOB_ENDS_FORGOTTEN(409),
    /**
     * An application has tried to set or delete a schedule that belongs to another task, to code or to a file. Or code has declared the name of a
     * schedule that was set at run time. Choose another name, or delete the schedule first. Nothing was changed.
     */
    SCHEDULE_NAME_TAKEN(409),
    /** The claim's id is damaged, or belongs to another group. */
    CLAIM_NOT_FOUND(404),
    /**
     * The first message would not have got the offset in {@code Keptlog-Expected-Offset}; {@code end_offset} is the next one. Nothing was
     * stored.
     */
    OFFSET_MISMATCH(412),
    /**
     * The topic does not have the number of partitions in {@code Keptlog-Expected-Partitions}; {@code partitions_count} is its number. The
     * batch was not stored. Choose its partitions again.
     */
    PARTITIONS_CHANGED(412),
    /** The cursor of a read of events is damaged, or belongs to another topic or partition. */
    INVALID_CURSOR(400),
    /** A body in the binary form, or a record in it, does not match its checksum. Nothing was stored. */
    CHECKSUM_MISMATCH(400),
    /** The idempotency key was used for another body, task or options of a job. Nothing was stored. */
    IDEMPOTENCY_KEY_REUSED(422),
    /** Another inbox of the topic has this name. Delete it to get a new URL. */
    INBOX_NAME_ALREADY_EXISTS(409),
    /** The user already has an access key with this name. */
    ACCESS_KEY_NAME_ALREADY_EXISTS(409),
    /** Inboxes, schedules or dead letters send with this user's permissions. Deactivate the user, take them over, and then delete the user. */
    USER_STILL_SENDS(409),
    /** Not every broker of the cluster knows the call or the stored format that the request needs. Nothing was changed. */
    UPGRADE_IN_PROGRESS(503),
    /** A write or its fsync failed, so the change may be stored or lost. Check the disk, and restart the server. */
    SYNC_FAILED(500),
    /**
     * The log is damaged where the read needs it; in a cluster, all bookies have answered and none has a good copy. Restore a backup, or
     * use {@code repair} or {@code cluster repair}.
     */
    PARTITION_DAMAGED(500),
    /** A limit of the whole server is reached, such as the memory for request bodies or the number of waiting clients. Try again. */
    SERVER_BUSY(503),
    /** The partition is moving, or the broker that owns it cannot be reached. Try again. */
    NOT_PRIMARY(503),
    /**
     * The partition accepts no writes until a restart, or if it is damaged, until a repair. Nothing was stored. {@code keptlog explain}
     * tells the two apart.
     */
    PARTITION_FENCED(503),
    /**
     * The catalog could not be written or is damaged, so streams, topics and users cannot be changed. While it is damaged, only root can
     * log in.
     */
    CATALOG_FENCED(503),
    /**
     * Consumer offsets could not be written, and cannot be changed until the server is restarted. Or a recovery report is open, and no
     * messages are deleted until it is resolved.
     */
    OFFSETS_FENCED(503),
    /** The server is stopping. Try again, in a cluster with another broker. */
    SHUTTING_DOWN(503),
    /** Too few bookies are available, or the metadata store does not answer; {@code reason} says what is missing. */
    QUORUM_UNAVAILABLE(503),
    /**
     * The disk or the bookies did not confirm the write in time, so the messages may be stored or not. Repeat the request with an
     * idempotency key or as an idempotent producer.
     */
    PRODUCE_TIMEOUT(504),
    /** The write was not confirmed in time, so the offset or the change of a claim may be stored or not. */
    OFFSET_WRITE_TIMEOUT(504),
    /** The partition's messages could not be read in time. Try again. */
    PARTITION_READ_TIMEOUT(504),
    /** The messages are persisted on the server, but the archive has not confirmed them in time. */
    ARCHIVE_TIMEOUT(504),
    /** The disk is full, or a cluster has reached a limit of its metadata store or of its brokers. Nothing was stored. */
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
