// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The name of a consumer in records of stored offsets, which have a fixed size. Before an offset is stored under a new name, there is a
 * record of a deletion for each eight bytes of the name, with these bytes in place of the offset, which is 0 in a real deletion. Versions
 * that know no names thus delete the offset and then store it.
 */
public final class ConsumerNameWords {
    /** Stands for a NUL character, because zeros are the padding. UTF-8 never uses this byte. */
    private static final byte NUL = (byte) 0xFF;

    private ConsumerNameWords() {}

    /** The name in UTF-8, padded with zeros, eight bytes to a word. Empty if there is no name. */
    public static long[] of(@Nullable String name) {
        if (name == null) {
            return new long[0];
        }
        byte[] text = replace(name.getBytes(StandardCharsets.UTF_8), (byte) 0, NUL);
        var words = new long[(text.length + Long.BYTES - 1) / Long.BYTES];
        ByteBuffer.wrap(Arrays.copyOf(text, words.length * Long.BYTES))
                .order(ByteOrder.LITTLE_ENDIAN)
                .asLongBuffer()
                .get(words);
        return words;
    }

    /** Returns null if there are no words. */
    public static @Nullable String name(List<Long> words) {
        if (words.isEmpty()) {
            return null;
        }
        ByteBuffer text = ByteBuffer.allocate(words.size() * Long.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        words.forEach(text::putLong);
        int end = 0;
        while (end < text.capacity() && text.get(end) != 0) {
            end++;
        }
        return new String(replace(text.array(), NUL, (byte) 0), 0, end, StandardCharsets.UTF_8);
    }

    private static byte[] replace(byte[] text, byte from, byte to) {
        for (int i = 0; i < text.length; i++) {
            if (text[i] == from) {
                text[i] = to;
            }
        }
        return text;
    }
}
