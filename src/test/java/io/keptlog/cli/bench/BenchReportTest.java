// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.bench;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.cli.terminal.Output;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BenchReportTest {
    @TempDir
    Path directory;

    private static Plan plan(String durability, int connections) {
        return new Plan(Workload.PRODUCE, durability, "replicated", connections, 10, 100, 1, 0);
    }

    private static Measurement measured(String durability, int requests, long nanosEach) {
        var tally = new Tally();
        for (int i = 0; i < requests; i++) {
            tally.success(nanosEach);
        }
        tally.failure("503");
        return Measurement.of(plan(durability, 4), tally, 2_000_000_000L);
    }

    @Test
    void ratesAndLatenciesAreWhatWasCounted() {
        Measurement measured = measured("persisted", 1000, 2_000_000);
        assertThat(measured.requestsPerSecond()).isEqualTo(500);
        assertThat(measured.messagesPerSecond()).isEqualTo(5000);
        assertThat(measured.megabytesPerSecond()).isEqualTo(0.5);
        assertThat(measured.latency().p50()).isBetween(1_999L, 2_010L);
        assertThat(measured.failures()).containsEntry("503", 1L);
        assertThat(Output.json(measured))
                .startsWith(
                        "{\"workload\":\"produce\",\"durability\":\"persisted\",\"ack\":\"replicated\",\"connections\":4,"
                                + "\"batch\":10,\"payload_bytes\":100,\"partitions\":1,\"rate\":0.0,\"seconds\":2.0,\"requests\":1000,");
    }

    @Test
    void endToEndCountsRequestsAndMessagesSeparately() {
        var tally = new Tally();
        for (int message = 0; message < 200; message++) {
            tally.success(1_000);
        }
        var plan = new Plan(Workload.END_TO_END, "persisted", "none", 1, 10, 100, 1, 20);
        Measurement measured = Measurement.of(plan, tally, 1_000_000_000L);
        assertThat(measured.requestsPerSecond()).isEqualTo(20);
        assertThat(measured.messagesPerSecond()).isEqualTo(200);
        assertThat(BenchReport.row(measured)).contains(" none ").hasSameSizeAs(BenchReport.HEAD);
    }

    @Test
    void aLineOfJsonIsReadBackAndComparedWithTheSameLoadOnly() throws IOException {
        Path before = directory.resolve("before");
        Path after = directory.resolve("after");
        Files.writeString(before, Output.json(measured("persisted", 1000, 2_000_000)) + "\n");
        Files.writeString(
                after,
                Output.json(measured("replicated", 10, 5_000_000)) + "\n\n"
                        + Output.json(measured("persisted", 3000, 1_000_000)) + "\n");
        List<String> lines = BenchReport.compare(BenchReport.read(before), BenchReport.read(after));
        assertThat(lines).hasSize(3);
        assertThat(lines.getLast()).contains("throughput × 3.00", "p50 × 0.50");
    }

    @Test
    void aFileOfSomethingElseIsRefusedWithItsLine() throws IOException {
        Path file = Files.writeString(directory.resolve("other"), "\nnot a result\n");
        assertThatThrownBy(() -> BenchReport.read(file))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("line 2");
        Files.writeString(file, Output.json(measured("persisted", 1, 1)).replace("\"produce\"", "null"));
        assertThatThrownBy(() -> BenchReport.read(file)).hasMessageContainingAll("line 1", "workload");
    }

    @Test
    void aPlanThatCannotBeRunIsRefusedWithItsOption() {
        assertThatThrownBy(() -> plan("persisted", 0))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("--connections");
        assertThatThrownBy(() -> plan("often", 1))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("--durability");
    }

    @Test
    void aStampComesBackOutOfItsPayload() {
        String body = new String(Message.body(3, 2, 20, 123_456_789L), java.nio.charset.StandardCharsets.US_ASCII);
        String payload = body.replaceAll(".*\"payload\":\"([^\"]+)\".*", "$1");
        assertThat(Message.stampNanos(payload)).isEqualTo(123_456_789L);
    }
}
