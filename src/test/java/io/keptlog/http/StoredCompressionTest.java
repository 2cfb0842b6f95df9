// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class StoredCompressionTest extends EventsFixture {
    private static final List<String> LINES = IntStream.range(0, 500)
            .mapToObj(i -> "{\"level\":\"info\",\"message\":\"the order was paid and shipped\",\"order\":" + i + "}")
            .toList();

    private void choose(String compression, int status) {
        root.send(
                        "PUT",
                        topic,
                        "{\"options\": {\"stored_compression\": \"" + compression + "\"}}",
                        "Content-Type",
                        "application/json")
                .expect(status);
    }

    private double bytes(String member) {
        String[] size = root.get(topic).at("/" + member).asString().split(" ", -1);
        return Double.parseDouble(size[0]) * (size[1].equals("B") ? 1 : 1_000);
    }

    @Test
    void theOptionAppliesToTheNextBatchAndReadersSeeTheSameBytes() {
        root.get(topic).has("/options/stored_compression/value", "none");
        var sent = new ArrayList<String>();
        for (String compression : List.of("ZSTD", "none", "lz4")) {
            choose(compression, 204);
            double stored = bytes("size");
            double original = bytes("original_size");
            send("", "application/x-ndjson", String.join("\n", LINES)).expect(201);
            sent.addAll(LINES);
            double ratio = (bytes("size") - stored) / (bytes("original_size") - original);
            assertThat(ratio)
                    .isBetween(compression.equals("none") ? 0.99 : 0.01, compression.equals("none") ? 1.01 : 0.6);
        }
        root.get(topic).has("/options/stored_compression/value", "lz4");
        assertThat(payloads()).isEqualTo(sent);
    }

    @Test
    void aRepeatedRequestIsRecognisedInACompressedFrame() {
        choose("zstd", 204);
        for (int i = 0; i < 2; i++) {
            send("", "application/x-ndjson", String.join("\n", LINES), "Idempotency-Key", "once");
        }
        assertThat(payloads()).isEqualTo(LINES);
        assertThat(bytes("size")).isLessThan(bytes("original_size"));
    }

    @Test
    void anUnknownCompressionIsRefused() {
        choose("gzip", 400);
        root.get(topic).has("/options/stored_compression/value", "none");
    }
}
