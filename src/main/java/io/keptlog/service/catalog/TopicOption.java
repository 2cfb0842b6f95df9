// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.catalog;

import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Flags;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.catalog.IdempotencyWindow;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions.Compression;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The options of a topic, in the order in which clients see them. Each has a default, a parser that turns a client's text into the canonical
 * value ({@code "7 days"} into its number of microseconds), and a way to read the value from a topic.
 */
// The functions are stateless.
@SuppressWarnings("ImmutableEnumChecker")
public enum TopicOption {
    COMPRESSION_ALGORITHM(
            OptionKind.STRING,
            true,
            "none or gzip",
            "Stored and reported, but not applied; stored_compression compresses.",
            text -> Compression.parse(text).map(Compression::wireName),
            o -> o.compression().wireName()),
    MESSAGE_EXPIRY(
            OptionKind.UINT64,
            true,
            "a duration such as \"7 days\", \"unlimited\", or 0 for the server's default",
            "Age after which messages are deleted. They may stay a quarter of it longer, and while they lie after a stored offset.",
            text -> neverOr(text, Quantities.micros(text)),
            o -> Long.toUnsignedString(o.messageExpiryMicros())),
    MAX_TOPIC_SIZE(
            OptionKind.UINT64,
            true,
            "a size of at least segment_size such as \"10 GiB\", bytes, \"unlimited\", or 0 for the server's default",
            "Limit for all partitions together. The oldest segments are deleted as long as the rest still fills it.",
            text -> neverOr(text, Quantities.bytes(text)),
            o -> Long.toUnsignedString(o.maxTopicSizeBytes())),
    SEGMENT_SIZE(
            OptionKind.UINT64,
            false,
            "0 for the default, else a multiple of 512 from 1 MiB to 1 GiB",
            "Size at which a segment is sealed and the next one started; a larger batch gets a segment of its own.",
            text -> Quantities.bytes(text).flatMap(TopicOption::segmentSize),
            o -> Long.toString(o.segmentSizeBytes())),
    DURABILITY(
            OptionKind.STRING,
            false,
            "replicated or persisted",
            "What the success of a produce means."
                    + " With replicated, the messages survive a crash of the server; with persisted, a power failure as well.",
            TopicOption::durability,
            o -> o.durability().wireName()),
    CONSUMER_OFFSET_DURABILITY(
            OptionKind.STRING,
            false,
            "replicated or persisted",
            "What the success of an explicit offset store or delete means; independent of durability.",
            TopicOption::durability,
            o -> o.consumerOffsetDurability().wireName()),
    MESSAGES_REQUIRED_TO_SAVE(
            OptionKind.UINT32,
            false,
            "1 to " + TopicOption.MESSAGES_REQUIRED_TO_SAVE_MAX,
            "Number of unsynced messages that triggers an fsync in the background; does not affect acknowledgements.",
            text -> Quantities.number(text).flatMap(n -> within(n, 1, TopicOption.MESSAGES_REQUIRED_TO_SAVE_MAX)),
            o -> Integer.toString(o.messagesRequiredToSave())),
    SIZE_OF_MESSAGES_REQUIRED_TO_SAVE(
            OptionKind.UINT64,
            false,
            "bytes, at most 1 GiB; 0 = the default",
            "Number of unsynced bytes that triggers an fsync in the background; does not affect acknowledgements.",
            text -> Quantities.bytes(text)
                    .map(n -> n == 0 ? Limits.SIZE_REQUIRED_TO_SAVE_DEFAULT_BYTES : n)
                    .flatMap(n -> within(n, 1, TopicOption.SIZE_REQUIRED_TO_SAVE_MAX_BYTES)),
            o -> Long.toString(o.sizeRequiredToSaveBytes())),
    PREALLOCATE_SEGMENTS(
            OptionKind.BOOL,
            false,
            "true or false; if true, segment_size times partitions must be at most 64 GiB",
            "Whether to reserve the disk space of a whole segment when it is started.",
            text -> Flags.parse(text).map(String::valueOf),
            o -> Boolean.toString(o.preallocateSegments())),
    PARTITION_RESIZE_POLICY(
            OptionKind.STRING,
            false,
            "mutable or fixed",
            "Whether partitions can be added and removed later. With fixed, messages with the same key always go to the"
                    + " same partition.",
            text -> text.equals("mutable") || text.equals("fixed") ? Optional.of(text) : Optional.empty(),
            o -> o.hasFixedPartitions() ? "fixed" : "mutable"),
    /** Nothing is stored for it but whether it was set, because the stream's quorum policy decides. */
    REPLICATION_FACTOR(
            OptionKind.UINT32,
            false,
            "1, or in a cluster up to the stream's write_quorum",
            "The copies that the client needs at least. The reply has their real number, which the stream's"
                    + " write_quorum sets in a cluster.",
            text -> Optional.of("1"),
            o -> "1"),
    IDEMPOTENCY_WINDOW(
            OptionKind.UINT64,
            true,
            "a duration from 1 second to 30 days such as \"24h\", or 0 for the server's default",
            "How long a request that sends events is recognised by its Idempotency-Key."
                    + " In the topic of a queue, that is at least an hour, and a shorter window applies only to SQS and SNS."
                    + " Raising it does not bring back keys that have expired.",
            text -> Quantities.micros(text)
                    .filter(micros -> !Quantities.lacksUnit(text))
                    .flatMap(TopicOption::idempotencyWindow),
            o -> Long.toString(TimeUnit.SECONDS.toMicros(IdempotencyWindow.seconds(o)))),
    STORED_COMPRESSION(
            OptionKind.STRING,
            true,
            "none, lz4 or zstd",
            "How new messages are compressed in storage: none, lz4 or zstd. Readers get the bytes that were sent."
                    + " Stored messages stay as they are.",
            text -> StoredCompression.parse(text).map(StoredCompression::wireName),
            o -> o.storedCompression().wireName());

