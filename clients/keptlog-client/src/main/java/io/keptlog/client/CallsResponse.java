// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.keptlog.client.internal.Answer;
import java.net.HttpURLConnection;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Ends the calls of one request, each exactly once, as their answers arrive. For one thread. */
final class CallsResponse {
    private final ClientContext client;
    private final int server;
    /** A call is replaced by null when it has ended. */
    private final @Nullable Call[] open;
    /** What has arrived of the answers that come in several parts. */
    private final @Nullable Answer[] begun;
    /** Where the next part begins. */
    private int position;

    private final long sentNanos = System.nanoTime();
    /** The least and the most by which an answer has arrived later than the server says it has written it. */
    private long leastDelayNanos = Long.MAX_VALUE;

    private long mostDelayNanos = Long.MIN_VALUE;
    private boolean damaged;

    CallsResponse(ClientContext client, int server, List<? extends Call> calls) {
        this.client = client;
        this.server = server;
        this.open = calls.toArray(new Call[0]);
        this.begun = new Answer[open.length];
    }

    /** Reads the new parts of a body that has this length so far. Returns whether there were any. */
    boolean read(byte[] body, int length) {
        int start = position;
        long elapsedNanos = System.nanoTime() - sentNanos;
        for (int headEnd = headEnd(body, length); headEnd >= 0 && !damaged; headEnd = headEnd(body, length)) {
            Head head = Head.parse(new String(body, position, headEnd - position, ISO_8859_1));
            if (head == null || head.index >= open.length) {
                damaged = true;
            } else if (head.length > length - headEnd) {
                break;
            } else {
                position = headEnd + head.length;
                long delayNanos = elapsedNanos - TimeUnit.MILLISECONDS.toNanos(head.millis);
                leastDelayNanos = Math.min(leastDelayNanos, delayNanos);
                mostDelayNanos = Math.max(mostDelayNanos, delayNanos);
                add(head, body, headEnd);
            }
        }
        return position > start;
    }

    /** The position after the next empty line, or -1. */
    private int headEnd(byte[] body, int length) {
        for (int at = position + 1; at < length; at++) {
            if (body[at] == '\n' && body[at - 1] == '\n') {
                return at + 1;
            }
        }
        return -1;
    }

    private record Head(
            int index, int status, int length, long millis, boolean more, Map<String, List<String>> headers) {
        /** Null if the text is something else, such as the page of a proxy. */
        static @Nullable Head parse(String text) {
            String[] lines = text.split("\n", -1);
            String[] words = lines[0].split(" ", -1);
            Map<String, List<String>> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
            for (int i = 1; i < lines.length; i++) {
                int colon = lines[i].indexOf(':');
                if (colon > 0) {
                    headers.computeIfAbsent(lines[i].substring(0, colon), name -> new ArrayList<>(1))
                            .add(lines[i].substring(colon + 1).strip());
                }
            }
            try {
                Head head = words.length < 4
                        ? null
                        : new Head(
                                Integer.parseInt(words[0]),
                                Integer.parseInt(words[1]),
                                Integer.parseInt(words[2]),
                                Long.parseLong(words[3]),
                                words.length > 4 && words[4].equals("more"),
                                headers);
                return head == null || head.index < 0 || head.length < 0 ? null : head;
            } catch (NumberFormatException notOurs) {
                return null;
            }
        }
    }

    private void add(Head head, byte[] body, int from) {
        Call call = open[head.index];
        if (call == null) {
            return;
        }
        Answer before = begun[head.index];
        if (before == null) {
            before = new Answer(head.status, head.headers, new byte[0]);
            call.request().onHead().accept(before);
            client.logWarnings(before);
        }
        byte[] bytes = Arrays.copyOf(before.body(), before.body().length + head.length);
        System.arraycopy(body, from, bytes, before.body().length, head.length);
        var answer = new Answer(head.status, before.headers(), bytes);

        if (!head.more) {
            open[head.index] = null;
            end(call, answer);
        } else {
            begun[head.index] = answer;
            if (answer.isSuccess()) {
                call.request().onPartialBody().accept(bytes, bytes.length);
            }
        }
    }

    private void end(Call call, Answer answer) {
        if (answer.isSuccess()) {
            call.answered(answer);
        } else if (answer.status() == HttpURLConnection.HTTP_UNAUTHORIZED) {
            // A request of its own renews the session.
            call.sendAlone(client.refusal(answer, server));
        } else {
            call.failed(client.refusal(answer, server));
        }
    }

    /** For how long an answer was held back on its way, compared with the others. Call it when all have arrived. */
    long heldNanos() {
        return mostDelayNanos - leastDelayNanos;
    }

    boolean isComplete() {
        return Arrays.stream(open).allMatch(Objects::isNull);
    }

    void endRest(Consumer<Call> ending) {
        for (int index = 0; index < open.length; index++) {
            Call call = open[index];
            open[index] = null;
            if (call != null) {
                ending.accept(call);
            }
        }
    }
}
