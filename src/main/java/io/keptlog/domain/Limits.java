// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

/** The limits of the product, by topic. Where a limit can be configured, this is its default or the range of allowed values. */
public final class Limits {
    private Limits() {}

    // --- names ---
    public static final int NAME_MAX_BYTES = 255;
    /** A longer name is cut to this many characters in error messages. */
    public static final int NAME_SHOWN_CHARS = 64;

    // --- users, passwords and tokens ---
    public static final int USERNAME_MIN_BYTES = 3;
    public static final int USERNAME_MAX_BYTES = 50;
    public static final int PASSWORD_MIN_BYTES = 3;
    public static final int PASSWORD_MAX_BYTES = 100;
    public static final int TOKEN_NAME_MIN_BYTES = 3;
    public static final int TOKEN_NAME_MAX_BYTES = 30;
    public static final int TOKENS_PER_USER_MAX = 100;
    /** Streams in the permissions of one user, and topics in each stream. */
    public static final int PERMISSIONS_PER_LEVEL_MAX = 1_000;

    // --- logins ---
    /** Failed logins for one name from one address within {@link #LOGIN_WINDOW_SECONDS}. */
    public static final int LOGIN_FAILURES_MAX = 10;
    /** Failed logins from one address for any name within {@link #LOGIN_WINDOW_SECONDS}. */
    public static final int LOGIN_FAILURES_PER_ADDRESS_MAX = 100;

    public static final int LOGIN_WINDOW_SECONDS = 60;
    /** Names and addresses whose failures are remembered; limits the memory that a distributed attack can take. */
    public static final int LOGIN_FAILURES_TRACKED_MAX = 100_000;
    /** Passwords for one name from one address that are being checked or wait for their turn. */
    public static final int LOGINS_PENDING_MAX = 4;
    /** The same for any name from one address: about as many as one core can hash before the last one has waited too long. */
    public static final int LOGINS_PENDING_PER_ADDRESS_MAX = 16;
    /** Networks from which a user has logged in before and which the login throttle does not block: 100 KB per user. */
    public static final int PASSWORD_NETWORKS_MAX = 1_000;
    /** How long a login waits for its turn to hash a password before it is told that the server is busy. */
    public static final int PASSWORD_HASH_WAIT_MILLIS = 5_000;

    // --- sessions ---
    /** Lifetime of a JWT. */
    public static final int SESSION_SECONDS = 3_600;

    /** The key that signs access tokens. */
    public static final int SIGNING_KEY_BYTES = 32;
    /** The server's own tokens have about 350 characters. */
    public static final int SESSION_TOKEN_MAX_CHARS = 1_000;
    /** Verified JWTs that are cached, so that their next request needs no signature check. */
    public static final int SESSIONS_CACHED_MAX = 10_000;
    /** Token refreshes of one user per minute. Each changes the catalog, and a client needs one per hour. */
    public static final int REFRESHES_PER_MINUTE_MAX = 60;
    /** Users whose refreshes are counted at the same time. */
    public static final int REFRESHING_USERS_MAX = 10_000;
    /** Logged-out sessions of one user that the catalog remembers by id. */
    public static final int REVOKED_SESSIONS_PER_USER_MAX = 2_000;
    /** The same for all users; each takes about 25 bytes of a cluster's catalog. */
    public static final int REVOKED_SESSIONS_MAX = 8_000;
    /** Clock difference between brokers up to which none of them accepts a logged-out token again. */
    public static final int CLOCKS_APART_MAX_SECONDS = 300;

    // --- topics and their options ---
    public static final int PARTITIONS_PER_REQUEST_MAX = 1000;
    /** Limits the size of a topic's catalog record and of its reply. */
    public static final int PARTITIONS_PER_TOPIC_MAX = 10_000;
    /** Every user who may read a topic can create groups, and each group takes space in the catalog. */
    public static final int GROUPS_PER_TOPIC_MAX = 1_000;
    /** How long a request that creates partitions waits for its turn, and how long the creation of its files may take. */
    public static final int PARTITIONS_PREPARE_MAX_MILLIS = 30_000;