    private static final long SEGMENT_SIZE_MIN_BYTES = 1L << 20;
    private static final int SEGMENT_SIZE_MULTIPLE_BYTES = 512;
    /** The space that one topic may preallocate: segment_size × partitions. */
    private static final long PREALLOCATED_TOPIC_MAX_BYTES = 64L << 30;

    private static final int MESSAGES_REQUIRED_TO_SAVE_MAX = 16_777_216;
    private static final long SIZE_REQUIRED_TO_SAVE_MAX_BYTES = 1L << 30;

    private final String key = name().toLowerCase(Locale.ROOT);
    private final OptionKind kind;
    private final boolean updatable;
    private final String rule;
    private final String description;
    private final Function<String, Optional<String>> canonical;
    private final Function<TopicOptions, String> reader;

    TopicOption(
            OptionKind kind,
            boolean updatable,
            String rule,
            String description,
            Function<String, Optional<String>> canonical,
            Function<TopicOptions, String> reader) {
        this.kind = kind;
        this.updatable = updatable;
        this.rule = rule;
        this.description = description;
        this.canonical = canonical;
        this.reader = reader;
    }

    /**
     * Checks that the stream keeps as many copies as the new topic needs.
     *
     * @param copies the stream's write quorum; 1 on a single node
     */
    static void checkReplication(TopicSettings settings, int copies) {
        String wanted = settings.options().get(REPLICATION_FACTOR.key);
        if (wanted == null) {
            return;
        }
        long number = Quantities.number(wanted).orElse(0L);
        if (number < 1 || number > copies) {
            throw new KeptlogException(
                    ErrorCode.INVALID_REPLICATION_FACTOR,
                    "'replication_factor' must be from 1 to " + copies
                            + ", the number of copies that this stream keeps; got \"" + OptionsBlock.shown(wanted)
                            + "\". In a cluster, the stream's option write_quorum sets it.",
                    REPLICATION_FACTOR.key);
        }
    }

