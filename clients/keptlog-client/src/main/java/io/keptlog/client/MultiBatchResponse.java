// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.InFlightBatch.Attempt;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * Completes the attempts of one request from its response, each exactly once. The response has one line of JSON for each batch. The server does not
 * hold these lines back for a slow partition, so they are read as they arrive. For one thread.
 */
final class MultiBatchResponse {
    private final ClientContext client;
    private final int server;
    /** An attempt is replaced by null when it is complete. */
    private final @Nullable Attempt[] open;

    private final Runnable onPartialResponse;
    /** Where the next line begins. */
    private int position;

    MultiBatchResponse(ClientContext client, int owner, List<Attempt> attempts, Runnable onPartialResponse) {
        this.client = client;
        this.server = client.serverFor(owner);
        this.open = attempts.toArray(new Attempt[0]);
        this.onPartialResponse = onPartialResponse;
    }

    /** Reads the new lines of a body that has not ended. */
    void readPart(byte[] body, int length) {
        if (readLines(body, length)) {
            onPartialResponse.run();
        }
    }

    void readAll(Answer answer) {
        var _ = readLines(answer.body(), answer.body().length);
        completeRest(attempt -> attempt.confirmed(Answer.NOTHING));
    }

    /** For the plain JSON response to a request with one batch. */
    void confirmOnly(Answer answer) throws IOException {
        JsonNode confirmation = answer.json().path("confirmations").path(0);
        completeRest(attempt -> attempt.confirmed(confirmation));
    }

    void failRest(Throwable failure) {
        completeRest(attempt -> attempt.failed(failure));
    }

    void sendAgain(ServerRefused refused) {
        completeRest(attempt -> attempt.sendAgain(refused));
    }

    private void completeRest(Consumer<Attempt> completion) {
        for (int index = 0; index < open.length; index++) {
            Attempt attempt = take(index);
            if (attempt != null) {
                completion.accept(attempt);
            }
        }
    }

    private @Nullable Attempt take(int index) {
        if (index < 0 || index >= open.length) {
            return null;
        }
        Attempt attempt = open[index];
        open[index] = null;
        return attempt;
    }

    /** Returns whether there was a whole new line. */
    private boolean readLines(byte[] body, int length) {
        int start = position;
        for (int end = position; end < length; end++) {
            if (body[end] == '\n') {
                readLine(body, position, end);
                position = end + 1;
            }
        }
        return position > start;
    }

    private void readLine(byte[] body, int from, int to) {
        JsonNode line;
        try {
            line = JsonMapper.shared().readTree(body, from, to - from);
        } catch (JacksonException e) {
            failRest(new IOException("The reply is not valid JSON. Is this the address of a Keptlog server?", e));
            return;
        }
        Answer error = line.has("error") ? asResponse(line) : null;
        Attempt attempt = take(line.path("batch").asInt(-1));
        if (attempt != null && error != null) {
            attempt.failed(client.refusal(error, server));
        } else if (attempt != null) {
            attempt.confirmed(line.path("confirmation"));
        }
    }

    /** The response that the batch would have got in a request of its own. */
    private static Answer asResponse(JsonNode line) {
        return new Answer(
                line.path("status").asInt(500),
                Map.of("Retry-After", List.of(line.path("retry_after").asString("0"))),
                JsonMapper.shared().writeValueAsBytes(line.path("error")));
    }
}