    public static final int OPTION_KEY_MAX_BYTES = 255;
    /** All keys and values of one request. */
    public static final int OPTIONS_BLOCK_MAX_BYTES = 100_000;

    public static final long SEGMENT_SIZE_MIN_BYTES = 1L << 20;
    public static final long SEGMENT_SIZE_MAX_BYTES = 1L << 30;
    public static final long SEGMENT_SIZE_DEFAULT_BYTES = 1L << 30;
    public static final int SEGMENT_SIZE_MULTIPLE_BYTES = 512;
    /** The space that one topic may preallocate: segment_size × partitions. */
    public static final long PREALLOCATED_TOPIC_MAX_BYTES = 64L << 30;

    public static final int MESSAGES_REQUIRED_TO_SAVE_MAX = 16_777_216;
    public static final int MESSAGES_REQUIRED_TO_SAVE_DEFAULT = 1024;
    public static final long SIZE_REQUIRED_TO_SAVE_MAX_BYTES = 1L << 30;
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
    /** Acknowledgements of one producer that a partition remembers and can repeat. */
    public static final int PRODUCER_CONFIRMATIONS_KEPT = 5;
    /** Producers that a partition remembers, about 1.5 MB; those that have not appended for the longest time are forgotten first. */
    public static final int PRODUCERS_PER_PARTITION_MAX = 4_096;
    /** A producer that has not appended for a week is forgotten: no client retries for that long. */
    public static final int PRODUCER_EXPIRY_SECONDS = 7 * 24 * 3_600;
    /** Appended bytes after which the producers' state is saved again; limits how much log a start reads to restore it. */
    public static final long PRODUCER_SNAPSHOT_EVERY_BYTES = 64L << 20;
    /** The same in a cluster, where small frames are read one by one: about two seconds of reading. */
    public static final long PRODUCER_SNAPSHOT_EVERY_FRAMES = 50_000;
    /** The same for ledgers, because opening one takes as long as reading thousands of frames. A partition that changes its owner often has many small ones. */
    public static final int PRODUCER_SNAPSHOT_EVERY_LEDGERS = 16;

    // --- polls ---
    /** A larger count in a JSON poll is reduced to this. */
    public static final int POLL_COUNT_MAX = 100_000;
    /** A JSON poll ends with the message that reaches this many stored bytes. */
    public static final long POLL_MAX_BYTES = 16L << 20;

    public static final int RAW_POLL_COUNT_MAX = 10_000;
    /** How long a poll can wait for messages: most proxies close a silent request after a minute. */
    public static final int POLL_WAIT_MAX_SECONDS = 60;
    /** Iggy's limits and defaults for {@code messages/deferred}. Its clients expect exactly these. */
    public static final int DEFERRED_POLL_MIN_BYTES = 344;

    public static final int DEFERRED_POLL_DEFAULT_BYTES = 1 << 20;
    public static final long DEFERRED_POLL_DEFAULT_WAIT_MICROS = 1_000_000;
    public static final long DEFERRED_POLL_MAX_WAIT_MICROS = 600_000_000;
    public static final long DEFERRED_POLL_DEFAULT_TIMEOUT_MICROS = 11_000_000;
    public static final long DEFERRED_POLL_MAX_TIMEOUT_MICROS = 630_000_000;
    /** How much longer than its wait a client must be ready to wait for the reply. */
    public static final long DEFERRED_POLL_MARGIN_MICROS = 1_000_000;

    // --- live reading: event streams and waiting polls ---
    /** Default for the whole server: half of its connections, so that producers find a free one. */
    public static final int LIVE_READERS_DEFAULT = 4_096;
    /** Default for one user, so that others find a place as well. */
    public static final int LIVE_READERS_PER_USER_DEFAULT = 3_072;
    /** After this many stored bytes a stream checks whether it may continue. A slow reader is not buffered for: it reads from the log. */
    public static final long LIVE_BATCH_BYTES = 256 << 10;

