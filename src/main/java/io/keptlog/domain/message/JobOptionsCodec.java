// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Utf8;
import io.keptlog.domain.message.JobOptions.Mode;
import io.keptlog.domain.message.JobOptions.Name;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * The stored form of {@link JobOptions}. The attribute's value is a byte of flags, followed by the parts that the flags
 * announce:
 *
 * <pre>
 * flag 1       u64    the expiry in milliseconds
 * flag 2       u32    the number of the other jobs of the batch
 * flag 16      u64    the Unix time in milliseconds that the job was meant for
 * flag 4 or 8  bytes  the name of a unique (4) or a replacing (8) job in UTF-8, up to the end of the value
 * </pre>
 */
final class JobOptionsCodec {
    private static final int EXPIRES = 1;
    private static final int LAST = 2;
    private static final int UNIQUE = 4;
    private static final int REPLACE = 8;
    private static final int MEANT_FOR = 16;

    private JobOptionsCodec() {}

    static int storedLength(JobOptions options) {
        return options.isEmpty() ? 0 : RecordLayout.ATTRIBUTE_PREFIX_BYTES + valueLength(options);
    }

    private static int valueLength(JobOptions options) {
        Name name = options.name();
        return 1
                + (options.expires() ? Long.BYTES : 0)
                + (options.isLast() ? Integer.BYTES : 0)
                + (options.meantForMillis() == JobOptions.ON_ARRIVAL ? 0 : Long.BYTES)
                + (name == null ? 0 : name.bytes().length);
    }

    static byte[] value(JobOptions options) {
        Name name = options.name();
        boolean meantFor = options.meantForMillis() != JobOptions.ON_ARRIVAL;
        int flags = (options.expires() ? EXPIRES : 0) | (options.isLast() ? LAST : 0) | (meantFor ? MEANT_FOR : 0);
        if (name != null) {
            flags |= name.mode() == Mode.UNIQUE ? UNIQUE : REPLACE;
        }
        ByteBuffer out = ByteBuffer.allocate(valueLength(options))
                .order(ByteOrder.LITTLE_ENDIAN)
                .put((byte) flags);
        if (options.expires()) {
            out.putLong(options.expiresMillis());
        }
        if (options.isLast()) {
            out.putInt(options.batchJobs());
        }
        if (meantFor) {
            out.putLong(options.meantForMillis());
        }
        return (name == null ? out : out.put(name.bytes())).array();
    }

    /** Returns null if no server has written this value. */
    static @Nullable JobOptions read(byte[] value) {
        int flags = value.length == 0 ? 0 : value[0];
        boolean expires = (flags & EXPIRES) != 0;
        boolean last = (flags & LAST) != 0;
        boolean meantFor = expires && (flags & MEANT_FOR) != 0;
        int nameAt = 1 + (expires ? Long.BYTES : 0) + (last ? Integer.BYTES : 0) + (meantFor ? Long.BYTES : 0);
        int nameBytes = value.length - nameAt;
        int naming = flags & ~(EXPIRES | LAST | (meantFor ? MEANT_FOR : 0));
        boolean valid = naming == 0
                ? flags != 0 && nameBytes == 0
                : (naming == UNIQUE || naming == REPLACE)
                        && nameBytes > 0
                        && nameBytes <= JobOptions.NAME_MAX_BYTES
                        && Utf8.isWellFormed(value, nameAt, nameBytes);
        if (!valid) {
            return null;
        }
        ByteBuffer in = ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN).position(1);
        long expiresMillis = expires ? in.getLong() : JobOptions.NEVER;
        int batchJobs = last ? in.getInt() : JobOptions.NOT_LAST;
        long meantForMillis = meantFor ? in.getLong() : JobOptions.ON_ARRIVAL;
        Name name = naming == 0
                ? null
                : new Name(new String(value, nameAt, nameBytes, UTF_8), naming == UNIQUE ? Mode.UNIQUE : Mode.REPLACE);
        return new JobOptions(expiresMillis, name, batchJobs, meantForMillis);
    }
}
