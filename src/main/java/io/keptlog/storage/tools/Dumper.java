// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.tools;

import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.ScheduleStamp;
import io.keptlog.domain.message.Slice.RecordRun;
import io.keptlog.storage.CatalogJson.Mapper;
import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.frame.BlockTable;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.journal.JournalFile.Frame;
import io.keptlog.storage.journal.JournalRecovery;
import io.keptlog.storage.journal.JournalRecovery.ScannedFile;
import io.keptlog.storage.journal.OffsetRecord;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.CleanShutdownFile;
import io.keptlog.storage.log.format.EpochFile;
import io.keptlog.storage.log.format.EpochHistory;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.IndexFile;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.ProducerSnapshotFile;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.producer.ProducerState;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Stream;
import java.util.zip.DataFormatException;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;

/**
 * Dumps one file of a data directory; its name says which kind it is. Damage is a line of the dump, not an exception. Leaves out password
 * and token hashes.
 */
public final class Dumper {
    private static final int CHECKPOINT_SLOT_BYTES = 4096;
    private static final int INDEX_INCARNATION_AT = 16;
    private static final int INCARNATION_AT = 8;

    private final FileLayer files;
    private final Path file;
    private final Range range;
    private final Consumer<Map<String, Object>> sink;
    private long shown;

    private Dumper(FileLayer files, Path file, Range range, Consumer<Map<String, Object>> sink) {
        this.files = files;
        this.file = file;
        this.range = range;
        this.sink = sink;
    }

    /**
     * Which part of a file to dump. No number is negative.
     *
     * @param from first message offset of a segment, first entry of an index, first frame of a journal
     * @param count maximum number of frames or entries
     * @param messages whether to add a line for each message
     * @param payloadBytes how many bytes of each payload to show
     */
    public record Range(long from, long count, boolean messages, int payloadBytes) {}

    /**
     * @param sink takes the lines: names and values, in order. Values are numbers, strings, booleans, and lists and maps of these
     * @throws IOException the file cannot be read
     * @throws IllegalArgumentException this kind of file cannot be dumped
     */
    public static void dump(FileLayer files, Path file, Range range, Consumer<Map<String, Object>> sink)
            throws IOException {
        new Dumper(files, file, range, sink).dump();
    }

    private void dump() throws IOException {
        String name = String.valueOf(file.getFileName());
        if (PartitionPaths.logBase(file).isPresent()) {
            segment(PartitionPaths.logBase(file).getAsLong());
        } else if (PartitionPaths.indexBase(file).isPresent()) {
            index(PartitionPaths.indexBase(file).getAsLong());
        } else if (name.endsWith(".journal") || name.endsWith(".previous")) {
            journal();
        } else {
            switch (name) {
                case "checkpoint" -> checkpoint();
                case "epochs" -> epochs();
                case "producers" -> producers();
                case "clean" -> clean();
                default ->
                    throw new IllegalArgumentException("cannot dump " + name
                            + "; it must be a .log, .index, .journal or .previous file, or one named checkpoint, epochs,"
                            + " producers or clean");
            }
        }
    }

    /** Shows the header of a segment, its frames, the damaged ranges between them, and its end. */
    private void segment(long base) throws IOException {
        MemorySegment start = start();
        SegmentHeader header = SegmentHeader.read(start);
        sink.accept(
                header == null
                        ? Line.of("segment").with("damaged", true)
                        : Line.of("segment")
                                .with("partition", header.ref().toString())
                                .hex("incarnation", header.incarnation())
                                .with("base_offset", header.baseOffset())
                                .time("created", header.createdMicros()));
        long incarnation = header != null
                ? header.incarnation()
                : start.get(FrameHeader.U64, SegmentHeader.BYTES + FrameHeader.INCARNATION);
        try (FileFrameBytes bytes = FileFrameBytes.open(files, file)) {
            var scanner = new FrameScanner(bytes, incarnation);
            FrameScanner.Contents result = scanner.readAll(scanner.startOf(base), this::frame);
            for (FrameScanner.Hole hole : result.holes()) {
                sink.accept(Line.of("hole")
                        .with("position", hole.position())
                        .with("end_position", hole.endPosition())
                        .with("from_offset", hole.fromOffset())
                        .with("to_offset", hole.toOffset())
                        .name("stop", hole.stop()));
            }
            sink.accept(Line.of("end")
                    .with("position", result.endPosition())
                    .with("end_offset", result.end().endOffset())
                    .with("file_bytes", bytes.sizeBytes()));
        }
    }