    public static final int LIVE_BATCH_MESSAGES = 1_000;
    /** Written to the socket at once, so that a reader that takes only a few bytes now and then is noticed. */
    public static final int LIVE_WRITE_BYTES = 16 << 10;
    /** How often a busy stream checks that its credentials are still valid; an idle one does so with each heartbeat. */
    public static final int LIVE_RECHECK_MILLIS = 1_000;
    /** How long live readers have to say goodbye to their clients when the server stops. */
    public static final int LIVE_STOP_MAX_MILLIS = 2_000;
    /** How long clients have to send one more request on each connection when the server stops, and to be told that it closes. */
    public static final int CONNECTIONS_CLOSE_MAX_MILLIS = 1_000;
    /** A connection that was quiet for so long is closed without a word. */
    public static final int CONNECTION_IDLE_MILLIS = 300;

    // --- consumer offsets ---
    /** Stored offsets of the whole server; fewer if they would take more than an eighth of the heap. */
    public static final int CONSUMER_OFFSETS_MAX = 2_000_000;
    /** Approximate heap that one stored offset takes. */
    public static final int CONSUMER_OFFSET_BYTES = 100;
    /** For each character of the consumer's name, which is also stored in each snapshot. */
    public static final int CONSUMER_NAME_CHAR_BYTES = 5;
    /** Every user who may read a partition can store offsets for any number of consumers, so this leaves space for others. */
    public static final int CONSUMER_OFFSETS_PER_PARTITION_MAX = 10_000;
    /** Offsets in one list of a topic's consumers: a reply of about 1 MB. */
    public static final int CONSUMERS_LISTED_MAX = 10_000;

    // --- HTTP: connections ---
    /** Connections of a server; fewer if the heap is small. */
    public static final int CONNECTIONS_MAX = 8_192;
    /** Heap that an open connection takes, including 48 KiB of Tomcat's socket buffers. */
    public static final int CONNECTION_BYTES = 56 << 10;
    /** All users can have half as many requests in progress as there are connections: each holds up to 44 KiB until its reply is read. */
    public static final int REQUESTS_PART = 2;
    /** Read from a socket at once. With Tomcat's 8 KiB, a body of 1,000 × 256 B takes 46 system calls. */
    public static final int SOCKET_READ_BYTES = 16 << 10;
    /** Written to a socket at once. A poll of 1,000 × 256 B needs less than half of the system time that it needs with 8 KiB. */
    public static final int SOCKET_WRITE_BYTES = 32 << 10;
    /** The same for the first connections, which makes long replies faster. */
    public static final int SOCKET_WRITE_LARGE_BYTES = 128 << 10;
    /** One in so many of the allowed connections can have the large buffer. Together they take 1 % of the heap. */
    public static final int SOCKET_WRITE_LARGE_PART = 64;
    /**
     * The system buffers this much of a reply that the client has not read. By default it buffers 4 MB per connection, and hundreds of unread replies keep the server busy with
     * filling them.
     */
    public static final int SOCKET_SEND_BUFFER_BYTES = 512 << 10;
    /** Clients that are remembered; the least recent ones are forgotten first. */
    public static final int CLIENTS_REMEMBERED_MAX = 10_000;
    /** Daily files of the access log. */
    public static final int ACCESS_LOG_DAYS_KEPT = 30;

    // --- HTTP: request bodies ---
    /** Default of the largest body; for ndjson it applies to each line. */
    public static final int REQUEST_BODY_DEFAULT_BYTES = 2_000_000;
    /** Largest value that can be configured: the largest payload has 86 MB in base64, and a body is held in one array. */
    public static final int REQUEST_BODY_MAX_BYTES = 256 << 20;
    /** A body without messages; enough for {@link #OPTIONS_BLOCK_MAX_BYTES}. Parsed JSON takes ten times its length in memory. */
    public static final int PLAIN_BODY_MAX_BYTES = 128 << 10;
    /** A body without authentication: several times the size of a name with a password or token. */
    public static final int ANONYMOUS_BODY_MAX_BYTES = 8 << 10;
    /** The whole of such a body must arrive within this time. */
    public static final int ANONYMOUS_BODY_MAX_MILLIS = 10_000;
    /** A body can arrive at any speed for this long ... */
    public static final int BODY_GRACE_MILLIS = 30_000;
    /** ... and must then have arrived at this average rate, so that a slow client does not hold memory for long. */
    public static final int BODY_MIN_BYTES_PER_SECOND = 4 << 10;
    /** How long the rest of a refused body is read and discarded, so that the client sees the reply instead of a connection reset. */
    public static final int UNREAD_BODY_MAX_MILLIS = 10_000;
    /** No request of the API needs ten levels. */
    public static final int JSON_DEPTH_MAX = 32;
    /** An unsigned 128-bit number has 39 digits. */
    public static final int JSON_NUMBER_MAX_CHARS = 64;

