// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import jakarta.servlet.http.HttpServletRequest;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.http.InvalidMediaTypeException;
import org.springframework.http.MediaType;
import org.springframework.util.ConcurrentLruCache;
import org.springframework.web.HttpMediaTypeNotAcceptableException;

/**
 * The {@code Accept} header of a request (RFC 9110, section 12.5.1). The most specific range that includes a type gives it its weight, and a
 * weight of 0 excludes it. The list can have any length and span several header lines. Elements that cannot be parsed are skipped. Immutable.
 */
public final class Accept {
    /** Spring refuses to sort more than 50 types, and combines each of ours with each that a converter can write. */
    private static final int FOR_SPRING_MAX = 12;

    private static final Accept ANYTHING = new Accept(List.of(MediaType.ALL));
    private static final Accept JSON = new Accept(List.of(MediaType.APPLICATION_JSON));
    private static final Comparator<MediaType> BY_PREFERENCE = Comparator.comparingDouble(MediaType::getQualityValue)
            .thenComparingInt(Accept::specificity)
            .reversed();

    /** Nearly all requests have one of a few headers, which libraries send. */
    private static final ConcurrentLruCache<String, Accept> REMEMBERED =
            new ConcurrentLruCache<>(64, Accept::parseAnew);

    private static final int REMEMBERED_MAX_CHARS = 256;

    /** The most wanted first; equal ones in the client's order. */
    private final List<MediaType> ranges;

    private Accept(List<MediaType> ranges) {
        this.ranges = ranges;
    }

    public static Accept of(HttpServletRequest request) {
        return parse(String.join(",", Collections.list(request.getHeaders(HttpHeaders.ACCEPT))));
    }

    static Accept parse(String header) {
        if (header.isBlank() || header.equals(MediaType.ALL_VALUE)) {
            return ANYTHING;
        }
        if (header.equals(MediaType.APPLICATION_JSON_VALUE)) {
            return JSON;
        }
        return header.length() <= REMEMBERED_MAX_CHARS ? REMEMBERED.get(header) : parseAnew(header);
    }

    private static Accept parseAnew(String header) {
        List<MediaType> ranges = new ArrayList<>();
        for (String element : elements(header)) {
            MediaType range = range(element);
            if (range != null) {
                ranges.add(range);
            }
        }
        ranges.sort(BY_PREFERENCE);
        return new Accept(ranges);
    }

    /** Splits at the commas outside of quoted strings. */
    private static List<String> elements(String header) {
        List<String> elements = new ArrayList<>();
        boolean quoted = false;
        boolean escaped = false;
        int start = 0;
        for (int i = 0; i < header.length(); i++) {
            char c = header.charAt(i);
            if (c == ',' && !quoted) {
                elements.add(header.substring(start, i));
                start = i + 1;
            }
            quoted ^= c == '"' && !escaped;
            escaped = quoted && c == '\\' && !escaped;
        }
        elements.add(header.substring(start));
        return elements;
    }

    private static @Nullable MediaType range(String element) {
        try {
            // The name of the weight is case-insensitive, but Spring checks its value only in lower case.
            return MediaType.parseMediaType(element.strip().replace("Q=", "q="));
        } catch (InvalidMediaTypeException e) {
            return null;
        }
    }

    /**
     * The form that the client wants most.
     *
     * @param offered the first of them wins when the client does not care
     */
    public MediaType choose(List<MediaType> offered) throws HttpMediaTypeNotAcceptableException {
        MediaType best = null;
        int bestRank = ranges.size();
        for (MediaType type : offered) {
            int rank = rank(type);
            if (rank < bestRank) {
                best = type;
                bestRank = rank;
            }
        }
        if (best == null) {
            throw new HttpMediaTypeNotAcceptableException(offered);
        }
        return best;
    }

    /** Whether the client asks for this type by its name, and not only by a wildcard. */
    public boolean names(MediaType type) {
        return allows(type) && ranges.get(rank(type)).isConcrete();
    }

    /** A parameter of the range that allows this type, without quotes. */
    public @Nullable String parameter(MediaType type, String name) {
        String value = allows(type) ? ranges.get(rank(type)).getParameter(name) : null;
        return value == null ? null : value.replace("\"", "");
    }

    /** Whether a JSON reply is acceptable, as {@code application/json} or under a name that ends with {@code +json}. */
    public boolean allowsJson() {
        return allows(MediaType.APPLICATION_JSON)
                || ranges.stream().anyMatch(range -> isJsonSuffix(range) && allows(range));
    }

    /** The ranges for Spring's negotiation, which neither knows exclusions nor takes long lists. */
    List<MediaType> forSpring() {
        boolean json = allows(MediaType.APPLICATION_JSON);
        List<MediaType> wanted = ranges.stream()
                .filter(range -> range.getQualityValue() > 0 && (json || !range.includes(MediaType.APPLICATION_JSON)))
                .toList();
        if (wanted.isEmpty()) {
            // With an empty list, Spring would find no handler for its own error.
            return List.of(new MediaType("none", "none"));
        }
        if (wanted.size() <= FOR_SPRING_MAX) {
            return wanted;
        }
        Stream<MediaType> jsonOfTheRest = wanted.stream()
                .skip(FOR_SPRING_MAX)
                .filter(range -> range.includes(MediaType.APPLICATION_JSON) || isJsonSuffix(range))
                .limit(1);
        return Stream.concat(wanted.stream().limit(FOR_SPRING_MAX), jsonOfTheRest)
                .toList();
    }

    private static boolean isJsonSuffix(MediaType range) {
        return range.getType().equals("application") && "json".equals(range.getSubtypeSuffix());
    }

    private boolean allows(MediaType type) {
        return rank(type) < ranges.size();
    }

    /** The place of the range that decides about this type, or the number of ranges if the type is not acceptable. */
    private int rank(MediaType type) {
        int found = -1;
        for (int i = 0; i < ranges.size(); i++) {
            MediaType range = ranges.get(i);
            if (range.includes(type) && (found < 0 || specificity(range) > specificity(ranges.get(found)))) {
                found = i;
            }
        }
        return found < 0 || ranges.get(found).getQualityValue() == 0 ? ranges.size() : found;
    }

    /** No reply has parameters besides its charset, so a range with others counts only if the plain type is not listed. */
    private static int specificity(MediaType range) {
        if (!range.isConcrete()) {
            return range.isWildcardType() ? 0 : 1;
        }
        return range.getParameters().keySet().stream().allMatch(name -> name.equals("q") || name.equals("charset"))
                ? 3
                : 2;
    }
}
