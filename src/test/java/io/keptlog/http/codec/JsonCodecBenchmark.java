// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.PartitionContext;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.RecordRun;
import io.keptlog.http.codec.MessageIds.RandomIds;
import io.keptlog.http.codec.ProduceCodec.ProduceBody;
import io.keptlog.service.read.PollService.Polled;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.lang.reflect.Method;
import java.math.BigInteger;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Function;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Warmup;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.json.JsonMapper;

/**
 * What our own JSON code is worth beside Jackson (docs/adr/0118), for 1,000 messages of about 256 bytes. JMH runs each method alone, and
 * {@link #main} lets them take turns.
 */
@State(Scope.Thread)
@Fork(
        value = 1,
        jvmArgs = {"--enable-native-access=ALL-UNNAMED"})
@Warmup(iterations = 3, time = 1)
@Measurement(iterations = 5, time = 1)
public class JsonCodecBenchmark {
    private static final int MESSAGES = 1000;
    private static final int PAYLOAD_BYTES = 256;
    private static final int TURNS = 21;
    private static final int CALLS_PER_TURN = 50;
    private static final String EVENT =
            """
            {"order":1039,"time":"2026-01-05T10:15:30Z","customer":{"id":"c-20417","email":"ada@example.org"},"paid":true,"total":59.9,\
            "items":[{"sku":"A-100","count":2,"price":19.95},{"sku":"B-7","count":1,"price":20.0}],"note":"Please leave it at the door."}""";

    private final BufferPool pool = new BufferPool();
    private final ProduceCodec codec = new ProduceCodec(2_000_000, pool, InstantSource.system());
    private final PollWriter writer = new PollWriter(pool);
    private final JsonFactory factory = JsonFactory.builder().build();
    private final JsonMapper mapper = JsonMapper.builder().build();
    private final RandomIds ids = new RandomIds();
    private final MessageIds id = new MessageIds();
    private final Arena arena = Arena.ofShared();
    private final byte[] body = body();
    private final byte[] event = Arrays.copyOf(EVENT.getBytes(UTF_8), EVENT.length() + JsonScanner.SLACK_BYTES);
    private Slice slice = StoredMessage.sliceOf();

    /** Prints the thread's processor time for one call of each method, as the median of 21 turns after as many for the compiler. */
    public static void main(String[] args) throws ReflectiveOperationException {
        var state = new JsonCodecBenchmark();
        state.store();
        ThreadMXBean clock = ManagementFactory.getThreadMXBean();
        var micros = new TreeMap<String, List<Long>>();
        for (int turn = 0; turn < 2 * TURNS; turn++) {
            for (Method method : JsonCodecBenchmark.class.getMethods()) {
                if (method.isAnnotationPresent(Benchmark.class)) {
                    long began = clock.getCurrentThreadCpuTime();
                    for (int call = 0; call < CALLS_PER_TURN; call++) {
                        method.invoke(state);
                    }
                    micros.computeIfAbsent(method.getName(), name -> new ArrayList<>())
                            .add((clock.getCurrentThreadCpuTime() - began) / CALLS_PER_TURN / 1_000);
                }
            }
        }
        micros.forEach((name, all) -> {
            List<Long> warm = all.stream().skip(TURNS).sorted().toList();
            System.out.println(
                    name + ": " + warm.get(TURNS / 2) + " us (" + warm.getFirst() + " to " + warm.getLast() + ")");
        });
        state.free();
    }

    @Setup
    public void store() {
        try (ProduceBody taken = codec.readJson(new ByteArrayInputStream(body), body.length, bytes -> {})) {
            RecordRun heap = StoredMessage.runOf(taken.batch(), 1_000_000, 1_700_000_000_000_000L);
            MemorySegment mapped = arena.allocate(heap.records().byteSize());
            mapped.copyFrom(heap.records());
            slice = StoredMessage.sliceOf(
                    new RecordRun(mapped, heap.firstOffset(), heap.count(), heap.appendTimeMicros(), 1));
        }
    }

    @TearDown
    public void free() {
        arena.close();
    }

    private static byte[] body() {
        var random = new Random(42);
        var text = new StringBuilder("{\"partitioning\":{\"kind\":\"balanced\",\"value\":\"\"},\"messages\":[");
        for (int i = 0; i < MESSAGES; i++) {
            byte[] payload = new byte[PAYLOAD_BYTES];
            random.nextBytes(payload);
            text.append(i == 0 ? "" : ",")
                    .append("{\"payload\":\"")
                    .append(Base64.getEncoder().encodeToString(payload))
                    .append("\"}");
        }
        return text.append("]}").toString().getBytes(UTF_8);
    }

