// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.keptlog.claims.steps.CopyState;
import io.keptlog.claims.steps.DeadLetterActions;
import io.keptlog.claims.steps.LetterOwner;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.IdempotencyWindow;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.DeadLetterHeaders;
import io.keptlog.domain.claims.Progress.DeadLetter;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.HeaderKind;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Routing;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.send.ProduceService.Partitioning;
import io.keptlog.service.send.ProduceService.Pending;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Copies dead letters to their topic, and finds them there. After a failure some copies may be stored. Thread-safe. */
public final class DeadLetterService implements DeadLetterActions {
    private static final Logger LOG = LoggerFactory.getLogger(DeadLetterService.class);
    /** One call starts no further copy after this time. */
    private static final int COPYING_MAX_MILLIS = 1_000;

    private static final int OPENING_MAX_MILLIS = 5_000;
    private static final int CONFIRMING_MAX_MILLIS = 5_000;
    /** For at least so long, a copy whose outcome was unknown is recognised when it is made again. */
    private static final int REPEATS_KNOWN_SECONDS = 3_600;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ProduceService produce;
    private final BufferPool pool;

    public DeadLetterService(Catalog catalog, OpenLogs openLogs, ProduceService produce, BufferPool pool) {
        this.openLogs = openLogs;
        this.catalog = catalog;
        this.produce = produce;
        this.pool = pool;
    }

    @Override
    public List<Optional<DeadLetterCopy>> copyDeadLetters(
            TopicEntry topic, GroupEntry group, PartitionLog source, List<DeadLetter> letters) {
        TopicEntry target = DeadLetterTopics.require(catalog.state(), topic.streamId(), group);
        var move = new Move(topic, group, source, target);
        var deadline = Deadline.inMillis(COPYING_MAX_MILLIS);
        int copied = 0;
        try {
            do {
                move.append(letters.get(copied));
                copied++;
            } while (copied < letters.size() && !deadline.passed());
        } catch (KeptlogException e) {
            // Otherwise the next call begins with this message and reports its failure, and the earlier ones are not
            // copied again.
            if (copied == 0) {
                throw e;
            }
        }
        return letters.subList(0, copied).stream()
                .map(letter ->
                        Optional.ofNullable(move.appended.get(letter.offset())).map(move::await))
                .toList();
    }

    public void await(Pending pending) {
        ProduceService.Receipt _ = produce.await(pending);
    }

    @Override
    public long firstKeptCopy(int streamId, DeadLetterCopy.Partition place) {
        PartitionSpec partition = JobMessages.find(catalog.state(), streamId, place);
        if (partition == null) {
            partition = JobMessages.find(catalog.latest(), streamId, place);
        }
        if (partition != null) {
            long first = openLogs.require(
                            partition, Deadline.inMillis(COPYING_MAX_MILLIS), ErrorCode.TRANSIENT_NOT_ACCEPTED)
                    .status()
                    .firstOffset();
            // A group of that topic may still have older copies among its jobs.
            CarryLog carry = first == 0 ? null : openLogs.carryLog(catalog, partition);
            return carry == null
                    ? first
                    : carry.list(0, carry.endOfBatches(0, 1)).stream()
                            .mapToLong(CarryLog.Entry::offset)
                            .reduce(first, Math::min);
        }
        if (catalog.damage() != null) {
            throw new KeptlogException(
                    ErrorCode.CATALOG_FENCED, "The catalog is damaged, so the dead letter topic may still exist.");
        }
        return Long.MAX_VALUE;
    }

    @Override
    public LetterOwner ownerOf(int streamId, GroupEntry source, DeadLetterCopy.Partition place) {
        return LetterOwners.find(catalog, streamId, source, place);
    }

    @Override
    public Map<Long, CopyState> findCopies(
            PartitionSpec source, GroupEntry group, PartitionSpec place, Map<Long, Long> originals) {
        long[] offsets =
                originals.keySet().stream().mapToLong(Long::longValue).sorted().toArray();
        PartitionLog log =
                openLogs.require(place, Deadline.inMillis(OPENING_MAX_MILLIS), ErrorCode.TRANSIENT_NOT_ACCEPTED);
        var maker = new DeadLetterHeaders.Group(group.id(), group.name());
        var states = new HashMap<Long, CopyState>();
        List<Gap> _ = new JobMessages(catalog, openLogs, log, offsets, Map.of())
                .forEach((index, message, attributes) -> {
                    long original = Objects.requireNonNull(originals.get(offsets[index]));
                    states.put(
                            offsets[index],
                            DeadLetterHeaders.isCopyOf(attributes, source, maker, original)
                                    ? CopyState.PRESENT
                                    : CopyState.MISSING);
                });
        long first = log.status().firstOffset();
        Arrays.stream(offsets)
                .forEach(offset -> states.putIfAbsent(offset, offset < first ? CopyState.EXPIRED : CopyState.MISSING));
        return states;
    }

    private final class Move {
        private final TopicEntry topic;
        private final GroupEntry group;
        private final PartitionLog source;
        private final TopicEntry target;
        private final int partitionId;
        /** As in {@link DeadLetterCopy.Partition}. */
        private final int owner;

        private final Copier copier = newCopier();
        /** By the offset of the original. */
        private final Map<Long, Pending> appended = new HashMap<>();

        Move(TopicEntry topic, GroupEntry group, PartitionLog source, TopicEntry target) {
            this.topic = topic;
            this.group = group;
            this.source = source;
            this.target = target;
            this.partitionId = source.spec().ref().partitionId();
            this.owner = LetterOwners.ofNewLetter(group, target);
        }

        DeadLetterCopy await(Pending pending) {
            ProduceService.Receipt receipt = produce.await(pending);
            var place = new DeadLetterCopy.Partition(
                    target.id(), receipt.partition().partitionId(), receipt.incarnation(), owner);
            return new DeadLetterCopy(place, receipt.baseOffset());
        }

