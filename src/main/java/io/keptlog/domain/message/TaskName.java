// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Utf8;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.EventAttributes.Header;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** The name of the task that a job calls. It is stored in UTF-8, as the event's header {@value #HEADER}. */
public final class TaskName {
    public static final String HEADER = "keptlog-task";
    public static final int MAX_CHARS = 255;

    private static final byte[] HEADER_BYTES = HEADER.getBytes(UTF_8);

    private TaskName() {}

    /**
     * Returns the name if it is valid.
     *
     * @param field the parameter, header or member that has the name
     * @throws KeptlogException BAD_REQUEST
     */
    public static String checked(String name, String field) {
        if (!isValid(name)) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'" + field + "' must have 1 to " + MAX_CHARS
                            + " characters, without control characters and without a space at either end.",
                    field);
        }
        return name;
    }

    /** Spaces at the ends are refused because HTTP removes them from a header, which would change the name. */
    private static boolean isValid(String name) {
        return !name.isEmpty()
                && name.codePointCount(0, name.length()) <= MAX_CHARS
                && name.strip().equals(name)
                && name.codePoints()
                        .noneMatch(c -> Character.isISOControl(c) || Character.getType(c) == Character.SURROGATE);
    }

    /** Returns the header that stores a name which has been {@link #checked}. */
    public static Header header(String name) {
        return new Header(HEADER.getBytes(UTF_8), name.getBytes(UTF_8));
    }

    /** Returns whether a header names a task. The case of its name does not matter, as in HTTP. */
    public static boolean isHeader(Header header) {
        return header.name().length == HEADER.length()
                && HEADER.equalsIgnoreCase(new String(header.name(), ISO_8859_1));
    }

    /**
     * Returns the task of a stored message, or null if it has none. A sender can also set the header like any other,
     * without a check, so a value that is not a valid name counts as no task.
     */
    public static @Nullable String of(RecordReader message) {
        ByteBuffer value = stored(message);
        return value == null ? null : parse(value);
    }

    /** Returns the unchecked value of a stored message's header, or null if it has none. It is valid as long as the message. */
    public static @Nullable ByteBuffer stored(RecordReader message) {
        for (Header header : message.userHeadersAsText()) {
            if (isHeader(header)) {
                return ByteBuffer.wrap(header.value());
            }
        }
        return message.header(HEADER_BYTES);
    }

    /** Returns the name in a {@link #stored} value, or null if it is not a valid one. It leaves the buffer unchanged. */
    public static @Nullable String parse(ByteBuffer stored) {
        var value = new byte[stored.remaining()];
        stored.get(stored.position(), value);
        String name = new String(value, UTF_8);
        return Utf8.isWellFormed(value) && isValid(name) ? name : null;
    }
}