    @Benchmark
    public long parseByHand() {
        try (ProduceBody taken = codec.readJson(new ByteArrayInputStream(body), body.length, bytes -> {})) {
            return taken.batch().bodyCrc();
        }
    }

    /** Creates no object for a message but its decoded payload. */
    @Benchmark
    public long parseByJackson() {
        return stream(JsonParser::getBinaryValue);
    }

    @Benchmark
    public long parseByJacksonWithTheJdksBase64() {
        return stream(parser -> Base64.getDecoder().decode(parser.getString()));
    }

    /** A send checks whether each event is JSON. */
    @Benchmark
    public long checkByHand() {
        var place = new Place();
        long ends = 0;
        for (int i = 0; i < MESSAGES; i++) {
            var json = new JsonScanner(event, EVENT.length(), place);
            json.skipValue();
            json.requireEnd();
            ends += json.position();
        }
        return ends;
    }

    @Benchmark
    public long checkByJackson() {
        long ends = 0;
        for (int i = 0; i < MESSAGES; i++) {
            try (JsonParser parser = factory.createParser(ObjectReadContext.empty(), event, 0, EVENT.length())) {
                parser.nextToken();
                ends += parser.skipChildren().nextToken() == null ? 1 : 0;
            }
        }
        return ends;
    }

    private long stream(Function<JsonParser, byte[]> decoder) {
        try (JsonParser parser = factory.createParser(ObjectReadContext.empty(), new ByteArrayInputStream(body));
                var batch = new BatchBuilder(pool, body.length)) {
            parser.nextToken();
            while (parser.nextToken() != JsonToken.END_OBJECT) {
                boolean messages = parser.currentName().equals("messages");
                parser.nextToken();
                if (!messages) {
                    parser.skipChildren();
                    continue;
                }
                while (parser.nextToken() != JsonToken.END_ARRAY) {
                    streamMessage(parser, batch, decoder);
                }
            }
            return batch.build().bodyCrc();
        }
    }

    private void streamMessage(JsonParser parser, BatchBuilder batch, Function<JsonParser, byte[]> decoder) {
        byte[] payload = new byte[0];
        while (parser.nextToken() != JsonToken.END_OBJECT) {
            boolean isPayload = parser.currentName().equals("payload");
            parser.nextToken();
            if (isPayload) {
                payload = decoder.apply(parser);
            } else {
                parser.skipChildren();
            }
        }
        batch.begin();
        batch.payload(payload, 0, payload.length);
        ids.next(id);
        batch.end(id.high(), id.low(), 1);
    }

    @Benchmark
    public long writeByHand() throws IOException {
        writer.writeJson(
                new Polled(0, new PartitionContext(1), slice, 1_000_999, null), OutputStream.nullOutputStream());
        return slice.count();
    }

    record Header(
            long checksum,
            BigInteger id,
            long offset,
            long timestamp,
            long origin_timestamp,
            int user_headers_length,
            int payload_length,
            int reserved) {}

    record Message(Header header, byte[] payload, List<String> user_headers) {}

    record Reply(int partition_id, long current_offset, int count, List<Message> messages, long epoch) {}

    @Benchmark
    public long writeByObjectMapper() {
        var messages = new ArrayList<Message>(slice.count());
        for (RecordRun run : slice.runs()) {
            var reader = new RecordReader(run);
            while (reader.next()) {
                var header = new Header(
                        Integer.toUnsignedLong(reader.crc()),
                        StoredMessage.u128(reader.idHigh(), reader.idLow()),
                        reader.offset(),
                        reader.timestampMicros(),
                        reader.originTimestampMicros(),
                        reader.headersLength(),
                        reader.payloadLength(),
                        0);
                byte[] payload = reader.records()
                        .asSlice(reader.payloadPosition(), reader.payloadLength())
                        .toArray(ValueLayout.JAVA_BYTE);
                messages.add(new Message(header, payload, List.of()));
            }
        }
        mapper.writeValue(OutputStream.nullOutputStream(), new Reply(0, 1_000_999, messages.size(), messages, 1));
        return messages.size();
    }
}
