// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Collections;
import org.junit.jupiter.api.Test;

class FailureTextTest {
    private static RuntimeException deep(String message, Throwable cause) {
        var failure = new RuntimeException(message, cause);
        var frame =
                new StackTraceElement("com.example.shop.billing.Invoices", "m" + message.length(), "Invoices.java", 7);
        failure.setStackTrace(Collections.nCopies(500, frame).toArray(StackTraceElement[]::new));
        return failure;
    }

    @Test
    void aLongTraceKeepsEachCauseWithItsFirstFrames() {
        String detail = FailureText.detail(deep("outer", deep("x".repeat(50_000), deep("the root", null))));

        assertThat(detail.getBytes(UTF_8)).hasSizeBetween(4 << 10, 8 << 10);
        assertThat(detail).containsSubsequence("outer\n\tat ", "\t...\n", "xxx\n\tat ", "the root\n\tat ");
    }

    @Test
    void aHandlersOwnWordsNeedNoDetailUnlessTheyAreCutOrHaveACause() {
        assertThat(FailureText.detail(new RejectException("no address"))).isEmpty();
        assertThat(FailureText.detail(new RejectException("é".repeat(200)))).isEqualTo("é".repeat(200));
        assertThat(FailureText.detail(new RejectException("no address", deep("why", null))))
                .contains("Caused by: java.lang.RuntimeException: why");
    }
}
