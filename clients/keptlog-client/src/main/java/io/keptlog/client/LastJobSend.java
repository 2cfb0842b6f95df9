// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.Retry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;

/** The one request that sends the jobs of a batch with their last job. It is used once, by one thread. */
final class LastJobSend {
    private final ClientContext client;
    private final Request request;
    private boolean mayBeStored;

    LastJobSend(ProducerContext producer, String topicPath, List<Message> jobs, Message last) {
        Require.that(
                jobs.stream().allMatch(job -> job.idempotencyKey() == null),
                "Only the last job of a batch can have an idempotency key, which is that of the whole batch.");
        List<Message> all = new ArrayList<>(jobs);
        all.add(last);
        int[] partitions = all.stream()
                .flatMapToInt(message -> message.partition().stream())
                .distinct()
                .toArray();
        Require.that(partitions.length <= 1, "The jobs of a batch must not name different partitions.");
        Map<String, String> headers = new HashMap<>(producer.headers());
        headers.put("Content-Type", JsonEvents.TYPE);
        // The server removes the quotes, which keep spaces and quotes at the ends of the key.
        headers.put(
                "Idempotency-Key",
                '"'
                        + Objects.requireNonNullElseGet(
                                last.idempotencyKey(), () -> UUID.randomUUID().toString())
                        + '"');
        String path = topicPath + "/events?last=true&ids=true"
                + (partitions.length == 0 ? "" : "&partition_id=" + partitions[0]);
        this.client = producer.client();
        this.request = new Request("POST", path, headers, JsonEvents.bodyOf(all), client.requestTimeout());
    }

    /** @throws SendException the batch has no receipt */
    List<Receipt> run(Duration deliveryTimeout) {
        try {
            return ClientContext.call(Retry.within(deliveryTimeout), isRetry -> attempt());
        } catch (KeptlogException e) {
            throw new SendException(mayBeStored ? SendException.Outcome.UNKNOWN : SendException.Outcome.NOT_STORED, e);
        }
    }

    private List<Receipt> attempt() throws IOException, InterruptedException {
        boolean before = mayBeStored;
        mayBeStored = true;
        try {
            return receipts(client.send(request).json());
        } catch (IOException e) {
            mayBeStored = before || !ClientContext.changedNothing(e);
            throw e;
        }
    }

    private static List<Receipt> receipts(JsonNode reply) throws IOException {
        JsonNode confirmation = reply.path("confirmations").path(0);
        if (!confirmation.has("end_offset")) {
            throw new IOException("The reply has no confirmation. Is this the address of a Keptlog server?");
        }
        Receipt.Batch batch = Receipt.Batch.of(confirmation, 0, null);
        return IntStream.range(0, reply.path("offsets").size())
                .mapToObj(index -> {
                    JsonNode written = reply.path("message_ids").path(index);
                    UUID id = written.isString() ? UUID.fromString(written.asString()) : new UUID(0, 0);
                    return new Receipt(
                            batch,
                            reply.path("offsets").path(index).asLong(),
                            id.getMostSignificantBits(),
                            id.getLeastSignificantBits());
                })
                .toList();
    }
}
