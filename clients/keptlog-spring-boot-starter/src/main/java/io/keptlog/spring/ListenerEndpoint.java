// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static io.keptlog.spring.Attributes.duration;
import static io.keptlog.spring.Attributes.flag;
import static io.keptlog.spring.Attributes.number;
import static io.keptlog.spring.Attributes.text;

import java.time.Duration;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import org.springframework.util.Assert;

/** A listener method with the attributes of its annotation, resolved and checked. An empty group means a broadcast. */
record ListenerEndpoint(
        String beanName,
        String name,
        String id,
        String stream,
        String topic,
        String group,
        List<String> types,
        boolean isBatch,
        boolean afterFailures,
        Optional<Integer> concurrency,
        Optional<Integer> maxMessages,
        Optional<Duration> lease,
        Optional<String> start,
        ListenerMethod method) {

    static ListenerEndpoint of(AnnotatedBeans.Found<KeptlogListener> found, ListenerSupport support) {
        KeptlogListener listener = found.annotation();
        UnaryOperator<String> resolver = support.resolver();
        String name = found.name();
        try {
            String group = resolver.apply(listener.group());
            if (flag("broadcast", resolver.apply(listener.broadcast()))) {
                Assert.state(group.isEmpty(), "A broadcast listener must not have a group.");
            } else {
                Assert.state(
                        !group.isEmpty(),
                        "It needs a group, or broadcast = \"true\" if every instance should get every event.");
            }
            boolean isBatch = flag("batch", resolver.apply(listener.batch()));
            var endpoint = new ListenerEndpoint(
                    found.beanName(),
                    name,
                    text(resolver.apply(listener.id())).orElse(name),
                    resolver.apply(listener.stream()),
                    resolver.apply(listener.topic()),
                    group,
                    Arrays.stream(listener.type())
                            .map(type -> text(resolver.apply(type))
                                    .orElseThrow(() -> new IllegalStateException("A type must not be empty.")))
                            .distinct()
                            .toList(),
                    isBatch,
                    flag("afterFailures", resolver.apply(listener.afterFailures())),
                    text(resolver.apply(listener.concurrency())).map(value -> number("concurrency", value)),
                    text(resolver.apply(listener.maxMessages())).map(value -> number("maxMessages", value)),
                    text(resolver.apply(listener.lease())).map(value -> duration("lease", value)),
                    text(resolver.apply(listener.start())).map(ListenerEndpoint::start),
                    new ListenerMethod(
                            found.bean(),
                            found.type(),
                            found.method(),
                            isBatch,
                            flag("storeResult", resolver.apply(listener.storeResult())),
                            support));
            Assert.state(
                    !endpoint.isBroadcast()
                            || (!isBatch
                                    && endpoint.concurrency.isEmpty()
                                    && endpoint.maxMessages.isEmpty()
                                    && endpoint.lease.isEmpty()),
                    "batch, concurrency, maxMessages and lease need a group.");
            Assert.state(
                    !endpoint.isBroadcast() || !(endpoint.method.usesJob() || endpoint.afterFailures),
                    "storeResult, afterFailures and a RunningJob need a group.");
            return endpoint;
        } catch (IllegalArgumentException | IllegalStateException e) {
            throw invalid(name, e);
        }
    }

    static IllegalStateException invalid(String name, RuntimeException why) {
        return new IllegalStateException("The @KeptlogListener " + name + " is not valid. " + why.getMessage(), why);
    }

    boolean isBroadcast() {
        return group.isEmpty();
    }

    /** Returns "first", "now", an instant, or milliseconds with their unit, which the server reads too. */
    private static String start(String value) {
        if (value.equals("first") || value.equals("now")) {
            return value;
        }
        try {
            return value.contains(":")
                    ? OffsetDateTime.parse(value).toInstant().toString()
                    : duration("start", value).toMillis() + "ms";
        } catch (DateTimeParseException | IllegalArgumentException | IllegalStateException e) {
            throw new IllegalArgumentException(
                    "start must be first, now, an RFC 3339 time or a duration such as 15m, not \"" + value + "\".", e);
        }
    }
}