        void append(DeadLetter letter) {
            DeadLetterCopy earlier = letter.copy();
            List<Gap> gaps = new JobMessages(
                            catalog,
                            openLogs,
                            source,
                            new long[] {letter.offset()},
                            earlier == null ? Map.of() : Map.of(letter.offset(), earlier))
                    .forEach((index, message, original) -> append(letter, message, original));
            for (Gap gap : gaps) {
                if (gap.reason() == Gap.Reason.RECOVERY) {
                    throw new KeptlogException(
                            ErrorCode.TRANSIENT_NOT_ACCEPTED, "Message " + letter.offset() + " cannot be read yet.");
                }
                LOG.warn(
                        "A dead letter was gone before it could be copied: partition={} group={} offset={} gap={}",
                        source.spec().ref(),
                        group.id(),
                        letter.offset(),
                        gap);
            }
        }

        private void append(DeadLetter letter, RecordReader message, EventAttributes original) {
            EventAttributes attributes = attributes(letter, original);
            long incarnation = source.spec().incarnation();
            attributes = attributes.withRouting(new Routing.Origin(
                    topic.id(), partitionId, incarnation, group.id(), group.createdAtMicros(), letter.offset(), owner));
            String death = "keptlog-dead-letter " + incarnation + " " + group.id() + " " + letter.offset() + " "
                    + letter.mark() + " " + owner;
            appended.put(letter.offset(), copier.append(message, attributes, partitionId, target, death));
        }

        /** A message whose own headers leave no room must not hold up all later dead letters. */
        private EventAttributes attributes(DeadLetter letter, EventAttributes original) {
            try {
                return DeadLetterHeaders.added(original, topic.name(), group.name(), partitionId, letter);
            } catch (KeptlogException full) {
                LOG.warn(
                        "A dead letter is copied without the headers of its origin: partition={} group={} offset={}: {}",
                        source.spec().ref(),
                        group.id(),
                        letter.offset(),
                        full.reason());
                return DeadLetterHeaders.removed(original);
            }
        }
    }

    public Copier newCopier() {
        return new Copier();
    }

    /** Appends a batch of messages to other topics, and keeps the order of each key. For one thread. */
    public final class Copier {
        private record Key(int topicId, ByteString key) {}

        private final Map<Key, Pending> newestByKey = new HashMap<>();

        private Copier() {}

        /**
         * Appends a message with its id, and with these attributes. It is persisted when {@link DeadLetterService#await} returns.
         *
         * @param partitionId where it is now, which chooses its partition unless it has a key
         * @param identity a repetition with the same one finds the first copy, and appends nothing
         */
        public Pending append(
                RecordReader message, EventAttributes attributes, int partitionId, TopicEntry target, String identity) {
            byte[] bytes = attributes.key();
            Key key = bytes == null ? null : new Key(target.id(), ByteString.copyFrom(bytes));
            Pending earlier = newestByKey.get(key);
            if (earlier != null) {
                // A failover can lose an unconfirmed copy and store the next one. The repetition of the lost copy would
                // then come after it. On one node, this returns at once.
                var _ = earlier.appended().awaitReplicated(Deadline.inMillis(CONFIRMING_MAX_MILLIS));
            }
            Pending pending =
                    produce.whileOpen(target, open -> appendCopy(message, attributes, partitionId, open, identity));
            if (key != null) {
                newestByKey.put(key, pending);
            }
            return pending;
        }
    }

    private Pending appendCopy(
            RecordReader message, EventAttributes attributes, int partitionId, TopicEntry target, String identity) {
        // A partition forgets all of its keys after the window of the newest one.
        int windowSeconds = Math.max(REPEATS_KNOWN_SECONDS, IdempotencyWindow.seconds(target.options()));
        byte[] key = attributes.key();
        Partitioning partitioning = key != null
                ? new Partitioning.MessagesKey(key)
                : new Partitioning.PartitionId(
                        partitionId % Math.max(1, target.partitions().size()));
        int bytes = RecordLayout.HEADER_BYTES
                + message.headersLength()
                + message.payloadLength()
                + attributes.storedLength();
        try (var copy = new BatchBuilder(pool, bytes)) {
            copy.attributes(attributes);
            copy.begin();
            copyUserHeaders(message, copy);
            copy.payload(
                    bytes(message, message.payloadPosition(), message.payloadLength()), 0, message.payloadLength());
            copy.end(message.idHigh(), message.idLow(), message.originTimestampMicros());
            return produce.append(
                    produce.route(
                            new Identifier.Numeric(target.streamId()),
                            new Identifier.Numeric(target.id()),
                            partitioning,
                            Durability.PERSISTED),
                    copy.build().once(IdempotencyKey.of(identity.getBytes(UTF_8), 0, windowSeconds)));
        }
    }

    private static void copyUserHeaders(RecordReader message, BatchBuilder copy) {
        byte[] headers = bytes(message, message.headersPosition(), message.headersLength());
        if (message.headersForm() == RecordLayout.FORM_RAW) {
            copy.rawHeaders(headers, 0, headers.length);
            return;
        }
        ByteBuffer parts = ByteBuffer.wrap(headers).order(ByteOrder.LITTLE_ENDIAN);
        while (parts.hasRemaining()) {
            HeaderKind kind = HeaderKind.ofCode(parts.get()).orElseThrow();
            int length = parts.getInt();
            copy.headerPart(kind, headers, parts.position(), length);
            parts.position(parts.position() + length);
        }
    }

    private static byte[] bytes(RecordReader message, long position, int length) {
        return message.records().asSlice(position, length).toArray(ValueLayout.JAVA_BYTE);
    }
}
