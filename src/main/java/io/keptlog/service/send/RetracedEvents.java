// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.EventAttributes.Header;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.PayloadHeaders;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Recognises a request that repeats an idempotency key with the same events, but in another trace or for another time.
 * The hash that is stored with the key covers the events' own trace headers and times, and must stay so for stored keys
 * and for clients that compute it. So the events are compared with the stored ones when the hashes differ.
 *
 * <p>The same comparison recognises a repeat whose task is the stored one, but was not part of the stored hash. Releases
 * before 0.8.0 stored the task's header like any other.
 *
 * <p>The header {@value PayloadHeaders#MEMBERS} counts as a trace header here, because it changes with the sender's code.
 */
final class RetracedEvents {
    /** The headers of W3C, also as CloudEvents names them, and those that the common tracers add instead. */
    private static final Pattern TRACE_HEADER = Pattern.compile(
            "(ce-|elastic-apm-)?traceparent|(ce-)?tracestate|baggage|b3|uber-trace-id|sentry-trace|newrelic"
                    + "|x-amzn-trace-id|x-cloud-trace-context|(x-b3|x-datadog|ot-tracer)-.+");

    private final boolean acceptsEqualEvents;
    private final IntPredicate hasRandomId;

    /**
     * @param acceptsEqualEvents whether the hashes can differ although these events do not, as when another partition
     *     has the event whose time has changed
     * @param hasRandomId says whether the server has drawn the id of the event at an index, so that it may differ too
     */
    RetracedEvents(boolean acceptsEqualEvents, IntPredicate hasRandomId) {
        this.acceptsEqualEvents = acceptsEqualEvents;
        this.hasRandomId = hasRandomId;
    }

    /** Returns the comparison for a batch that has only the events with these indexes. */
    RetracedEvents of(int[] indexes) {
        return new RetracedEvents(acceptsEqualEvents, index -> hasRandomId.test(indexes[index]));
    }

    /**
     * Returns whether the stored events differ from the batch in their trace headers or their times, and in nothing
     * else. It returns false if some of the stored events are deleted.
     *
     * @param endOffset exclusive; everything before it must be visible
     * @param carried see {@link RepeatedMessages#forEachStored}
     * @throws io.keptlog.domain.KeptlogException what a read throws
     */
    boolean repeat(
            MessageBatch batch,
            PartitionLog log,
            Supplier<@Nullable CarryLog> carried,
            long baseOffset,
            long endOffset) {
        if (endOffset - baseOffset != batch.count()) {
            return false;
        }
        var comparison = new Comparison(batch, baseOffset);
        RepeatedMessages.forEachStored(baseOffset, endOffset, log, carried, comparison::add);
        return comparison.same == batch.count() && (comparison.explainsTheHash || acceptsEqualEvents);
    }

    /** Compares each stored event with the sent one at the same index. */
    private final class Comparison {
        private final MessageBatch batch;
        private final long baseOffset;
        private RecordReader sent;
        private int sentIndex = -1;
        private int same;
        private boolean explainsTheHash;

        Comparison(MessageBatch batch, long baseOffset) {
            this.batch = batch;
            this.baseOffset = baseOffset;
            this.sent = RepeatedMessages.reader(batch);
        }

        void add(RecordReader stored) {
            int index = (int) (stored.offset() - baseOffset);
            // The carried events come after the others, although their offsets are lower.
            if (index < sentIndex) {
                sent = RepeatedMessages.reader(batch);
                sentIndex = -1;
            }
            while (sentIndex < index && sent.next()) {
                sentIndex++;
            }
            if (isSame(stored, sent, index)) {
                same++;
                explainsTheHash |= stored.deliverAtMillis() != sent.deliverAtMillis()
                        || !headers(stored, RetracedEvents::mayDiffer).equals(headers(sent, RetracedEvents::mayDiffer));
            }
        }
    }

    private boolean isSame(RecordReader stored, RecordReader sent, int index) {
        EventAttributes first = stored.attributes();
        EventAttributes second = sent.attributes();
        return RepeatedMessages.payload(stored).mismatch(RepeatedMessages.payload(sent)) < 0
                && (hasRandomId.test(index) || (stored.idHigh() == sent.idHigh() && stored.idLow() == sent.idLow()))
                && Arrays.equals(first.routingKey(), second.routingKey())
                && Objects.equals(first.contentType(), second.contentType())
                && first.jobOptions()
                        .meantFor(JobOptions.ON_ARRIVAL)
                        .equals(second.jobOptions().meantFor(JobOptions.ON_ARRIVAL))
                && headers(stored, name -> !mayDiffer(name)).equals(headers(sent, name -> !mayDiffer(name)));
    }

    private static boolean mayDiffer(String name) {
        return TRACE_HEADER.matcher(name).matches() || name.equals(PayloadHeaders.MEMBERS);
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
