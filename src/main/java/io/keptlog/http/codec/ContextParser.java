// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.PartitionContext;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Parses Iggy's partition context: null, or an object with three unsigned 64-bit numbers. Only the incarnation means something to this server:
 * HTTP has no consumer groups with owners, and each server answers with the newest metadata it has.
 */
public final class ContextParser {
    private static final String MEMBER = "context";
    private static final byte[][] NUMBERS = {
        "incarnation".getBytes(US_ASCII), "owner_generation".getBytes(US_ASCII), "metadata_op".getBytes(US_ASCII)
    };
    private static final int ALL = (1 << NUMBERS.length) - 1;

    private ContextParser() {}

    /**
     * Parses the value of a query parameter.
     *
     * @param text null = absent
     * @throws io.keptlog.domain.KeptlogException INVALID_FORMAT, INVALID_COMMAND
     */
    public static @Nullable PartitionContext parse(@Nullable String text) {
        if (text == null) {
            return null;
        }
        byte[] bytes = text.getBytes(UTF_8);
        var place = new Place();
        place.top(MEMBER);
        var json = new JsonScanner(Arrays.copyOf(bytes, bytes.length + JsonScanner.SLACK_BYTES), bytes.length, place);
        PartitionContext context = read(json, place);
        json.requireEnd();
        return context;
    }

    /** Reads the value that comes next. */
    static @Nullable PartitionContext read(JsonScanner json, Place place) {
        if (json.peek() == 'n') {
            json.readNull();
            return null;
        }
        json.requireKind('{', "an object or null");
        long incarnation = 0;
        int seen = 0;
        for (boolean more = json.beginObject(); more; more = json.nextMember()) {
            int number = 0;
            while (number < NUMBERS.length && !json.textIs(NUMBERS[number])) {
                number++;
            }
            if (number == NUMBERS.length) {
                json.skipValue();
                continue;
            }
            json.refuseTwice((seen & (1 << number)) != 0);
            seen |= 1 << number;
            long value = readU64(json, place);
            if (number == 0) {
                incarnation = value;
            }
        }
        if (seen != ALL) {
            throw place.refuse(
                    ErrorCode.INVALID_COMMAND, "Must have the members incarnation, owner_generation and metadata_op.");
        }
        return new PartitionContext(incarnation);
    }

    private static long readU64(JsonScanner json, Place place) {
        byte first = json.peek();
        if (first == '-' || (first >= '0' && first <= '9')) {
            json.readNumber();
            var value = new MessageIds();
            if (json.numberIsInteger()
                    && value.readDecimal(json.text(), json.textBase(), json.textEnd())
                    && value.high() == 0) {
                return value.low();
            }
        }
        throw place.refuse(ErrorCode.INVALID_COMMAND, "Its members must be whole numbers up to 18446744073709551615.");
    }
}
