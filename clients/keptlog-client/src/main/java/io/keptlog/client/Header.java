// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A header of a message. A name may occur several times. The array is not copied. */
public record Header(String name, byte[] value) {
    static final String TASK = "keptlog-task";

    /** The value as UTF-8. */
    public String text() {
        return new String(value, UTF_8);
    }

    /** Like the server, this takes the first header with the task's name in any case. */
    static @Nullable String task(List<Header> headers) {
        return headers.stream()
                .filter(header -> header.name.equalsIgnoreCase(TASK))
                .findFirst()
                .map(Header::text)
                .orElse(null);
    }

    static @Nullable String last(List<Header> headers, String name) {
        for (int i = headers.size() - 1; i >= 0; i--) {
            if (headers.get(i).name.equals(name)) {
                return headers.get(i).text();
            }
        }
        return null;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Header header && name.equals(header.name) && Arrays.equals(value, header.value);
    }

    @Override
    public int hashCode() {
        return 31 * name.hashCode() + Arrays.hashCode(value);
    }

    @Override
    public String toString() {
        return name + "=" + text();
    }
}
