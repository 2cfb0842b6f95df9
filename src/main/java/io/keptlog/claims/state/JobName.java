// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.primitives.Bytes;
import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.TaskName;
import java.io.IOException;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The name of a unique or a replacing job. Jobs with the same {@code id} and the same {@link Job#key} are
 * <em>namesakes</em>.
 *
 * @param id the job's task, a zero byte and its name, in UTF-8. No task contains that byte
 * @param replaces whether older namesakes give way to the job. Otherwise the job is unique, and gives way itself
 * @param canExpire whether the job was sent with an expiry
 * @param isExclusive whether the job waits for its namesakes in a chain of the {@link Window}, and can have
 *     {@link LaterSends}. That is so for every job from {@link io.keptlog.storage.Format#BEGUN_JOBS} on
 */
public record JobName(ByteString id, boolean replaces, boolean canExpire, boolean isExclusive) {
    private static final int REPLACES = 1;
    private static final int CAN_EXPIRE = 2;
    private static final int FLAG_BITS = 2;
    /** This flag lies above the number of shared bytes, because no id has 2,048 bytes. */
    private static final int EXCLUSIVE = 1 << 13;

    public static ByteString id(@Nullable String task, String name) {
        return ByteString.copyFromUtf8(Objects.requireNonNullElse(task, "") + '\0' + name);
    }

    public static JobName of(RecordReader message, JobOptions.Name name) {
        return new JobName(
                id(TaskName.of(message), name.text()),
                name.mode() == JobOptions.Mode.REPLACE,
                message.jobOptions().expires(),
                false);
    }

    /** Makes the job's name exclusive. A key that equals the name has only chosen the partition, so the job loses it. */
    public static void makeExclusive(Job job) {
        JobName name = Objects.requireNonNull(job.name);
        job.name = new JobName(name.id, name.replaces, name.canExpire, true);
        job.key = ownKey(name.id, job.key);
    }

    /** Returns the hash of a key, or {@link Job#NO_KEY} if that key equals the name in this id. */
    public static long ownKey(ByteString id, long key) {
        if (key == Job.NO_KEY) {
            return key;
        }
        byte[] bytes = id.toByteArray();
        byte[] name = Arrays.copyOfRange(bytes, Bytes.indexOf(bytes, (byte) 0) + 1, bytes.length);
        return key == Job.keyHash(name) ? Job.NO_KEY : key;
    }

    /** Returns the chain of the namesakes with this key. It is even and not 0, whereas the chains of keys are odd. */
    long chain(long key) {
        return ((Job.keyHash(id.toByteArray()) ^ key) & ~1L) | 2;
    }

    /** Writes the name for {@link JobCodec}, without the leading bytes that it shares with the previous id. */
    void write(CodedOutputStream out, ByteString previous) throws IOException {
        int shared = 0;
        while (shared < Math.min(id.size(), previous.size()) && id.byteAt(shared) == previous.byteAt(shared)) {
            shared++;
        }
        int flags = (replaces ? REPLACES : 0) | (canExpire ? CAN_EXPIRE : 0) | (isExclusive ? EXCLUSIVE : 0);
        out.writeUInt32NoTag(shared << FLAG_BITS | flags);
        out.writeBytesNoTag(id.substring(shared));
    }

    static JobName read(CodedInputStream in, ByteString previous) throws IOException {
        int head = in.readUInt32();
        byte[] rest = in.readByteArray();
        byte[] id = Bytes.concat(
                previous.substring(0, (head & ~EXCLUSIVE) >>> FLAG_BITS).toByteArray(), rest);
        return new JobName(
                ByteString.copyFrom(id), (head & REPLACES) != 0, (head & CAN_EXPIRE) != 0, (head & EXCLUSIVE) != 0);
    }
}
