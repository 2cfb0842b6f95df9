// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.send;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ServerTestConfiguration;
import io.keptlog.http.codec.ProduceCodec;
import io.keptlog.http.edge.ErrorAdviceFixture;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.send.EventSendService;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.context.TestComponent;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** The headers of an idempotent producer, from the request to the reply, on a log in memory. */
class IdempotentProduceTest {
    private static final String[] TO_PARTITION_0 = {"Keptlog-Partition", "0"};

    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    private final Endpoint endpoint = new Endpoint(server);
    private final Client client = new Client(
            ServerTestConfiguration.transport(
                    MockMvcBuilders.standaloneSetup(endpoint)
                            .setControllerAdvice(ErrorAdviceFixture.advice())
                            .build(),
                    "127.0.0.1"),
            null);

    /** Produce without users. */
    @RestController
    @TestComponent
    static final class Endpoint {
        private final ProduceHandler handler;
        private Runnable check = () -> {};

        Endpoint(ServiceFixture server) {
            handler = new ProduceHandler(
                    new ProduceCodec(2_000_000, new BufferPool(), server.clock),
                    server.produce,
                    new EventSendService(server.catalogStore, server.produce, new BufferPool(), server.clock),
                    new Confirmations(ArchiveService.NONE));
        }

        @PostMapping("/messages")
        void send(HttpServletRequest request, HttpServletResponse response) throws Exception {
            CallerCheck caller = new CallerCheck() {
                @Override
                public void ifOld() {
                    check.run();
                }
            };
            var at = new ResourceAccess.Topic(new Identifier.Numeric(0), new Identifier.Numeric(0));
            ScopedValue.where(CallerCheck.CURRENT, caller).call(() -> {
                handler.serve(at, request, response);
                return true;
            });
        }
    }

    @BeforeEach
    void topic() {
        server.aTopic(1, Map.of());
    }

    private long stored() {
        return server.log(0).status().endOffset();
    }

    /** Sends with the producer's id, epoch and sequence, separated by spaces; "-" leaves one out. */
    private Reply send(String producer, String type, String body, String... headers) {
        var all = new ArrayList<>(List.of("Content-Type", type));
        all.addAll(List.of(headers));
        String[] names = {"Id", "Epoch", "Sequence"};
        String[] values = producer.split(" ", -1);
        for (int i = 0; i < names.length; i++) {
            if (!values[i].equals("-")) {
                all.addAll(List.of("Keptlog-Producer-" + names[i], values[i]));
            }
        }
        return client.send("POST", "/messages", body, all.toArray(String[]::new));
    }

    private Reply produce(String producer, String... payloads) {
        return send(producer, Client.JSON, Client.batch(0, payloads));
    }

    @ParameterizedTest
    @ValueSource(strings = {"application/json", "application/octet-stream", "application/x-ndjson"})
    void aBodyWhoseSenderMayNotSendAnyMoreWhenItHasArrivedIsNotStored(String type) {
        endpoint.check = () -> {
            throw new KeptlogException(ErrorCode.UNAUTHORIZED, "not any more");
        };
        send("- - -", type, Client.batch(0, "late"), TO_PARTITION_0).refused(403);
        assertThat(stored()).isZero();
    }

    @Test
    void aRetryIsAnsweredWith200AndTheFirstConfirmation() {
        Reply first = produce("7 1 0", "a", "b").expect(201);
        Reply again = produce("7 1 0", "a", "b").expect(200);
        assertThat(again.json()).isEqualTo(first.json());
        assertThat(again.header("Iggy-Durability")).isEqualTo("replicated");
        assertThat(stored()).isEqualTo(2);
    }

    @Test
    void aRetryWaitsForTheDurabilityThatItAsksFor() {
        produce("7 1 0", "a").expect(201);
        assertThat(server.log(0).syncTarget().persistedEnd()).isZero();
        send("7 1 0", Client.JSON, Client.batch(0, "a"), "Keptlog-Durability", "persisted")
                .expect(200)
                .has("/confirmations/0/stored_in", "stable_storage");
        assertThat(server.log(0).syncTarget().persistedEnd()).isEqualTo(1);
    }

    @Test
    void withoutAnAckARetryIsAcceptedAndNotStoredAgain() {
        for (int i = 0; i < 2; i++) {
            Reply reply = client.send(
                    "POST",
                    "/messages?ack=none",
                    Client.batch(0, "a"),
                    "Content-Type",
                    Client.JSON,
                    "Keptlog-Producer-Id",
                    "7",
                    "Keptlog-Producer-Epoch",
                    "1",
                    "Keptlog-Producer-Sequence",
                    "0");
            assertThat(reply.expect(202).text()).isEmpty();
        }
        assertThat(stored()).isEqualTo(1);
    }

    @Test
    void ofAPartlyOldRequestTheRestIsStored() {
        produce("7 1 0", "a", "b").expect(201);
        produce("7 1 1", "b", "c", "d")
                .expect(201)
                .has("/confirmations/0/base_offset", 2)
                .has("/confirmations/0/end_offset", 4);
    }

    @Test
    void aGapAndAnOlderEpochAre409WithWhatIsExpected() {
        produce("7 2 0", "a", "b").expect(201);
        produce("7 2 3", "d").refused(409, 409, "sequence_gap").has("/expected_sequence", 2);
        produce("7 1 2", "c").refused(409, 409, "producer_fenced").has("/current_epoch", 2);
    }

