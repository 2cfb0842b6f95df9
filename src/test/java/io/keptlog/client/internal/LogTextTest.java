// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Throwables;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class LogTextTest {
    @Test
    void noMessageOfAFailureCanForgeALineOrControlTheTerminal() {
        var cause = new IOException("a\nERROR forged");
        var failure = new IllegalStateException("plain", cause);
        failure.addSuppressed(new RuntimeException("\u001b[2J\r"));
        cause.initCause(failure);

        assertThat(Throwables.getStackTraceAsString(LogText.escaped(failure)))
                .contains(": java.lang.IllegalStateException: plain\n\tat "
                        + getClass().getName())
                .contains(": java.io.IOException: a\\nERROR forged", "\\u001b[2J\\u000d")
                .doesNotContain("\u001b", "\nERROR");
    }

    @Test
    void anOrdinaryFailureKeepsItsClass() {
        var failure = new IllegalStateException("plain", new IOException("a\tb"));
        assertThat(LogText.escaped(failure)).isSameAs(failure);
    }
}
