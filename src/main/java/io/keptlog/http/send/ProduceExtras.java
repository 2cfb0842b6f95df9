// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.send;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Suppliers;
import io.keptlog.domain.Durability;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.http.codec.ExtraMembers;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.Setting;
import io.keptlog.service.send.DeliveryTime;
import io.keptlog.service.send.ProduceService.Destination;
import io.keptlog.service.send.ProduceService.Partitioning;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What a produce request reads in each of its forms, and what takes effect in one request.
 *
 * @param wanted the durability of the request's header
 * @param destination called only if there is an extra
 */
record ProduceExtras(
        Form form,
        Partitioning partitioning,
        boolean waits,
        @Nullable Durability wanted,
        Supplier<Destination> destination) {
    private static final String KEY = "Keptlog-Key";
    private static final String PARTITION = "Keptlog-Partition";
    private static final String MESSAGE_ID = "Keptlog-Message-Id";
    private static final String DURABILITY = "Keptlog-Durability";
    private static final String ON_EVENTS = "It is a query parameter of the topic's /events.";
    private static final List<String> JOB_OPTIONS = List.of(
            JobOptions.EXPIRES, JobOptions.Mode.UNIQUE.wireName(), JobOptions.Mode.REPLACE.wireName(), JobOptions.LAST);
    private static final List<String> PLAIN_HEADERS = List.of(
            WriteHeaders.PRODUCER_ID,
            WriteHeaders.PRODUCER_EPOCH,
            WriteHeaders.PRODUCER_SEQUENCE,
            WriteHeaders.EXPECTED_OFFSET);

    // The lists are immutable.
    @SuppressWarnings("ImmutableEnumChecker")
    enum Form {
        JSON(DURABILITY),
        LINES(DURABILITY, KEY, PARTITION),
        BYTES(DURABILITY, KEY, PARTITION, MESSAGE_ID);

        private final Extras.Known known;

        Form(String... headers) {
            known = new Extras.Known(
                    Set.of("ack"),
                    Stream.concat(Stream.of(headers), PLAIN_HEADERS.stream()).toList());
        }
    }

    /** Whether a request with lines wants them split even if its body does not look like lines. */
    static boolean splitsAnyBytes(HttpServletRequest request) {
        return request.getQueryString() != null && "lines".equalsIgnoreCase(request.getParameter("split"));
    }

    /** @param members null if the body has no extra */
    void check(HttpServletRequest request, HttpServletResponse response, @Nullable ExtraMembers members) {
        var extras = new Extras(response, () -> settings(request));
        boolean raw = form == Form.LINES && splitsAnyBytes(request);
        extras.check(request, raw ? new Extras.Known(Set.of("ack", "split"), form.known.headers()) : form.known);
        if (members != null) {
            members.visit((path, known, values, unknown) -> {
                List<Setting> near = known.stream()
                        .map(name -> Setting.withValue(name, "Use the member '" + name + "'.", values.get(name)))
                        .toList();
                unknown.forEach(name -> extras.checkMember(path, name, values.get(name), near));
            });
        }
    }

    private List<Setting> settings(HttpServletRequest request) {
        Supplier<Destination> to = Suppliers.memoize(destination::get);
        Supplier<String> level = () -> waits
                ? to.get()
                        .policy()
                        .atLeast(Objects.requireNonNullElse(wanted, Durability.REPLICATED))
                        .wireName()
                : "none";
        List<Setting> all = new ArrayList<>(List.of(
                Setting.withValue(
                        "ack",
                        "Use the query parameter 'ack', with replicated or none.",
                        waits ? "replicated" : "none"),
                Setting.of(DURABILITY, use(DURABILITY), value -> Setting.isSame(value, level.get())),
                Setting.of(
                        "enforce_fsync",
                        use(DURABILITY),
                        value -> Setting.isSame(
                                value, Boolean.toString(level.get().equals("persisted")))),
                Setting.of(
                        "partition_id",
                        partitioningBy(PARTITION),
                        value -> Setting.isSame(value, Objects.toString(to.get().partitionId(), null))),
                Setting.of(KEY, partitioningBy(KEY), this::isKey),
                Setting.withValue(
                        MESSAGE_ID,
                        "Use 'id' in a JSON body, or the header " + MESSAGE_ID + " with application/octet-stream.",
                        form == Form.BYTES ? request.getHeader(MESSAGE_ID) : null)));
        all.add(Setting.NO_DRY_RUN);
        all.add(Setting.of("key_from", ON_EVENTS, value -> false));
        all.add(Setting.of("id_from", ON_EVENTS, value -> false));
        all.add(Setting.of("keep_headers", ON_EVENTS, value -> false));
        // Only in the query: in a body, programs have members of their own with such names.
        String query = request.getQueryString();
        if (query != null && query.contains("deliver_")) {
            all.add(Setting.of(DeliveryTime.AT, ON_EVENTS, value -> false));
            all.add(Setting.of(DeliveryTime.AFTER, ON_EVENTS, value -> false));
        }
        JOB_OPTIONS.stream()
                .filter(name -> query != null && request.getParameter(name) != null)
                .forEach(name -> all.add(Setting.of(name, ON_EVENTS, value -> false)));
        all.add(Setting.withValue("split", ON_EVENTS, form == Form.LINES ? "lines" : "none"));
        PLAIN_HEADERS.forEach(header -> all.add(Setting.withValue(header, use(header), request.getHeader(header))));
        return all;
    }

    private static String use(String header) {
        return "Use the header " + header + ".";
    }

    private String partitioningBy(String header) {
        return form == Form.JSON
                ? "Use the member 'partitioning'; only other content types have the header " + header + "."
                : use(header);
    }

    /** A header has one char for each byte, a parameter is UTF-8, and a member may be base64. */
    private boolean isKey(String value) {
        return partitioning instanceof Partitioning.MessagesKey key
                && (value.equals(new String(key.key(), ISO_8859_1))
                        || value.equals(new String(key.key(), UTF_8))
                        || value.equals(Base64.getEncoder().encodeToString(key.key())));
    }
}
