// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.TopicName;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.StopSignal;
import io.keptlog.client.Durability;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Producer;
import io.keptlog.domain.Limits;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;

/** Sends events with the library's producer, and prints what was stored, also after a failure or Ctrl-C. Used once. */
final class EventUpload {
    /** A message's time for retries runs while it waits behind others, so only this much is sent before all receipts are awaited. */
    private static final int AHEAD_MAX_BYTES = 4 << 20;

    private static final int MESSAGE_OVERHEAD_BYTES = 200;
    /** The largest payload in base64, and what waits before it. */
    private static final int BUFFER_BYTES = 2 * Limits.PAYLOAD_MAX_BYTES;

    private static final Duration DELIVERY_MIN = Duration.ofSeconds(10);
    private static final Duration DELIVERY_MAX = Duration.ofDays(365);

    private final TopicName topic;
    private final OutputOption output;
    private final EventReceipts receipts;
    private final AtomicBoolean summarized = new AtomicBoolean();
    private long aheadBytes;

    interface Inputs {
        void readAll(EventSource.Sink sink) throws IOException, InterruptedException;
    }

    /** @param showsId whether the summary of a single message has its id */
    EventUpload(TopicName topic, OutputOption output, boolean showsId) {
        this.receipts = new EventReceipts(showsId);
        this.topic = topic;
        this.output = output;
    }

    void run(ServerClient client, Durability durability, Duration retryFor, Inputs inputs)
            throws IOException, InterruptedException {
        Duration limit = Duration.ofNanos(Math.min(retryFor.toNanos(), DELIVERY_MAX.toNanos()));
        StopSignal stop = StopSignal.running(() -> printSummary(true));
        try (stop;
                KeptlogClient library = client.library();
                Producer producer = library.newProducer()
                        .durability(durability)
                        .bufferBytes(BUFFER_BYTES)
                        .maxBlock(limit)
                        .deliveryTimeout(limit.compareTo(DELIVERY_MIN) < 0 ? DELIVERY_MIN : limit)
                        .build()) {
            inputs.readAll((message, place) -> {
                receipts.expect(producer.send(topic.stream(), topic.topic(), message), place);
                aheadBytes += message.payload().length + MESSAGE_OVERHEAD_BYTES;
                if (aheadBytes >= AHEAD_MAX_BYTES) {
                    producer.flush();
                    aheadBytes = 0;
                }
            });
            producer.flush();
            receipts.throwIfFailed();
        } catch (IOException | UncheckedIOException e) {
            printSummary(false);
            throw e;
        } catch (IllegalArgumentException e) {
            throw new Misuse(Output.reason(e));
        }
        printSummary(true);
    }

    private void printSummary(boolean withoutFailure) {
        if (summarized.getAndSet(true)) {
            return;
        }
        receipts.warnOfUnknown();
        if (withoutFailure || output.isJson()) {
            output.print(receipts.json(), receipts.text(topic.toString()));
        } else {
            System.err.println("Not all messages were sent. Stored: " + receipts.stored() + ".");
        }
    }
}
