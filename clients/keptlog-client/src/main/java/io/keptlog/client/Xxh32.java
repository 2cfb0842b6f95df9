// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** XXH32 with seed 0, by which the server chooses a key's partition. */
final class Xxh32 {
    private static final int P1 = 0x9E3779B1;
    private static final int P2 = 0x85EBCA77;
    private static final int P3 = 0xC2B2AE3D;
    private static final int P4 = 0x27D4EB2F;
    private static final int P5 = 0x165667B1;
    private static final int STRIPE_BYTES = 16;

    private Xxh32() {}

    static int hash(byte[] bytes) {
        ByteBuffer in = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        int hash = (bytes.length >= STRIPE_BYTES ? stripes(in) : P5) + bytes.length;
        while (in.remaining() >= Integer.BYTES) {
            hash = Integer.rotateLeft(hash + in.getInt() * P3, 17) * P4;
        }
        while (in.hasRemaining()) {
            hash = Integer.rotateLeft(hash + Byte.toUnsignedInt(in.get()) * P5, 11) * P1;
        }
        hash = (hash ^ (hash >>> 15)) * P2;
        hash = (hash ^ (hash >>> 13)) * P3;
        return hash ^ (hash >>> 16);
    }

    private static int stripes(ByteBuffer in) {
        int[] lanes = {P1, P2, 0, -P1};
        lanes[0] += P2;
        while (in.remaining() >= STRIPE_BYTES) {
            for (int i = 0; i < lanes.length; i++) {
                lanes[i] = Integer.rotateLeft(lanes[i] + in.getInt() * P2, 13) * P1;
            }
        }
        return Integer.rotateLeft(lanes[0], 1)
                + Integer.rotateLeft(lanes[1], 7)
                + Integer.rotateLeft(lanes[2], 12)
                + Integer.rotateLeft(lanes[3], 18);
    }
}
