// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import io.grpc.netty.NettyChannelBuilder;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.LoggerFactory;

/** Counts the bytes of requests and replies between the brokers in this process, from gRPC's log of HTTP/2 frames. */
final class PeerTraffic extends AppenderBase<ILoggingEvent> implements AutoCloseable {
    private static final Pattern DATA = Pattern.compile("BOUND DATA: .*? length=([0-9]+)");

    private final Logger frames =
            (Logger) LoggerFactory.getLogger(NettyChannelBuilder.class.getPackageName() + ".NettyClientHandler");
    private final Level before = frames.getLevel();
    private final AtomicLong bytes = new AtomicLong();

    PeerTraffic() {
        start();
        frames.setAdditive(false);
        frames.addAppender(this);
        frames.setLevel(Level.DEBUG);
    }

    @Override
    protected void append(ILoggingEvent event) {
        Matcher data = DATA.matcher(event.getFormattedMessage());
        if (data.find()) {
            bytes.addAndGet(Long.parseLong(data.group(1)));
        }
    }

    long bytes() {
        return bytes.get();
    }

    @Override
    public void close() {
        frames.setLevel(before);
        frames.detachAppender(this);
        frames.setAdditive(true);
    }
}