    /**
     * Refuses an expiry without a unit. Only Iggy's routes take one, as microseconds.
     *
     * @throws KeptlogException INVALID_OPTION_VALUE
     */
    public static void requireUnits(Map<String, String> options) {
        String expiry = options.get(MESSAGE_EXPIRY.key);
        if (expiry != null && Quantities.lacksUnit(expiry)) {
            throw invalid(MESSAGE_EXPIRY, expiry);
        }
    }

    static TopicOptions forCreation(TopicSettings settings, int partitionsCount) {
        TopicOptions options = change(TopicOptions.DEFAULT, settings, true);
        checkPreallocation(options, partitionsCount);
        return options;
    }

    /**
     * The options that a topic would have after a change, whose values are written as people write them.
     *
     * @throws KeptlogException what that change would throw, or what {@link #requireUnits} throws
     */
    public static TopicOptions withTyped(TopicOptions current, Map<String, String> changes) {
        requireUnits(changes);
        return changes.isEmpty() ? current : forUpdate(current, new TopicSettings(Map.of(), changes));
    }

    /** Options that the request does not name keep their value. */
    static TopicOptions forUpdate(TopicOptions current, TopicSettings settings) {
        return change(current, settings, false);
    }

    /**
     * As {@link #forUpdate}, but an option that cannot change may be named with the value that it has.
     *
     * @throws KeptlogException OPTION_NOT_UPDATABLE, INVALID_OPTION_VALUE
     */
    static TopicOptions asDeclared(TopicOptions current, Map<String, String> declared) {
        var changed = new TreeMap<>(declared);
        for (TopicOption option : values()) {
            String text = declared.get(option.key);
            String present = option.reader.apply(current);
            if (text == null || canonical(option, text).equals(present)) {
                changed.remove(option.key);
            } else if (!option.updatable) {
                throw new KeptlogException(
                        ErrorCode.OPTION_NOT_UPDATABLE,
                        "The topic has the " + option.key + " " + option.withUnit(present)
                                + ", which cannot be changed. Declare that value, or a new topic.",
                        option.key);
            }
        }
        return changed.isEmpty() ? current : forUpdate(current, new TopicSettings(Map.of(), changed));
    }

    /**
     * Returns the options with these keys as a new topic with these settings has them. An option that cannot change
     * stays as it is, and so does one for which {@link #wouldShorten} is true.
     */
    public static TopicOptions withDefaults(TopicOptions current, Set<String> keys, TopicSettings defaults) {
        var texts = new TreeMap<String, String>();
        var reset = new TreeSet<String>();
        for (TopicOption option : values()) {
            if (keys.contains(option.key) && canReset(option.key, current, defaults)) {
                String text = defaults.options().get(option.key);
                if (text == null) {
                    reset.add(option.key);
                } else {
                    texts.put(option.key, text);
                }
            }
        }
        var settings = new TopicSettings(Map.of(), texts, reset);
        return settings.isEmpty() ? current : forUpdate(current, settings);
    }

    /** Whether {@link #withDefaults} returns this option to its default. */
    public static boolean canReset(String key, TopicOptions current, TopicSettings defaults) {
        return valueOf(key.toUpperCase(Locale.ROOT)).updatable && !wouldShorten(key, current, defaults);
    }

    /** Whether this option is a duration, and a new topic with these settings has a shorter one. */
    public static boolean wouldShorten(String key, TopicOptions current, TopicSettings defaults) {
        TopicOption option = valueOf(key.toUpperCase(Locale.ROOT));
        return option.isDuration()
                && Long.compareUnsigned(option.micros(forCreation(defaults, 0)), option.micros(current)) < 0;
    }

    private long micros(TopicOptions options) {
        return Long.parseUnsignedLong(reader.apply(options));
    }

    /** The options that differ from their defaults, as people write them. */
    public static Map<String, String> written(TopicOptions options) {
        return written(options, TopicOptions.DEFAULT);
    }

