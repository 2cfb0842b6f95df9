// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.read;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.Quantities;
import io.keptlog.http.WireValues;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.Setting;
import io.keptlog.service.read.PollService.PollRequest;
import io.keptlog.service.read.PollService.PollStart;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What each kind of poll reads from its query. */
// The sets are immutable.
@SuppressWarnings("ImmutableEnumChecker")
enum PollExtras {
    PLAIN("wait", "with_event"),
    /** A stream waits anyway. */
    STREAM("wait", "ids"),
    DEFERRED("wait_us", "min_count", "max_bytes", "request_timeout_us", "consistency");

    private final Extras.Known known;

    PollExtras(String... own) {
        Set<String> parameters = Stream.concat(
                        Stream.concat(Stream.of(own), EventId.PARAMETERS.stream()),
                        Stream.of(
                                "consumer_id",
                                "consumer_kind",
                                "partition_id",
                                "kind",
                                "value",
                                "count",
                                "auto_commit",
                                "visibility",
                                "epoch",
                                "context"))
                .collect(Collectors.toUnmodifiableSet());
        known = new Extras.Known(parameters, List.of());
    }

    void check(PollRequest poll, Duration wait, HttpServletRequest request, HttpServletResponse response) {
        new Extras(response, () -> settings(poll, wait, request)).check(request, known);
    }

    private List<Setting> settings(PollRequest poll, Duration wait, HttpServletRequest request) {
        Identifier consumer =
                Identifier.parse(Objects.requireNonNullElse(request.getParameter("consumer_id"), "1"), "consumer_id");
        PollStart start = poll.start();
        String kind = WireValues.word(start.kind());
        String value = Long.toUnsignedString(start.value());
        String waitName = this == DEFERRED ? "wait_us" : "wait";
        List<Setting> all =
                new ArrayList<>(ConsumerExtras.of("the query parameter", poll.partitionId(), consumer, false));
        all.addAll(List.of(
                parameter("kind", kind),
                parameter("value", value),
                parameter("count", Integer.toString(poll.count())),
                parameter("auto_commit", Boolean.toString(poll.autoCommit())),
                parameter("visibility", WireValues.word(poll.visibility())),
                Setting.withValue("epoch", use("epoch"), request.getParameter("epoch")),
                Setting.withValue("context", use("context"), request.getParameter("context")),
                Setting.withValue(
                        "offset",
                        "Use kind=offset&value=N.",
                        switch (start.kind()) {
                            case OFFSET, RESUME -> value;
                            case FIRST -> "0";
                            default -> null;
                        }),
                Setting.withValue(
                        "timestamp", "Use kind=timestamp&value=MICROSECONDS.", kind.equals("timestamp") ? value : null),
                Setting.of("cursor", "A cursor belongs to the topic's /events.", cursor -> false),
                Setting.of(
                        "from",
                        "Use the query parameters 'kind' and 'value'.",
                        from -> Setting.isSame(from, kind)
                                || (from.equals(value) && (kind.equals("offset") || kind.equals("timestamp")))),
                Setting.of(
                        waitName,
                        use(waitName),
                        text -> this == STREAM
                                || Quantities.micros(text).orElse(-1L) == TimeUnit.MICROSECONDS.convert(wait)),
                Setting.withValue(
                        "min_count",
                        "Use 'min_count' on the path messages/deferred.",
                        Integer.toString(poll.minCount())),
                Setting.of(
                        "max_bytes",
                        "Use 'max_bytes' on the path messages/deferred.",
                        text -> Long.compareUnsigned(Quantities.bytes(text).orElse(0L), poll.maxBytes()) >= 0)));
        return all;
    }

    private static Setting parameter(String name, String effective) {
        return Setting.withValue(name, use(name), effective);
    }

    private static String use(String name) {
        return "Use the query parameter '" + name + "'.";
    }
}
