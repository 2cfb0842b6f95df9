// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import com.google.common.base.CaseFormat;
import io.keptlog.domain.Flags;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.QueueCounts;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.groups.RedriveAllowPolicy;
import io.keptlog.service.send.DeliveryTime;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/** The attributes of a queue: which values each accepts, and where its value comes from. An empty text means that one is not set. */
public enum QueueAttribute {
    VISIBILITY_TIMEOUT,
    MESSAGE_RETENTION_PERIOD,
    DELAY_SECONDS,
    MAXIMUM_MESSAGE_SIZE,
    RECEIVE_MESSAGE_WAIT_TIME_SECONDS,
    REDRIVE_POLICY,
    REDRIVE_ALLOW_POLICY,
    FIFO_QUEUE,
    CONTENT_BASED_DEDUPLICATION,
    DEDUPLICATION_SCOPE,
    FIFO_THROUGHPUT_LIMIT,
    POLICY,
    KMS_MASTER_KEY_ID,
    KMS_DATA_KEY_REUSE_PERIOD_SECONDS,
    SQS_MANAGED_SSE_ENABLED,
    QUEUE_ARN,
    CREATED_TIMESTAMP,
    LAST_MODIFIED_TIMESTAMP,
    APPROXIMATE_NUMBER_OF_MESSAGES,
    APPROXIMATE_NUMBER_OF_MESSAGES_NOT_VISIBLE,
    APPROXIMATE_NUMBER_OF_MESSAGES_DELAYED;

    public static final int MESSAGE_MAX_BYTES = 1 << 20;
    public static final int VISIBILITY_MAX_SECONDS = 43_200;
    public static final int WAIT_MAX_SECONDS = 20;
    public static final int DELAY_MAX_SECONDS = (int) DeliveryTime.AHEAD_MAX.toSeconds();

    static final String PER_MESSAGE_GROUP = "messageGroup";
    static final long RETENTION_DEFAULT_SECONDS = TimeUnit.DAYS.toSeconds(4);

    private static final long RETENTION_MIN_SECONDS = 60;
    private static final long RETENTION_MAX_SECONDS = TimeUnit.DAYS.toSeconds(14);
    private static final int MESSAGE_SIZE_MIN_BYTES = 1 << 10;

    /** Values are kept in the catalog. */
    private static final int VALUE_MAX_CHARS = 2_048;

    private static final int POLICY_MAX_CHARS = 8_192;
    private static final long KEY_REUSE_MIN_SECONDS = 60;
    private static final long KEY_REUSE_MAX_SECONDS = TimeUnit.DAYS.toSeconds(1);

    private final String wireName = CaseFormat.UPPER_UNDERSCORE.to(CaseFormat.UPPER_CAMEL, name());

    public String wireName() {
        return wireName;
    }

    /** @throws SqsException INVALID_ATTRIBUTE_NAME */
    public static QueueAttribute named(String name) {
        return Stream.of(values())
                .filter(attribute -> attribute.wireName.equals(name))
                .findFirst()
                .orElseThrow(() -> new SqsException(
                        SqsError.INVALID_ATTRIBUTE_NAME, "Unknown attribute " + SqsException.quoted(name) + "."));
    }

    /**
     * Checks what a request sets, and gives numbers and booleans their usual spelling.
     *
     * @throws SqsException INVALID_ATTRIBUTE_NAME, INVALID_ATTRIBUTE_VALUE, INVALID_PARAMETER_VALUE
     */
    static Map<QueueAttribute, String> parse(Map<String, String> attributes, boolean fifo) {
        var parsed = new EnumMap<QueueAttribute, String>(QueueAttribute.class);
        attributes.forEach((name, text) -> parsed.put(named(name), named(name).checked(text, fifo)));
        return parsed;
    }

