// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.math.Stats;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.TestIssuer;
import io.keptlog.system.harness.TestTokens;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Sends of 1 × 1 KB at 64 connections with an outside token, beside those with a personal access token, on one server with 200 users. Many short
 * rounds alternate, so that a busy machine disturbs both alike. {@code -Dbench.rounds} sets their number.
 */
@Tag("bench")
class OutsideTokenCostIT {
    private static final int ROUNDS = Integer.getInteger("bench.rounds", 150);
    private static final int WARM_UP_ROUNDS = 100;
    private static final int CONNECTIONS = 64;
    private static final int USERS = 200;
    private static final double RATIO_MIN = 0.85;

    private static double perSecond(ClosedLoop loop) {
        return loop.run(CONNECTIONS, Duration.ofMillis(80), Duration.ofMillis(250))
                .perSecond();
    }

    @Test
    void anOutsideTokenCostsAtMostATwentieth(@TempDir(factory = TargetDirectory.class) Path data) {
        try (var issuer = new TestIssuer();
                var server = ServerProcess.startForMeasuring(
                        data,
                        "--keptlog.retention-interval=1s",
                        "--keptlog.issuers.company.url=" + issuer.url(),
                        "--keptlog.issuers.company.audience=keptlog")) {
            Client root = server.client();
            for (int i = 0; i < USERS; i++) {
                root.post(
                                "/users",
                                "{'username': 'user-%d', 'permissions': {'global': {'send_messages': true}}, 'identities': [{'issuer': 'company', 'claims': {'sub': 'pod-%<d'}}]}",
                                i)
                        .expect(200);
            }
            String topic = root.newTopic(1, "segment_size", "64MiB", "max_topic_size", "256MiB");
            // As long as that of a pod.
            String token = TestTokens.sign(issuer.claims("pod-7").claim("padding", "x".repeat(450)));
            List<ClosedLoop> loops = Stream.of(
                            token,
                            root.post("/users/user-7/personal-access-tokens", "{'name': 'bench'}")
                                    .text("/token"))
                    .map(bearer -> new Loops(server.port(), "Authorization: Bearer " + bearer + "\r\n")
                            .produce(topic, Loops.messages(1, 1024)))
                    .toList();
            double[][] rates = new double[2][ROUNDS];
            for (int round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
                for (int turn = 0; turn < 2; turn++) {
                    int which = Math.floorMod(round + turn, 2);
                    rates[which][Math.max(0, round)] = perSecond(loops.get(which));
                }
            }
            double[] ratios = IntStream.range(0, ROUNDS)
                    .mapToDouble(i -> rates[0][i] / rates[1][i])
                    .sorted()
                    .toArray();
            int margin = (int) Math.sqrt(ROUNDS);
            System.out.printf(
                    "outside token of %d characters %.0f/s, personal access token %.0f/s, median ratio %.3f (95 %% interval %.3f to %.3f)%n",
                    token.length(),
                    Stats.meanOf(rates[0]),
                    Stats.meanOf(rates[1]),
                    ratios[ROUNDS / 2],
                    ratios[ROUNDS / 2 - margin],
                    ratios[ROUNDS / 2 + margin]);
            assertThat(ratios[ROUNDS / 2]).isGreaterThanOrEqualTo(RATIO_MIN);
        }
    }
}