    /** The options that differ from those of a new topic with these settings. */
    public static Map<String, String> written(TopicOptions options, TopicSettings defaults) {
        return written(options, forCreation(defaults, 0));
    }

    /** The options whose values differ from the others, as people write them. */
    public static Map<String, String> written(TopicOptions options, TopicOptions others) {
        var texts = new TreeMap<String, String>();
        for (TopicOption option : values()) {
            String value = option.reader.apply(options);
            if (!value.equals(option.reader.apply(others))) {
                texts.put(option.key, option.withUnit(value));
            }
        }
        return texts;
    }

    private String withUnit(String value) {
        if (kind != OptionKind.UINT64) {
            return value;
        }
        long amount = Long.parseUnsignedLong(value);
        if (amount == TopicOptions.UNLIMITED) {
            return "unlimited";
        }
        return isDuration() ? Quantities.writtenMicros(amount) : Quantities.writtenBytes(amount);
    }

    private boolean isDuration() {
        return this == MESSAGE_EXPIRY || this == IDEMPOTENCY_WINDOW;
    }

    /** Limits the preallocated space of one topic; also called when partitions are added later. */
    static void checkPreallocation(TopicOptions options, int partitionsCount) {
        if (options.preallocateSegments()
                && options.segmentSizeBytes() * partitionsCount > PREALLOCATED_TOPIC_MAX_BYTES) {
            throw invalid(PREALLOCATE_SEGMENTS, "true");
        }
    }

    private static TopicOptions change(TopicOptions current, TopicSettings settings, boolean creation) {
        OptionsBlock.check(settings.options());
        settings.options().keySet().forEach(key -> requireKnown(key, creation));
        if (!creation) {
            OptionsBlock.checkUpdate(settings.members(), settings.reset(), OptionSpec.TOPIC, Set.of("name"));
        }
        Map<TopicOption, String> values = new EnumMap<>(TopicOption.class);
        Set<String> explicit = new TreeSet<>(current.explicit());
        for (TopicOption option : values()) {
            values.put(option, option.reader.apply(current));
            String member = settings.members().get(option.key);
            if (member != null) {
                values.put(option, canonical(option, member));
                // 0 selects the server's default, so the client did not choose a value.
                if (member.equals("0")) {
                    explicit.remove(option.key);
                } else {
                    explicit.add(option.key);
                }
            }
            // The map takes precedence, because every request must send the members.
            String named = settings.options().get(option.key);
            if (named != null) {
                values.put(option, canonical(option, named));
                explicit.add(option.key);
            }
            if (settings.reset().contains(option.key)) {
                values.put(option, option.reader.apply(TopicOptions.DEFAULT));
                explicit.remove(option.key);
            }
        }
        if (value(values, PARTITION_RESIZE_POLICY).equals("fixed")) {
            explicit.remove(PARTITION_RESIZE_POLICY.key);
            explicit.add(TopicOptions.FIXED_PARTITIONS);
        }
        IdempotencyWindow.store(
                explicit, TimeUnit.MICROSECONDS.toSeconds(Long.parseLong(value(values, IDEMPOTENCY_WINDOW))));
        explicit.removeIf(stored -> stored.startsWith(TopicOptions.STORED_COMPRESSION));
        if (!value(values, STORED_COMPRESSION).equals(StoredCompression.NONE.wireName())) {
            explicit.add(TopicOptions.STORED_COMPRESSION + value(values, STORED_COMPRESSION));
        }
        return build(values, explicit);
    }

    private static void requireKnown(String key, boolean creation) {
        TopicOption option = Arrays.stream(values())
                .filter(o -> o.key.equals(key))
                .findFirst()
                .orElse(null);
        if (option == null) {
            throw key.equals("enforce_fsync")
                    ? OptionsBlock.unsupported(key, "Use durability and consumer_offset_durability instead.")
                    : OptionsBlock.unsupported(
                            key,
                            Arrays.stream(values())
                                    .filter(o -> creation || o.updatable)
                                    .map(o -> o.key)
                                    .collect(Collectors.joining(", ", "Allowed: ", ".")));
        }
        if (!creation && !option.updatable) {
            throw OptionsBlock.unsupported(key, "It can only be set when the topic is created.");
        }
    }