    private void frame(FrameHeader header, int crc, long position, MemorySegment bytes) {
        if (header.endOffset() <= range.from() || shown >= range.count()) {
            return;
        }
        shown++;
        Line line = Line.of("frame")
                .with("position", position)
                .with("length", header.frameLength())
                .with("base_offset", header.baseOffset())
                .with("count", header.count())
                .time("append_time", header.appendTimeMicros())
                .with("epoch", header.epoch())
                .hex("header_crc", crc)
                .hex("previous", header.previous())
                .with("stable_offset", header.stableOffset());
        ProducerStamp producer = header.producer();
        if (producer != null) {
            line.with("producer_id", Long.toUnsignedString(producer.producerId()))
                    .with("producer_epoch", Integer.toUnsignedLong(producer.epoch()))
                    .with("producer_sequence", producer.sequence());
        }
        IdempotencyKey once = header.idempotencyKey();
        if (once != null) {
            line.with("idempotency_key", String.format(Locale.ROOT, "%016x%08x", once.high(), once.low()));
        }
        ScheduleStamp schedule = header.schedule();
        if (schedule != null) {
            line.with("schedule_id", Long.toUnsignedString(schedule.id()))
                    .with(
                            "scheduled_for",
                            Instant.ofEpochMilli(schedule.timeMillis()).toString())
                    .with("missed", schedule.missed());
        }
        if (header.compression() != StoredCompression.NONE) {
            line.with("compression", header.compression().wireName())
                    .with("original_length", header.frameLength() + BlockTable.savedBytes(header, bytes));
        }
        if (header.afterGap()) {
            line.with("after_gap", true);
        }
        sink.accept(line);
        if (range.messages()) {
            messages(header, bytes);
        }
    }

    private void messages(FrameHeader header, MemorySegment frame) {
        MemorySegment body = header.body(frame);
        if (header.compression() == StoredCompression.NONE) {
            messages(header, body, header.baseOffset(), header.count());
            return;
        }
        try {
            BlockTable table = BlockTable.read(header, body);
            for (int block = 0; block < table.blocks(); block++) {
                messages(header, table.inflate(body, block), table.firstOffset(block), table.records(block));
            }
        } catch (DataFormatException e) {
            sink.accept(Line.of("message").with("damaged", true));
        }
    }

    private void messages(FrameHeader header, MemorySegment records, long firstOffset, int count) {
        var reader =
                new RecordReader(new RecordRun(records, firstOffset, count, header.appendTimeMicros(), header.epoch()));
        while (reader.next()) {
            if (reader.offset() < range.from()) {
                continue;
            }
            byte[] payload = reader.records()
                    .asSlice(reader.payloadPosition(), Math.min(range.payloadBytes(), reader.payloadLength()))
                    .toArray(ValueLayout.JAVA_BYTE);
            EventAttributes attributes = reader.attributes();
            byte[] key = attributes.key();
            JobOptions job = attributes.jobOptions();
            JobOptions.Name name = job.name();
            sink.accept(Line.of("message")
                    .with("offset", reader.offset())
                    .with("id", String.format(Locale.ROOT, "%016x%016x", reader.idHigh(), reader.idLow()))
                    .with("origin_timestamp", reader.originTimestampMicros())
                    .with("headers_length", reader.headersLength())
                    .withUnlessNull(
                            "key", key == null ? null : Base64.getEncoder().encodeToString(key))
                    .withUnlessNull(
                            "deliver_at",
                            attributes.deliverAtMillis() == EventAttributes.AT_ONCE
                                    ? null
                                    : Instant.ofEpochMilli(attributes.deliverAtMillis())
                                            .toString())
                    .withUnlessNull(JobOptions.EXPIRES, job.expiresText())
                    .withUnlessNull(
                            "meant_for",
                            job.meantForMillis() == JobOptions.ON_ARRIVAL
                                    ? null
                                    : Instant.ofEpochMilli(job.meantForMillis()).toString())
                    .withUnlessNull(name == null ? "name" : name.mode().wireName(), name == null ? null : name.text())
                    .withUnlessNull("batch_jobs", job.isLast() ? Integer.valueOf(job.batchJobs()) : null)
                    .withUnlessNull("content_type", attributes.contentType())
                    .withUnlessNull(
                            "event_headers",
                            attributes.headers().isEmpty()
                                    ? null
                                    : attributes.headers().size())
                    .with("payload_length", reader.payloadLength())
                    .with("payload", Base64.getEncoder().encodeToString(payload)));
        }
    }

