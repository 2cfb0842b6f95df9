// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static java.nio.charset.StandardCharsets.UTF_8;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.filter.Filter;
import ch.qos.logback.core.spi.FilterReply;
import java.io.OutputStream;
import java.io.PrintStream;

/** A standard output for a command that runs in this JVM. What other tests' servers log meanwhile does not get into it. */
public final class CommandOutput extends PrintStream {
    public CommandOutput(OutputStream into) {
        super(into, true, UTF_8);
    }

    /** For the console appender of logback-test.xml, which writes to whatever System.out is. */
    public static final class KeepLogsOut extends Filter<ILoggingEvent> {
        @Override
        public FilterReply decide(ILoggingEvent event) {
            return System.out instanceof CommandOutput ? FilterReply.DENY : FilterReply.NEUTRAL;
        }
    }
}