    @SuppressWarnings("TimeUnitConversionChecker")
    private String checked(String text, boolean fifo) {
        if (isOnlyForFifo() && !fifo) {
            throw new SqsException(
                    SqsError.INVALID_ATTRIBUTE_NAME,
                    wireName + " is only for FIFO queues, whose names end with .fifo.");
        }
        return switch (this) {
            case VISIBILITY_TIMEOUT -> number(text, 0, VISIBILITY_MAX_SECONDS);
            case MESSAGE_RETENTION_PERIOD -> number(text, RETENTION_MIN_SECONDS, RETENTION_MAX_SECONDS);
            case DELAY_SECONDS ->
                number(
                        text,
                        0,
                        fifo ? TimeUnit.MILLISECONDS.toSeconds(GroupOptions.PAUSE_MAX_MILLIS) : DELAY_MAX_SECONDS);
            case MAXIMUM_MESSAGE_SIZE -> number(text, MESSAGE_SIZE_MIN_BYTES, MESSAGE_MAX_BYTES);
            case RECEIVE_MESSAGE_WAIT_TIME_SECONDS -> number(text, 0, WAIT_MAX_SECONDS);
            case REDRIVE_POLICY -> {
                var _ = text.isEmpty() ? null : RedrivePolicy.parse(requireShort(text));
                yield text;
            }
            case REDRIVE_ALLOW_POLICY, KMS_MASTER_KEY_ID -> requireShort(text);
            case FIFO_QUEUE -> oneOf(text, "true");
            case CONTENT_BASED_DEDUPLICATION, SQS_MANAGED_SSE_ENABLED ->
                oneOf(Flags.parse(text).map(String::valueOf).orElse(text), "true", "false");
            case DEDUPLICATION_SCOPE -> oneOf(text, "queue", PER_MESSAGE_GROUP);
            case FIFO_THROUGHPUT_LIMIT -> oneOf(text, "perQueue", "perMessageGroupId");
            case POLICY -> text.isEmpty() ? text : jsonObject(requireShort(text));
            case KMS_DATA_KEY_REUSE_PERIOD_SECONDS ->
                text.isEmpty() ? text : number(text, KEY_REUSE_MIN_SECONDS, KEY_REUSE_MAX_SECONDS);
            default -> throw new SqsException(SqsError.INVALID_ATTRIBUTE_NAME, wireName + " can only be read.");
        };
    }

    private boolean isOnlyForFifo() {
        return this == FIFO_QUEUE
                || this == CONTENT_BASED_DEDUPLICATION
                || this == DEDUPLICATION_SCOPE
                || this == FIFO_THROUGHPUT_LIMIT;
    }

    private String number(String text, long min, long max) {
        return Quantities.number(text.strip())
                .filter(number -> number >= min && number <= max)
                .map(Object::toString)
                .orElseThrow(() -> invalid(" must be a whole number from " + min + " to " + max + "."));
    }

    private String oneOf(String text, String... words) {
        return Stream.of(words)
                .filter(text.strip()::equalsIgnoreCase)
                .findFirst()
                .orElseThrow(() -> invalid(" must be " + String.join(" or ", words) + " for this queue."));
    }

    private String requireShort(String text) {
        int max = this == POLICY ? POLICY_MAX_CHARS : VALUE_MAX_CHARS;
        if (text.length() > max || !SqsMessage.isXmlText(text)) {
            throw invalid(" can have at most " + max + " characters, all of which XML must allow.");
        }
        return text;
    }

    private String jsonObject(String text) {
        try {
            if (!JsonMapper.shared().readTree(text).isObject()) {
                throw invalid(" must be a JSON object.");
            }
            return text;
        } catch (JacksonException e) {
            throw invalid(" is not valid JSON.");
        }
    }

    /** Refuses a checked value that promises a protection which the server does not give. */
    void requireEnforced(String value, Account account) {
        boolean promises = switch (this) {
            case POLICY -> !value.isEmpty() && !QueuePolicy.onlyLetsTopicsSend(value, account);
            case KMS_MASTER_KEY_ID, KMS_DATA_KEY_REUSE_PERIOD_SECONDS -> !value.isEmpty();
            case SQS_MANAGED_SSE_ENABLED -> Boolean.parseBoolean(value);
            default -> false;
        };
        if (promises) {
            String advice = this == POLICY
                    ? "An access key has the permissions of its user, and a policy may only let this account's SNS topics send."
                    : "Encrypt the server's disk instead.";
            throw invalid(" is not supported. " + advice
                    + " To store the attribute without any effect, start the server with "
                    + SqsSettings.ACCEPT_UNENFORCED + "=true.");
        }
    }