    // --- HTTP: replies ---
    /** A client can make the server wait for this long in total while it reads a reply ... */
    public static final int REPLY_GRACE_MILLIS = 30_000;
    /** ... and must then have read it at this average rate while the server waited. */
    public static final int REPLY_MIN_BYTES_PER_SECOND = 4 << 10;
    /** Longer replies take turns while they are produced, as many at the same time as there are cores. */
    public static final int REPLY_SHORT_BYTES = 4 << 10;
    /** A reply that has waited this long continues without its turn: in a cluster, those who have one may be waiting for another broker. */
    public static final int REPLY_TURN_MAX_MILLIS = 1_000;

    // --- buffers ---
    /** Arrays that the buffer pool keeps of each size (16 KiB to 4 MiB) ... */
    public static final int POOLED_BUFFERS_PER_CLASS = 256;
    /** ... and their total size. On a small heap it is lower: all sizes together take at most an eighth of the heap. */
    public static final int POOLED_CLASS_BYTES = 8 << 20;

    // --- writes and shutdown ---
    /** Default of {@code keptlog.write-timeout}: below the usual client timeout of 10 s. */
    public static final int WRITE_TIMEOUT_DEFAULT_MILLIS = 5_000;
    /** The whole graceful shutdown. */
    public static final int SHUTDOWN_MAX_MILLIS = 8_000;

    // --- fsync ---
    /** Default of the maximum age of unsynced data: what a power failure can destroy is not older. */
    public static final int FLUSH_AGE_DEFAULT_MILLIS = 1_000;
    /** Concurrent fsyncs that writers wait for: the kernel merges the flushes of up to about this many files. */
    public static final int SYNC_THREADS = 32;
    /** After an fsync that released this many writers, the next one waits for them to write again ... */
    public static final int SYNC_CROWD = 8;
    /** ... at most this long. */
    public static final long SYNC_GATHER_MAX_NANOS = 1_000_000;
    /** An fsync of this much spends its time on the data. Neither zeros in advance nor waiting for more writers pay off then. */
    public static final int SYNC_LARGE_BYTES = 96 << 10;
    /** If the last fsync took no longer than this, a lone writer runs the next one on its own thread ... */
    public static final long SYNC_QUICK_NANOS = 1_000_000;
    /** ... unless its deadline is closer than this. */
    public static final long SYNC_ON_CALLER_DEADLINE_NANOS = 1_000_000_000;
    /** A longer fsync is logged as a warning. */
    public static final int SLOW_SYNC_MILLIS = 500;

    // --- log files ---
    /** Far below the 65,530 mappings that Linux allows a process by default, which leaves space for those that readers still hold. */
    public static final int MAPPED_SEGMENTS_MAX = 8_192;
    /** Concurrent reads of data that is not in memory: enough to keep a fast disk busy. */
    public static final int COLD_READ_THREADS = 16;
    /** Readers that wait for such a read; more are told to retry. */
    public static final int COLD_READS_WAITING_MAX = 10_000;
    /** How long a reader waits for the disk. */
    public static final int COLD_READ_MAX_MILLIS = 30_000;
    /** Checked for presence in memory, and read, at once. A check takes about a microsecond, and larger reads are not faster. */
    public static final int COLD_READ_BYTES = 256 << 10;