    private void index(long base) throws IOException {
        long incarnation = start().get(FrameHeader.U64, INDEX_INCARNATION_AT);
        IndexFile.Content content = IndexFile.read(files, file, incarnation, base);
        if (content == null) {
            sink.accept(Line.of("index").with("damaged", true));
            return;
        }
        sink.accept(Line.of("index")
                .hex("incarnation", incarnation)
                .with("base_offset", base)
                .with("end_offset", content.summary().endOffset())
                .with("end_position", content.summary().endPosition())
                .with("entries", content.entries().size()));
        long number = 0;
        for (IndexFile.Entry entry : content.entries()) {
            if (number >= range.from() && number - range.from() < range.count()) {
                sink.accept(Line.of("entry")
                        .with("number", number)
                        .with("offset", entry.offset())
                        .with("position", entry.position())
                        .time("append_time", entry.appendTimeMicros()));
            }
            number++;
        }
    }

    private void checkpoint() throws IOException {
        MemorySegment bytes = start();
        for (int slot = 0; slot < 2; slot++) {
            Checkpoint found = Checkpoint.read(bytes, (long) slot * CHECKPOINT_SLOT_BYTES);
            Line line = Line.of("checkpoint").with("slot", slot);
            sink.accept(found == null ? line.with("valid", false) : describe(line, found));
        }
    }

    private static Line describe(Line line, Checkpoint found) {
        return line.with("sequence", found.sequence())
                .hex("incarnation", found.incarnation())
                .with("first_offset", found.firstOffset())
                .with("newest_segment", found.newestSegmentBase())
                .with("segment", found.segmentBase())
                .with("position", found.position())
                .with("persisted_end_offset", found.endOffset())
                .hex("last_header_crc", found.end().lastHeaderCrc())
                .with("epoch", found.end().epoch())
                .time("append_time", found.end().lastAppendTimeMicros())
                .with("producers", found.producers());
    }

    private void epochs() throws IOException {
        EpochHistory history = EpochFile.read(files, file, start().get(FrameHeader.U64, INCARNATION_AT));
        if (history == null) {
            sink.accept(Line.of("epochs").with("damaged", true));
            return;
        }
        for (EpochHistory.Entry entry : history.entries()) {
            sink.accept(Line.of("epoch").with("epoch", entry.epoch()).with("base_offset", entry.baseOffset()));
        }
    }

    private void producers() throws IOException {
        ProducerSnapshotFile.Content content =
                ProducerSnapshotFile.read(files, file, start().get(FrameHeader.U64, INCARNATION_AT));
        if (content == null) {
            sink.accept(Line.of("producers").with("damaged", true));
            return;
        }
        long keys = content.states().snapshot().keys().count();
        sink.accept(Line.of("producers")
                .withUnlessNull("idempotency_keys", keys == 0 ? null : keys)
                .with("segment", content.point().segmentBase())
                .with("position", content.point().position())
                .with("end_offset", content.point().chain().endOffset()));
        for (ProducerState producer : content.states().list()) {
            sink.accept(Line.of("producer").with("state", producer.toString()));
        }
    }

    private void clean() throws IOException {
        CleanShutdownFile marker = CleanShutdownFile.read(
                files, Objects.requireNonNull(file.toAbsolutePath().getParent()));
        sink.accept(Line.of("clean").with("partitions", marker.partitions().size()));
        marker.partitions()
                .forEach((partition, end) ->
                        sink.accept(describe(Line.of("clean_end").with("partition", partition.toString()), end)));
    }

    /** The first bytes of the file, filled up with zeros. */
    private MemorySegment start() throws IOException {
        MemorySegment bytes = ChecksummedFile.allocate(2 * CHECKPOINT_SLOT_BYTES);
        try (StoreFile in = files.open(file, FileLayer.Mode.READ)) {
            int _ = in.read(bytes, 0);
        }
        return bytes;
    }