    private static String canonical(TopicOption option, String text) {
        String plain = option.kind == OptionKind.STRING ? text.strip().toLowerCase(Locale.ROOT) : text;
        return option.canonical.apply(plain).orElseThrow(() -> invalid(option, text));
    }

    private static TopicOptions build(Map<TopicOption, String> values, Set<String> explicit) {
        var options = new TopicOptions(
                Compression.parse(value(values, COMPRESSION_ALGORITHM)).orElseThrow(),
                Long.parseUnsignedLong(value(values, MESSAGE_EXPIRY)),
                Long.parseUnsignedLong(value(values, MAX_TOPIC_SIZE)),
                Long.parseLong(value(values, SEGMENT_SIZE)),
                Durability.parse(value(values, DURABILITY)).orElseThrow(),
                Durability.parse(value(values, CONSUMER_OFFSET_DURABILITY)).orElseThrow(),
                Integer.parseInt(value(values, MESSAGES_REQUIRED_TO_SAVE)),
                Long.parseLong(value(values, SIZE_OF_MESSAGES_REQUIRED_TO_SAVE)),
                Boolean.parseBoolean(value(values, PREALLOCATE_SEGMENTS)),
                explicit);
        if (Long.compareUnsigned(options.maxTopicSizeBytes(), options.segmentSizeBytes()) < 0) {
            throw new KeptlogException(
                    ErrorCode.INVALID_TOPIC_SIZE,
                    "max_topic_size must be at least segment_size, which is " + options.segmentSizeBytes()
                            + " bytes; got " + options.maxTopicSizeBytes() + ".",
                    MAX_TOPIC_SIZE.key);
        }
        return options;
    }

    private static String value(Map<TopicOption, String> values, TopicOption option) {
        return Objects.requireNonNull(values.get(option), option.key);
    }

    private static KeptlogException invalid(TopicOption option, String text) {
        return new KeptlogException(
                ErrorCode.INVALID_OPTION_VALUE,
                "Invalid value for option " + option.key + ": \"" + OptionsBlock.shown(text) + "\". Allowed: "
                        + option.rule + "." + (option.isDuration() ? Quantities.durationHint(text) : ""),
                option.key);
    }

    /**
     * The options of a create or update request.
     *
     * @param members options that the request's body has as members of their own, by key; 0 = the server's default
     * @param options those in the member {@code options}, which take precedence
     * @param reset keys of options that return to their default
     */
    public record TopicSettings(Map<String, String> members, Map<String, String> options, Set<String> reset) {
        public TopicSettings {
            members = Map.copyOf(members);
            options = Map.copyOf(options);
            reset = Set.copyOf(reset);
        }

        /** Of a request that creates a topic, or an update by a client of Iggy 0.9 or older. */
        public TopicSettings(Map<String, String> members, Map<String, String> options) {
            this(members, options, Set.of());
        }

        public boolean isEmpty() {
            return members.isEmpty() && options.isEmpty() && reset.isEmpty();
        }
    }

    private static Optional<String> durability(String text) {
        return Durability.parse(text).map(Durability::wireName);
    }

