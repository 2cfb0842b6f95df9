// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.produce;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.TopicName;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.StopSignal;
import io.keptlog.client.Durability;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Receipt;
import io.keptlog.client.SendException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.message.JobOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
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
    private final EventOptions options;
    private final EventReceipts receipts;
    private final AtomicBoolean summarized = new AtomicBoolean();
    private long aheadBytes;

    interface Inputs {
        void readAll(EventSource.Sink sink) throws IOException, InterruptedException;
    }

    EventUpload(TopicName topic, OutputOption output, EventOptions options) {
        this.receipts = new EventReceipts(options.task != null);
        this.options = options;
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
            if (options.hasLast()) {
                sendWithLast(producer, inputs);
            } else {
                sendEach(producer, inputs);
            }
            receipts.throwIfFailed();
        } catch (IOException | UncheckedIOException e) {
            printSummary(false);
            throw e;
        } catch (IllegalArgumentException e) {
            throw new Misuse(Output.reason(e));
        }
        printSummary(true);
    }

    private void sendEach(Producer producer, Inputs inputs) throws IOException, InterruptedException {
        inputs.readAll((message, place) -> {
            receipts.expect(producer.send(topic.stream(), topic.topic(), message), place);
            aheadBytes += message.payload().length + MESSAGE_OVERHEAD_BYTES;
            if (aheadBytes >= AHEAD_MAX_BYTES) {
                producer.flush();
                aheadBytes = 0;
            }
        });
        producer.flush();
    }

    private void sendWithLast(Producer producer, Inputs inputs) throws IOException, InterruptedException {
        List<Message> jobs = new ArrayList<>();
        inputs.readAll((message, place) -> {
            aheadBytes += message.payload().length;
            if (jobs.size() > JobOptions.BATCH_MAX_JOBS || aheadBytes > Limits.PAYLOAD_MAX_BYTES) {
                throw new Impossible(place.get() + " does not fit into the batch, which is one request with at most "
                        + JobOptions.BATCH_MAX_JOBS + " jobs beside its last job.");
            }
            jobs.add(message);
        });
        if (jobs.isEmpty()) {
            throw new Impossible("The input is empty, but a batch needs at least its last job.");
        }
        List<CompletableFuture<Receipt>> results;
        try {
            Message last = options.asLast(jobs.getLast());
            results =
                    producer
                            .sendWithLast(topic.stream(), topic.topic(), jobs.subList(0, jobs.size() - 1), last)
                            .stream()
                            .map(CompletableFuture::completedFuture)
                            .toList();
        } catch (SendException e) {
            results = Collections.nCopies(jobs.size(), CompletableFuture.failedFuture(e));
        }
        receipts.expectAll(results, () -> "The batch");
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
