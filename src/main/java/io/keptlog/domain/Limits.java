// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

/** The limits that several packages share; the others are constants of the class that enforces them. Where a limit can be configured, this is its default or the range of allowed values. */
public final class Limits {
    private Limits() {}

    // --- names ---
    public static final int NAME_MAX_BYTES = 255;
    /** A longer name is cut to this many characters in error messages. */
    public static final int NAME_SHOWN_CHARS = 64;

    // --- users, passwords and tokens ---
    public static final int USERNAME_MAX_BYTES = 50;
    public static final int PASSWORD_MAX_BYTES = 100;

    // --- sessions ---

    /** The key that signs access tokens. */
    public static final int SIGNING_KEY_BYTES = 32;
    /** Clock difference between brokers up to which none of them accepts a logged-out token again. */
    public static final int CLOCKS_APART_MAX_SECONDS = 300;

    // --- topics and their options ---

    public static final long SEGMENT_SIZE_MAX_BYTES = 1L << 30;
    public static final long SEGMENT_SIZE_DEFAULT_BYTES = 1L << 30;

    public static final int MESSAGES_REQUIRED_TO_SAVE_DEFAULT = 1024;
    public static final long SIZE_REQUIRED_TO_SAVE_DEFAULT_BYTES = 1L << 20;

    // --- messages ---
    public static final int PAYLOAD_MAX_BYTES = 64_000_000;
    public static final int USER_HEADERS_MAX_BYTES = 100_000;
    /** A key or value of a user header. */
    public static final int USER_HEADER_PART_MAX_BYTES = 255;

    public static final int MESSAGE_KEY_MAX_BYTES = 255;
    public static final int MESSAGES_PER_BATCH_MAX = 1_000_000;
    /** The length of a frame is an int, and a batch must fit into a mapping: far below 2^31. */
    public static final int BATCH_MAX_BYTES = 512 << 20;
    /** ndjson lines are stored in batches of at most this many lines ... */
    public static final int NDJSON_BATCH_LINES = 1000;
    /** ... or this many bytes, whichever comes first. Such a batch with its frame header fits into an array of 1 MiB. */
    public static final int NDJSON_BATCH_BYTES = (1 << 20) - 1024;
    /** Read from an ndjson body at once. */
    public static final int NDJSON_READ_BYTES = 64 << 10;

    // --- idempotent producers ---
    /** Appended bytes after which the producers' state is saved again; limits how much log a start reads to restore it. */
    public static final long PRODUCER_SNAPSHOT_EVERY_BYTES = 64L << 20;

    // --- polls ---
    /** A larger count in a JSON poll is reduced to this. */
    public static final int POLL_COUNT_MAX = 100_000;

    // --- live reading: event streams and waiting polls ---
    /** After this many stored bytes a stream checks whether it may continue. A slow reader is not buffered for: it reads from the log. */
    public static final long LIVE_BATCH_BYTES = 256 << 10;

    public static final int LIVE_BATCH_MESSAGES = 1_000;
    /** How long live readers have to say goodbye to their clients when the server stops. */
    public static final int LIVE_STOP_MAX_MILLIS = 2_000;

    // --- HTTP: request bodies ---
    /** Default of the largest body; for ndjson it applies to each line. */
    public static final int REQUEST_BODY_DEFAULT_BYTES = 2_000_000;
    /** No request of the API needs ten levels. */
    public static final int JSON_DEPTH_MAX = 32;
    /** An unsigned 128-bit number has 39 digits. */
    public static final int JSON_NUMBER_MAX_CHARS = 64;

    // --- buffers ---
    /** The total size of the pooled arrays of one size. On a small heap it is lower: all sizes together take at most an eighth of the heap. */
    public static final int POOLED_CLASS_BYTES = 8 << 20;

    // --- writes and shutdown ---
    /** Default of {@code keptlog.write-timeout}: below the usual client timeout of 10 s. */
    public static final int WRITE_TIMEOUT_DEFAULT_MILLIS = 5_000;
    /** The whole graceful shutdown. */
    public static final int SHUTDOWN_MAX_MILLIS = 8_000;

    // --- fsync ---
    /** Default of the maximum age of unsynced data: what a power failure can destroy is not older. */
    public static final int FLUSH_AGE_DEFAULT_MILLIS = 1_000;
    /** A longer fsync is logged as a warning. */
    public static final int SLOW_SYNC_MILLIS = 500;

    // --- cluster: ledgers ---
    /** Opening a partition: recovery of its last ledger and creation of a new one. */
    public static final int LEDGER_OPEN_MAX_MILLIS = 30_000;
    /** One read: several entries, each from a second bookie if the first one is slow. */
    public static final int LEDGER_READ_MAX_MILLIS = 10_000;
    /** Default of the bytes that a broker may have in flight to bookies. */
    public static final long LEDGER_PENDING_DEFAULT_BYTES = 64L << 20;

    // --- cluster: copies of entries ---
    /** Default of the bytes per second that a broker's background audit reads. */
    public static final long DEPTH_AUDIT_DEFAULT_BYTES = 8L << 20;
}