    private SqsException invalid(String rest) {
        return new SqsException(SqsError.INVALID_ATTRIBUTE_VALUE, wireName + rest);
    }

    /** Whether the value is kept with the queue, and not in an option of its group or topic. */
    boolean isStored(boolean fifo) {
        return switch (this) {
            case VISIBILITY_TIMEOUT, MESSAGE_RETENTION_PERIOD, FIFO_QUEUE -> false;
            case DELAY_SECONDS -> !fifo;
            default -> true;
        };
    }

    /** The value that is kept with the queue, or else the default. */
    public String stored(Queue queue) {
        String value = queue.entry().attributes().get(wireName);
        if (value != null) {
            return value;
        }
        return switch (this) {
            case DELAY_SECONDS, RECEIVE_MESSAGE_WAIT_TIME_SECONDS -> "0";
            case MAXIMUM_MESSAGE_SIZE -> Integer.toString(MESSAGE_MAX_BYTES);
            case FIFO_QUEUE -> "true";
            case CONTENT_BASED_DEDUPLICATION, SQS_MANAGED_SSE_ENABLED -> "false";
            case DEDUPLICATION_SCOPE -> "queue";
            case FIFO_THROUGHPUT_LIMIT -> "perQueue";
            default -> "";
        };
    }

    String value(Queue queue, Account account, CatalogState state, Supplier<QueueCounts> counts) {
        boolean fifo = queue.entry().fifo();
        GroupOptions options = queue.group().options();
        return switch (this) {
            case VISIBILITY_TIMEOUT -> seconds(options.leaseMillis(), TimeUnit.MILLISECONDS);
            case MESSAGE_RETENTION_PERIOD -> retentionPeriod(queue);
            case DELAY_SECONDS -> fifo ? seconds(options.delayMillis(), TimeUnit.MILLISECONDS) : stored(queue);
            case REDRIVE_POLICY -> RedrivePolicy.of(queue, account, state);
            case QUEUE_ARN -> account.arn(queue.entry().name());
            case CREATED_TIMESTAMP -> seconds(queue.group().createdAtMicros(), TimeUnit.MICROSECONDS);
            case LAST_MODIFIED_TIMESTAMP -> seconds(queue.entry().modifiedAtMicros(), TimeUnit.MICROSECONDS);
            case APPROXIMATE_NUMBER_OF_MESSAGES -> Long.toString(counts.get().visible());
            case APPROXIMATE_NUMBER_OF_MESSAGES_NOT_VISIBLE ->
                Long.toString(counts.get().inFlight());
            case APPROXIMATE_NUMBER_OF_MESSAGES_DELAYED ->
                Long.toString(counts.get().delayed());
            default -> isOnlyForFifo() && !fifo ? "" : stored(queue);
        };
    }

    /** A queue on a topic that was not made for it only remembers its period, because tools wait until they read it back. */
    private String retentionPeriod(Queue queue) {
        if (!queue.ownsTopic() && !stored(queue).isEmpty()) {
            return stored(queue);
        }
        long expiryMicros = queue.topic().options().messageExpiryMicros();
        // SQS has no value for "never".
        return expiryMicros < 0 ? Long.toString(RETENTION_MAX_SECONDS) : seconds(expiryMicros, TimeUnit.MICROSECONDS);
    }

    private static String seconds(long amount, TimeUnit unit) {
        return Long.toString(unit.toSeconds(amount));
    }

    /** Whether a queue that has the present value needs no change to have the wanted one. */
    boolean isSame(String present, String wanted) {
        if (this == REDRIVE_POLICY && !present.isEmpty() && !wanted.isEmpty()) {
            return RedrivePolicy.parse(wanted).isSameAs(present);
        }
        return this == REDRIVE_ALLOW_POLICY
                ? RedriveAllowPolicy.parse(present).equals(RedriveAllowPolicy.parse(wanted))
                : present.equals(wanted);
    }
}
