// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.dev;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.ServerProcess;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class FreePortsTest {
    @Test
    @Timeout(120)
    void anotherProcessDoesNotGetAPortOnWhichNobodyListensYet() throws Exception {
        int mine = FreePorts.next();

        Process other = new ProcessBuilder(
                        ServerProcess.java(),
                        "-cp",
                        "target/classes:target/test-classes",
                        Taker.class.getName(),
                        Integer.toString(mine))
                .redirectErrorStream(true)
                .start();

        assertThat(new String(other.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip())
                .matches("\\d+")
                .isNotEqualTo(Integer.toString(mine));
        assertThat(FreePorts.isFree(mine)).isTrue();
    }

    /** Prints the first port that it gets, if it begins to search at the given one. */
    static final class Taker {
        private Taker() {}

        static void main(String[] arguments) throws IOException {
            System.out.println(FreePorts.nextFrom(Integer.parseInt(arguments[0])));
        }
    }
}
