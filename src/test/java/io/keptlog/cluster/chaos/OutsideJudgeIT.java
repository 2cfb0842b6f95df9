// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import static org.junit.jupiter.api.Assumptions.assumeFalse;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The judge's own tests, in Go: it accepts good histories, and rejects each of those that were broken on purpose. */
@Tag("release")
class OutsideJudgeIT {
    @Test
    void theJudgeRejectsBrokenHistoriesOnly() {
        String go = OutsideJudge.go();
        assumeFalse(go.isEmpty(), "Go or its library is missing");
        OutsideJudge.build(go, "vet", "./...");
        OutsideJudge.build(go, "test", "./...");
    }
}
