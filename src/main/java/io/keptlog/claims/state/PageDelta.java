// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.base.Preconditions;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.DataFormatException;
import java.util.zip.Deflater;
import java.util.zip.Inflater;
import org.jspecify.annotations.Nullable;

/**
 * Describes the bytes of a changed {@link Page} by their difference from its bytes in the last snapshot. It is Deflate
 * with the old bytes as its dictionary, and exists only in memory.
 */
final class PageDelta {
    private PageDelta() {}

    /** Returns null if the delta would save less than half of the bytes. */
    static byte @Nullable [] between(byte[] base, byte[] changed) {
        try (var deflater = new Deflater(Deflater.DEFAULT_COMPRESSION, true)) {
            deflater.setDictionary(base);
            deflater.setInput(changed);
            deflater.finish();
            ByteBuffer delta =
                    ByteBuffer.allocate(Integer.BYTES + changed.length / 2).putInt(changed.length);
            deflater.deflate(delta);
            return deflater.finished() ? Arrays.copyOf(delta.array(), delta.position()) : null;
        }
    }

    static byte[] apply(byte[] base, byte[] delta) {
        ByteBuffer input = ByteBuffer.wrap(delta);
        var changed = new byte[input.getInt()];
        try (var inflater = new Inflater(true)) {
            inflater.setDictionary(base);
            inflater.setInput(input);
            int length = inflater.inflate(changed);
            Preconditions.checkState(length == changed.length, "a page's delta is too short");
            return changed;
        } catch (DataFormatException e) {
            throw new IllegalStateException("a page's delta cannot be read", e);
        }
    }
}
