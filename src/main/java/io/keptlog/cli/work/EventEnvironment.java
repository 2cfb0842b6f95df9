// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cli.terminal.Output;
import io.keptlog.client.Event;
import io.keptlog.client.Header;
import java.nio.charset.Charset;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The environment of a command. Every variable that an event sets begins with KEPTLOG_, and those of its headers with KEPTLOG_HEADER_, so a
 * sender cannot set any other. No event makes it so large that the command cannot start. Thread-safe.
 */
final class EventEnvironment {
    private static final String PREFIX = "KEPTLOG_";
    /** These let a command find the same server, and hold no secret. */
    private static final List<String> HARMLESS = List.of("KEPTLOG_CLIENT_URL", "KEPTLOG_CLIENT_CA_FILE", "KEPTLOG_JAR");

    private static final int HEADERS_MAX_BYTES = 64 << 10;
    /** The prefix, the suffix, the equals sign, the zero at the end and a pointer. */
    private static final int HEADER_OVERHEAD_BYTES = 32;

    private static final Pattern NOT_IN_A_NAME = Pattern.compile("[^A-Za-z0-9]");
    /** In which Java passes variables to a process. */
    private static final Charset SYSTEM = Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8"), UTF_8);

    private final Map<String, String> constants;
    private final Set<String> kept = new HashSet<>(HARMLESS);
    private final AtomicBoolean warnedOfBase64 = new AtomicBoolean();

    /** @param constants for every event, by their name without the prefix */
    EventEnvironment(Map<String, String> constants, List<String> kept) {
        this.constants = constants;
        this.kept.addAll(kept);
    }

    /** @param variables those of this process, which are changed */
    void describe(Event event, Map<String, String> variables) {
        variables.keySet().removeIf(name -> isOurs(name) && !kept.contains(name));
        constants.forEach((name, value) -> variables.put(PREFIX + name, value));
        variables.put(PREFIX + "PARTITION", Integer.toString(event.partition()));
        variables.put(PREFIX + "OFFSET", Long.toString(event.offset()));
        variables.put(PREFIX + "ID", event.id());
        variables.put(PREFIX + "TIME", event.time().toString());
        variables.put(PREFIX + "DELIVERY_COUNT", Integer.toString(event.deliveryCount()));
        put(variables, "KEY", event.keyBytes());
        String task = event.task();
        put(variables, "TASK", task == null ? null : task.getBytes(UTF_8));
        String type = event.contentType();
        put(variables, "CONTENT_TYPE", type == null ? null : type.getBytes(UTF_8));
        putHeaders(event, variables);
    }

    /** The server also takes its settings in lower case, and the first user under Iggy's names. */
    private static boolean isOurs(String name) {
        String upper = name.toUpperCase(Locale.ROOT).replace('.', '_');
        return upper.startsWith(PREFIX) || upper.startsWith("IGGY_ROOT_");
    }

    private void putHeaders(Event event, Map<String, String> variables) {
        Map<String, byte[]> headers = new LinkedHashMap<>();
        for (Header header : event.headers()) {
            headers.put(NOT_IN_A_NAME.matcher(header.name()).replaceAll("_").toUpperCase(Locale.ROOT), header.value());
        }
        int room = HEADERS_MAX_BYTES;
        int leftOut = 0;
        for (Map.Entry<String, byte[]> header : headers.entrySet()) {
            int bytes = HEADER_OVERHEAD_BYTES + header.getKey().length() + header.getValue().length;
            if (bytes > room) {
                leftOut++;
            } else {
                room -= bytes;
                put(variables, "HEADER_" + header.getKey(), header.getValue());
            }
        }
        if (leftOut > 0) {
            Output.warn("the command does not get " + Output.count(leftOut, "header") + " of " + WorkState.name(event)
                    + ", because all together may have " + Output.size(HEADERS_MAX_BYTES) + ".");
        }
    }

    /** A value arrives byte for byte, or else in base64 under another name. */
    private void put(Map<String, String> variables, String name, byte @Nullable [] value) {
        if (value == null) {
            return;
        }
        String text = new String(value, SYSTEM);
        if (text.indexOf(0) < 0 && Arrays.equals(text.getBytes(SYSTEM), value)) {
            variables.put(PREFIX + name, text);
            return;
        }
        variables.put(PREFIX + name + "_BASE64", Base64.getEncoder().encodeToString(value));
        if (warnedOfBase64.compareAndSet(false, true)) {
            Output.warn("a value that is not text in " + SYSTEM + " is passed in base64, here as " + PREFIX + name
                    + "_BASE64." + (SYSTEM.equals(UTF_8) ? "" : " For UTF-8, start the worker with LC_ALL=C.UTF-8."));
        }
    }
}