    /** A read of messages that checks more than this takes turns with others, as many at the same time as there are cores. */
    public static final int READ_SHORT_BYTES = 64 << 10;
    /** A read that has waited this long for its turn continues without one. */
    public static final int READ_TURN_MAX_MILLIS = 1_000;

    // --- recovery ---
    /** Partitions that are recovered at the same time; the disk is the bottleneck. */
    public static final int RECOVERY_THREADS = 8;
    /** Read by recovery at once: large enough for the full speed of the disk, small enough for many partitions at once. */
    public static final int RECOVERY_READ_BYTES = 1 << 20;
    /** Epochs that a partition remembers, one per server start that wrote to it: 1.6 MB. The oldest are forgotten first. */
    public static final int EPOCHS_PER_PARTITION_MAX = 100_000;
    /** Partitions in the clean-shutdown file, which then has 120 MB. */
    public static final int CLEAN_MARKER_PARTITIONS_MAX = 1_000_000;
    /** Recovery reports that are kept; the oldest are dropped first. */
    public static final int RECOVERY_REPORTS_MAX = 10_000;
    /**
     * Copies of torn tails in the quarantine. When it is full, partitions with a torn tail stay read-only until somebody makes space. What is
     * moved to the quarantine instead of copied (unknown directories, segments, repaired partitions) needs no new space and is not counted.
     */
    public static final long QUARANTINE_COPIES_MAX_BYTES = 4L << 30;

    // --- journals: catalog, consumer offsets, recovery reports ---
    /** One record, or one part of a snapshot: far larger than any catalog change that the request limits allow. */
    public static final int JOURNAL_RECORD_MAX_BYTES = 64 << 20;
    /** A journal is read into memory as a whole at startup. */
    public static final int JOURNAL_FILE_MAX_BYTES = 1 << 30;
    /** Zeros written ahead of the records. */
    public static final int JOURNAL_ROOM_BYTES = 256 << 10;
    /** A journal is compacted when the records after its snapshot are larger than this and larger than the snapshot. */
    public static final int JOURNAL_COMPACT_BYTES = 4 << 20;
    /** Records that arrive during a compaction are queued; if they exceed this size, the compaction is abandoned and tried later. */
    public static final int JOURNAL_BACKLOG_BYTES = 16 << 20;
    /** How long to wait after an abandoned compaction. */
    public static final int JOURNAL_REWRITE_PAUSE_MILLIS = 10_000;
    /** One part of a snapshot; limits the memory that a compaction takes. */
    public static final int JOURNAL_SNAPSHOT_PART_BYTES = 1 << 20;
    /** How long a catalog change or a recovery report waits for its fsync; after that its outcome is unknown. */
    public static final int JOURNAL_SYNC_MAX_MILLIS = 30_000;

    // --- disk ---
    /** Reserved so that deletions and compactions work on a full disk; at most one percent of a small disk. */
    public static final long RESERVE_BYTES = 16L << 20;
    /** Less free space than this is reported: a busy topic writes a gigabyte in minutes. */
    public static final long LITTLE_SPACE_BYTES = 1L << 30;
    /** How long the disk probe writes and syncs. */
    public static final int DISK_PROBE_MILLIS = 60;
    /** How long a start waits for the first probe. On a slow disk it ends later. */
    public static final int DISK_PROBE_START_MILLIS = 200;
    /** How long a request for the result waits for the first probe. */
    public static final int DISK_PROBE_WAIT_MILLIS = 2_000;
    /** Time between two probes: every user who may read servers can request one. */
    public static final int DISK_PROBE_EVERY_SECONDS = 60;
    /** No device that keeps its data without power completes a write and fsync in less time than this. */
    public static final int SYNC_TOO_FAST_MICROS = 15;

