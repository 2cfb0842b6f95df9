// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.Limits;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.EventAttributes.Header;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.RecordRun;
import io.keptlog.storage.PartitionLog;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * Recognises a request that repeats an idempotency key with the same events in another trace. The hash that is stored
 * with the key covers the events' own trace headers, and must stay so for earlier releases and their clients. So the
 * events are compared with the stored ones when the hashes differ.
 *
 * <p>The same comparison recognises a repeat whose task is the stored one, but was not part of the stored hash. Releases
 * before 0.8.0 stored the task's header like any other.
 */
final class RetracedEvents {
    /** The headers of W3C, also as CloudEvents names them, and those that the common tracers add instead. */
    private static final Pattern TRACE_HEADER = Pattern.compile(
            "(ce-|elastic-apm-)?traceparent|(ce-)?tracestate|baggage|b3|uber-trace-id|sentry-trace|newrelic"
                    + "|x-amzn-trace-id|x-cloud-trace-context|(x-b3|x-datadog|ot-tracer)-.+");

    private static final long READ_BYTES = 1 << 20;

    private final IntPredicate hasOtherTime;
    private final boolean taskIsOfRequest;
    private final IntPredicate hasRandomId;

    /**
     * The arguments name what is no part of the body. Such times and the random ids may therefore differ too.
     *
     * @param hasOtherTime says whether the time of delivery of the event at an index comes from the request or a delay
     * @param taskIsOfRequest whether the request sets the task
     * @param hasRandomId says whether the server has drawn the id of the event at an index
     */
    RetracedEvents(IntPredicate hasOtherTime, boolean taskIsOfRequest, IntPredicate hasRandomId) {
        this.taskIsOfRequest = taskIsOfRequest;
        this.hasOtherTime = hasOtherTime;
        this.hasRandomId = hasRandomId;
    }

    /** Returns the comparison for a batch that has only the events with these indexes. */
    RetracedEvents of(int[] indexes) {
        return new RetracedEvents(
                index -> hasOtherTime.test(indexes[index]), taskIsOfRequest, index -> hasRandomId.test(indexes[index]));
    }

    /**
     * Returns whether the stored events differ from the batch in their trace headers, and in nothing else. If the
     * request sets the task, equal events count too. It returns false if some of the stored events are deleted.
     *
     * @param endOffset exclusive; everything before it must be visible
     * @throws io.keptlog.domain.KeptlogException what a read throws
     */
    boolean repeat(MessageBatch batch, PartitionLog log, long baseOffset, long endOffset) {
        if (endOffset - baseOffset != batch.count()) {
            return false;
        }
        RecordReader sent = RepeatedMessages.reader(batch);
        boolean retraced = false;
        long next = baseOffset;
        while (next < endOffset) {
            long first = next;
            int count = (int) Math.min(endOffset - next, Limits.POLL_COUNT_MAX);
            try (Slice slice = log.read(next, count, READ_BYTES, Visibility.TOPIC)) {
                for (RecordRun run : slice.runs()) {
                    var stored = new RecordReader(run);
                    while (next < endOffset && stored.next()) {
                        if (stored.offset() != next
                                || !sent.next()
                                || !isSame(stored, sent, (int) (next - baseOffset))) {
                            return false;
                        }
                        retraced |= !headers(stored, RetracedEvents::isTrace)
                                .equals(headers(sent, RetracedEvents::isTrace));
                        next++;
                    }
                }
            }
            if (next == first) {
                return false;
            }
        }
        return retraced || taskIsOfRequest;
    }

    private boolean isSame(RecordReader stored, RecordReader sent, int index) {
        EventAttributes first = stored.attributes();
        EventAttributes second = sent.attributes();
        return RepeatedMessages.payload(stored).mismatch(RepeatedMessages.payload(sent)) < 0
                && (hasRandomId.test(index) || (stored.idHigh() == sent.idHigh() && stored.idLow() == sent.idLow()))
                && Arrays.equals(first.key(), second.key())
                && Objects.equals(first.contentType(), second.contentType())
                && (hasOtherTime.test(index) || first.deliverAtMillis() == second.deliverAtMillis())
                && first.jobOptions().equals(second.jobOptions())
                && headers(stored, name -> !isTrace(name)).equals(headers(sent, name -> !isTrace(name)));
    }

    private static boolean isTrace(String name) {
        return TRACE_HEADER.matcher(name).matches();
    }

    /** The name and the value of each header that passes, with one char for each byte. */
    private static List<List<String>> headers(RecordReader event, Predicate<String> byName) {
        return event.attributes().headers().stream()
                .filter(header -> byName.test(name(header)))
                .map(header -> List.of(new String(header.name(), ISO_8859_1), new String(header.value(), ISO_8859_1)))
                .toList();
    }

    private static String name(Header header) {
        return new String(header.name(), ISO_8859_1).toLowerCase(Locale.ROOT);
    }
}