    private void journal() throws IOException {
        try (var recovery = new JournalRecovery(files, List.of())) {
            journal(recovery.read(file));
        }
    }

    private void journal(ScannedFile scanned) throws IOException {
        sink.accept(Line.of("journal")
                .with("generation", scanned.generation())
                .name("verdict", scanned.verdict())
                .with("frames", scanned.frames().size())
                .with("beyond_damage", scanned.beyond().size())
                .with("persisted_frames", scanned.evidence())
                .with("end_position", scanned.endPosition())
                .withUnlessNull("detail", scanned.detail().isEmpty() ? null : scanned.detail()));
        var snapshot = new ByteArrayOutputStream();
        scanned.frames().plus(scanned.beyond()).read(frame -> journalFrame(frame, snapshot));
    }

    /** @param snapshot collects the parts of the snapshot: it is split at any byte, so it can only be read as a whole */
    private void journalFrame(Frame frame, ByteArrayOutputStream snapshot) {
        if (frame.kind() == Frame.Kind.SNAPSHOT) {
            snapshot.writeBytes(frame.payload());
        }
        if (frame.index() < range.from() || shown >= range.count()) {
            return;
        }
        shown++;
        sink.accept(Line.of("record")
                .with("index", frame.index())
                .name("kind", frame.kind())
                .with("stable", frame.stable())
                .with("bytes", frame.payload().length)
                .withUnlessNull(
                        "content",
                        switch (frame.kind()) {
                            case SNAPSHOT -> null;
                            case SNAPSHOT_END -> content(snapshot.toByteArray());
                            case RECORD -> content(frame.payload());
                        }));
    }

    /** A record as it can be shown, or null when it is empty or cannot be read. */
    private static @Nullable Object content(byte[] payload) {
        if (payload.length == 0) {
            return null;
        }
        try {
            return payload[0] == '{'
                    ? withoutSecrets(Mapper.read(payload, Map.class))
                    : OffsetRecord.decode(payload).stream().map(Dumper::offset).toList();
        } catch (JacksonException | IllegalArgumentException e) {
            return null;
        }
    }

    private static Line offset(OffsetRecord record) {
        return Line.of(record.type().name().toLowerCase(Locale.ROOT))
                .with("partition", record.incarnation().ref().toString())
                .hex("incarnation", record.incarnation().number())
                .name("consumer_kind", record.consumer().kind())
                .with("consumer_id", Integer.toUnsignedLong(record.consumer().id()))
                .withUnlessNull("consumer_name", record.consumer().name())
                .with("offset", record.offset());
    }

    private static Object withoutSecrets(Object value) {
        return switch (value) {
            case Map<?, ?> map -> {
                Map<String, Object> clean = new LinkedHashMap<>();
                map.forEach((name, member) -> {
                    String key = String.valueOf(name);
                    if (member != null) {
                        clean.put(key, isSecret(key) ? "(left out)" : withoutSecrets(member));
                    }
                });
                yield clean;
            }
            case List<?> list -> list.stream().map(Dumper::withoutSecrets).toList();
            default -> value;
        };
    }

    private static boolean isSecret(String name) {
        String lower = name.toLowerCase(Locale.ROOT);
        return Stream.of("hash", "digest", "sha256", "secret").anyMatch(lower::contains);
    }

    /** One line of a dump. */
    @SuppressWarnings("serial") // Never serialized.
    private static final class Line extends LinkedHashMap<String, Object> {
        static Line of(String what) {
            return new Line().with("what", what);
        }

        Line with(String name, Object value) {
            put(name, value);
            return this;
        }

        Line withUnlessNull(String name, @Nullable Object value) {
            return value == null ? this : with(name, value);
        }

        Line name(String name, Enum<?> value) {
            return with(name, value.name().toLowerCase(Locale.ROOT));
        }

        Line hex(String name, int value) {
            return with(name, String.format(Locale.ROOT, "%08x", value));
        }

        Line hex(String name, long value) {
            return with(name, String.format(Locale.ROOT, "%016x", value));
        }

        /** UTC, ISO 8601. */
        Line time(String name, long micros) {
            return with(name, Instant.EPOCH.plus(micros, ChronoUnit.MICROS).toString());
        }
    }
}