    // --- metrics and diagnostics ---
    /** Topics, and partitions, with gauges of their own for data at risk: six series each. The server's total includes all. */
    public static final int AT_RISK_GAUGES_MAX = 1_000;
    /** How often these gauges are updated with new and deleted topics. */
    public static final int AT_RISK_GAUGES_EVERY_SECONDS = 5;
    /** Log lines kept for diagnostic snapshots ... */
    public static final int LOG_LINES_KEPT_MAX = 2_000;
    /** ... and characters of each: at most 8 MB of heap, usually far less. */
    public static final int LOG_LINE_KEPT_CHARS = 4_000;
    /** Files that a diagnostic snapshot lists: about 10 MB of text. */
    public static final int SNAPSHOT_FILES_MAX = 100_000;

    // --- cluster: ledgers ---
    /** How long to wait for outstanding answers after a failed add; BookKeeper's own timeouts are shorter. */
    public static final int LEDGER_DRAIN_MAX_MILLIS = 20_000;
    /** Opening a partition: recovery of its last ledger and creation of a new one. */
    public static final int LEDGER_OPEN_MAX_MILLIS = 30_000;
    /** One read: several entries, each from a second bookie if the first one is slow. */
    public static final int LEDGER_READ_MAX_MILLIS = 10_000;
    /** Default of the bytes that a broker may have in flight to bookies. */
    public static final long LEDGER_PENDING_DEFAULT_BYTES = 64L << 20;
    /** A partition starts a new ledger after this time, so that the loss of a bookie affects less data. */
    public static final long LEDGER_AGE_MAX_MILLIS = 4L * 3600 * 1000;
    /** The newest frames that a partition keeps in memory for readers at its end; less if many partitions share the memory. */
    public static final long RECENT_FRAMES_MAX_BYTES = 4L << 20;

    // --- cluster: copies of entries ---
    /** Approximate time after which a check or repair of copies returns and says where to continue. */
    public static final long DEPTH_MAX_MILLIS = 20_000;
    /** Entries that one request can check; the default is a tenth of it. */
    public static final int DEPTH_ENTRIES_MAX = 10_000;
    /** Ranges with missing copies that are remembered for each partition; further ones are only counted. */
    public static final int DEPTH_KEPT_RANGES_MAX = 100;
    /** Default of the bytes per second that a broker's background audit reads. */
    public static final long DEPTH_AUDIT_DEFAULT_BYTES = 8L << 20;

    public static final long DEPTH_AUDIT_MIN_BYTES = 64L << 10;
    public static final long DEPTH_AUDIT_MAX_BYTES = 1L << 30;
    /** Entries that the background audit checks in one step. */
    public static final int DEPTH_AUDIT_STEP_ENTRIES = 200;
    /** How long the background audit stays with one partition before it continues with the next one. */
    public static final int DEPTH_AUDIT_TURN_MILLIS = 2_000;
    /** Missing copies are checked again after this time; it doubles with each check ... */
    public static final int DEPTH_AGAIN_MIN_MILLIS = 5_000;
    /** ... up to this. */
    public static final int DEPTH_AGAIN_MAX_MILLIS = 60_000;
    /** A bookie that has been away for this long counts as lost; if the write quorum is guaranteed, its entries are copied to another one. */
    public static final int DEPTH_BOOKIE_GONE_MILLIS = 60_000;

    // --- cluster: bookies, brokers and metadata ---
    /** How often the metrics of the bookies are read. */
    public static final int BOOKIES_WATCHED_EVERY_MILLIS = 5_000;
    /** Largest reply with such metrics; a hundred kilobytes are usual. */
    public static final int BOOKIE_METRICS_MAX_BYTES = 4 << 20;
    /** Under-replicated ledgers are counted up to this number. */
    public static final int UNDER_REPLICATED_COUNTED_MAX = 10_000;
    /** One message between brokers: a batch, or the reply to a poll including its last frame. */
    public static final int PEER_MESSAGE_MAX_BYTES = 32 << 20;
    /** Connections to the port for brokers that have not yet proven to come from a broker. */
    public static final int PEER_CONNECTIONS_UNPROVEN_MAX = 64;
    /** Largest value in the metadata store: ZooKeeper's jute.maxbuffer less the space around the value. */
    public static final int METADATA_VALUE_MAX_BYTES = 1_000_000;
}