    @Test
    void theLargestNumbersAreExact() {
        String largest = "18446744073709551615 4294967295 ";
        produce(largest + "18446744073709551614", "a").expect(201);
        produce(largest + "18446744073709551614", "a").expect(200);
        produce(largest + "18446744073709551615", "b").refused(400).has("/field", "Keptlog-Producer-Sequence");
        produce("9 0 9007199254740993", "a").expect(201);
        produce("9 0 18446744073709551614", "a").refused(409).has("/expected_sequence", 9007199254740994L);
    }

    @ParameterizedTest
    @CsvSource({
        "- 1 0, Id",
        "7 - 0, Epoch",
        "7 1 -, Sequence",
        "7 - -, Epoch",
        "- - 5, Id",
        "0 1 0, Id",
        "18446744073709551616 1 0, Id",
        "-1 1 0, Id",
        "seven 1 0, Id",
        "' 1 0', Id",
        "7 4294967296 0, Epoch",
        "7 -1 0, Epoch",
        "7 1e3 0, Epoch",
        "7 1 -1, Sequence",
        "7 1 1.0, Sequence",
        "7 1 18446744073709551616, Sequence"
    })
    void whatIsNotThreeExactNumbersIsRefusedByName(String producer, String field) {
        produce(producer, "a").refused(400).has("/field", "Keptlog-Producer-" + field);
        assertThat(stored()).isZero();
    }

    @Test
    void aBalancedRequestIsRefusedInEveryForm() {
        String balanced = Client.json("{'kind': 'balanced', 'value': ''}");
        send("7 1 0", Client.JSON, Client.batch(balanced, List.of("a")))
                .refused(400)
                .has("/field", "partitioning");
        for (String type : List.of(Client.BYTES, Client.NDJSON)) {
            send("7 1 0", type, "a\n").refused(400).has("/field", "Keptlog-Partition");
        }
        assertThat(stored()).isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"Keptlog-Partition", "Keptlog-Key"})
    void bytesAreIdempotentWithAPartitionOrAKey(String header) {
        send("7 1 0", Client.BYTES, "a", header, "0").expect(201);
        send("7 1 0", Client.BYTES, "a", header, "0").expect(200);
        assertThat(stored()).isEqualTo(1);
    }

    private Reply lines(int from, int count) {
        String lines = IntStream.range(from, from + count)
                .mapToObj(i -> "line " + i + "\n")
                .collect(Collectors.joining());
        return send("7 1 " + from, Client.NDJSON, lines, TO_PARTITION_0);
    }

    @Test
    void theSequenceOfLinesCountsOnOverTheBatches() {
        lines(0, 2500).expect(201).has("/stored_lines", 2500);
        lines(0, 2500)
                .expect(200)
                .has("/confirmations/0/base_offset", 0)
                .has("/confirmations/0/end_offset", 2500)
                .has("/stored_lines", 2500);
        lines(1200, 2000).expect(201).has("/confirmations/0/end_offset", 3200);
        assertThat(stored()).isEqualTo(3200);
        lines(3201, 1).refused(409).has("/expected_sequence", 3200).has("/stored_lines", 0);
    }

    private Reply keyed(int sequence, String key, String lines) {
        return send("7 0 " + sequence, Client.NDJSON, lines, "Keptlog-Key", key);
    }

    @Test
    void otherPayloadsUnderAUsedSequenceAreRefusedWhenAKeyChoseThePartition() {
        keyed(0, "alice", "a\nb").expect(201);
        for (String other : List.of("x", "a\nx", "x\nb\nc")) {
            keyed(0, "bob", other).refused(409, 409, "sequence_reused").has("/partition_id", 0);
        }
        send("7 0 1", Client.BYTES, "x", "Keptlog-Key", "bob").refused(409);
        assertThat(stored()).isEqualTo(2);

        keyed(0, "alice", "a\nb").expect(200);
        keyed(1, "alice", "b\nc\nd").expect(201).has("/confirmations/0/base_offset", 2);
        assertThat(stored()).isEqualTo(4);
        keyed(9, "alice", "a\nb").refused(409, 409, "sequence_gap").has("/partition_id", 0);
    }

    @Test
    void anOldSequenceIsComparedAlthoughOthersWroteInBetween() {
        for (int i = 0; i < 20; i++) {
            keyed(i, "alice", "m" + i).expect(201);
            produce("- - -", "other").expect(201);
        }
        keyed(3, "alice", "m3\nm4").expect(200);
        keyed(3, "bob", "x").refused(409, 409, "sequence_reused");
    }

    @Test
    void otherPayloadsUnderAUsedSequenceAreRefusedInANamedPartition() {
        produce("7 0 0", "a", "b").expect(201);
        produce("7 0 0", "a", "b").expect(200);
        produce("7 0 0", "a", "x").refused(409, 409, "sequence_reused");
        produce("7 0 1", "x", "c").refused(409, 409, "sequence_reused");
        send("7 0 1", Client.NDJSON, "x\nc", "Keptlog-Partition", "0", "Keptlog-Expected-Offset", "1")
                .refused(409, 409, "sequence_reused");
        assertThat(stored()).isEqualTo(2);
        send("7 0 1", Client.NDJSON, "b\nc", "Keptlog-Partition", "0", "Keptlog-Expected-Offset", "1")
                .expect(201);
    }
}
