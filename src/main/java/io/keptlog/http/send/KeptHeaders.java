// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.send;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.base.Splitter;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Secrets;
import io.keptlog.domain.message.EventAttributes.Header;
import jakarta.servlet.http.HttpServletRequest;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Enumeration;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Chooses the request headers that are stored with events. Names are stored in lower case, and the lines of one header joined by commas. */
final class KeptHeaders {
    static final String OWN_PREFIX = "Keptlog-Header-";

    private static final String PARAMETER = "keep_headers";
    private static final Set<String> SECRET = Set.of("authorization", "proxy-authorization", "cookie");
    private static final Pattern NAME = Pattern.compile("[-!#$%&'+.^_`|~0-9A-Za-z]+");

    private KeptHeaders() {}

    /**
     * @param named in lower case
     * @param toInbox then the sender cannot add headers of its own, and one in which a proxy repeats the URL loses the secret
     */
    static List<Header> of(HttpServletRequest request, Set<String> named, boolean toInbox) {
        List<Header> kept = new ArrayList<>();
        Set<String> seen = new HashSet<>();
        for (Enumeration<String> names = request.getHeaderNames(); names.hasMoreElements(); ) {
            String sent = names.nextElement();
            String name = storedName(sent, named, toInbox);
            if (name != null && seen.add(sent.toLowerCase(Locale.ROOT))) {
                String value = String.join(", ", Collections.list(request.getHeaders(sent)));
                value = toInbox ? Secrets.hidden(value) : value;
                // The container has decoded each byte as one char.
                kept.add(new Header(name.getBytes(ISO_8859_1), value.getBytes(ISO_8859_1)));
            }
        }
        return kept;
    }

    private static @Nullable String storedName(String sent, Set<String> named, boolean toInbox) {
        if (!toInbox && sent.regionMatches(true, 0, OWN_PREFIX, 0, OWN_PREFIX.length())) {
            return checked(sent.substring(OWN_PREFIX.length()), sent);
        }
        boolean kept = sent.regionMatches(true, 0, "ce-", 0, 3)
                || sent.equalsIgnoreCase("traceparent")
                || sent.equalsIgnoreCase("tracestate")
                || (!named.isEmpty() && named.contains(sent.toLowerCase(Locale.ROOT)));
        return kept ? sent.toLowerCase(Locale.ROOT) : null;
    }

    /** @param list the value of {@code keep_headers} */
    static Set<String> names(String list) {
        Set<String> names = new HashSet<>();
        for (String name : Splitter.on(',').trimResults().omitEmptyStrings().split(list)) {
            names.add(checked(name, PARAMETER));
        }
        return names;
    }

    /**
     * The name in lower case.
     *
     * @throws KeptlogException BAD_REQUEST: it is no name, or that of a header with credentials
     */
    static String checked(String name, String field) {
        String lower = name.toLowerCase(Locale.ROOT);
        if (SECRET.contains(lower)) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'" + field + "' must not name " + name + ": credentials are never stored with an event.",
                    field);
        }
        if (!NAME.matcher(name).matches()) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'" + field + "' must give the whole name of a header, without spaces or wildcards"
                            + (field.equals("id_from") ? ", or a JSON pointer such as /id." : "."),
                    field);
        }
        return lower;
    }
}