    /** 0 and the words for it select the server's default, which is "no limit". */
    private static Optional<String> neverOr(String text, Optional<Long> value) {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "never", "unlimited", "none", "default", "server_default" -> Optional.of(Long.toUnsignedString(-1));
            default -> value.map(n -> Long.toUnsignedString(n == 0 ? -1 : n));
        };
    }

    /** In whole seconds, rounded up. */
    private static Optional<String> idempotencyWindow(long micros) {
        long second = TimeUnit.SECONDS.toMicros(1);
        long wanted = micros == 0 ? IdempotencyWindow.DEFAULT_SECONDS * second : micros;
        return within(wanted, second, IdempotencyWindow.MAX_SECONDS * second)
                .map(valid -> Long.toString(Math.ceilDiv(wanted, second) * second));
    }

    private static Optional<String> segmentSize(long bytes) {
        if (bytes == 0) {
            return Optional.of(Long.toString(Limits.SEGMENT_SIZE_DEFAULT_BYTES));
        }
        return bytes % SEGMENT_SIZE_MULTIPLE_BYTES != 0
                ? Optional.empty()
                : within(bytes, SEGMENT_SIZE_MIN_BYTES, Limits.SEGMENT_SIZE_MAX_BYTES);
    }

    private static Optional<String> within(long value, long min, long max) {
        return value < min || value > max ? Optional.empty() : Optional.of(Long.toString(value));
    }

    /**
     * The value of an option.
     *
     * @param kind string, bool, uint32 or uint64
     * @param value canonical
     * @param explicit whether a client set it; otherwise it is the server's default
     * @param declaredBy "code" or "file" if one of those has set this option of a group, and otherwise null
     */
    public record OptionValue(
            String key,
            String kind,
            String value,
            boolean explicit,
            @Nullable String declaredBy) {
        public OptionValue(String key, String kind, String value, boolean explicit) {
            this(key, kind, value, explicit, null);
        }

        /** @param copies how many copies the topic's stream keeps */
        public static List<OptionValue> of(TopicOptions options, int copies) {
            return Arrays.stream(TopicOption.values())
                    .map(o -> new OptionValue(
                            o.key,
                            o.kind.wireName(),
                            o == REPLICATION_FACTOR ? Integer.toString(copies) : o.reader.apply(options),
                            options.explicit().contains(o.key)
                                    || (o == PARTITION_RESIZE_POLICY && options.hasFixedPartitions())))
                    .toList();
        }

        /** The options of a stream, which has only those that a client set. */
        public static List<OptionValue> of(Map<String, String> named) {
            return named.entrySet().stream()
                    .sorted(Map.Entry.comparingByKey())
                    .map(e -> new OptionValue(
                            e.getKey(), StreamOptions.kind(e.getKey()).wireName(), e.getValue(), true))
                    .toList();
        }
    }

    /**
     * An option that exists.
     *
     * @param kind string, bool, uint32 or uint64
     * @param defaultValue the value's bytes, numbers little-endian
     * @param updatable whether it can be changed later, and returned to its default
     */
    public record OptionSpec(String key, String kind, byte[] defaultValue, String description, boolean updatable) {
        public static final List<OptionSpec> TOPIC = Arrays.stream(TopicOption.values())
                .map(o ->
                        new OptionSpec(o.key, o.kind, o.reader.apply(TopicOptions.DEFAULT), o.description, o.updatable))
                .toList();

        OptionSpec(String key, OptionKind kind, String defaultValue, String description, boolean updatable) {
            this(key, kind.wireName(), kind.encode(defaultValue), description, updatable);
        }
    }

    /** The type of an option's value. As bytes, numbers are little-endian, a bool is one byte, and text is UTF-8. */
    enum OptionKind {
        STRING,
        BOOL,
        UINT32,
        UINT64;

        String wireName() {
            return name().toLowerCase(Locale.ROOT);
        }

        private static byte[] littleEndian(String number, int bytes) {
            ByteBuffer all = ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN);
            return Arrays.copyOf(all.putLong(Long.parseUnsignedLong(number)).array(), bytes);
        }

        byte[] encode(String canonical) {
            return switch (this) {
                case STRING -> canonical.getBytes(StandardCharsets.UTF_8);
                case BOOL -> new byte[] {(byte) (canonical.equals("true") ? 1 : 0)};
                case UINT32 -> littleEndian(canonical, Integer.BYTES);
                case UINT64 -> littleEndian(canonical, Long.BYTES);
            };
        }
    }
}
