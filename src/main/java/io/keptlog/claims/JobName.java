// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.primitives.Bytes;
import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.TaskName;
import java.io.IOException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The name of a unique or a replacing job. Jobs with the same {@code id} are <em>namesakes</em>.
 *
 * @param id the job's task, a zero byte and its name, in UTF-8. No task contains that byte
 * @param replaces whether older namesakes give way to the job. Otherwise the job is unique, and gives way itself
 * @param canExpire whether the job may end without a run, so that no unique job may give way to it
 */
record JobName(ByteString id, boolean replaces, boolean canExpire) {
    private static final int REPLACES = 1;
    private static final int CAN_EXPIRE = 2;
    private static final int FLAG_BITS = 2;

    static ByteString id(@Nullable String task, String name) {
        return ByteString.copyFromUtf8(Objects.requireNonNullElse(task, "") + '\0' + name);
    }

    /** Returns the name of the message's job, or null if it has none. */
    static @Nullable JobName of(RecordReader message) {
        JobOptions options = message.jobOptions();
        JobOptions.Name name = options.name();
        return name == null
                ? null
                : new JobName(
                        id(TaskName.of(message), name.text()),
                        name.mode() == JobOptions.Mode.REPLACE,
                        options.expires());
    }

    /** Writes the name for {@link JobCodec}, without the leading bytes that it shares with the previous id. */
    void write(CodedOutputStream out, ByteString previous) throws IOException {
        int shared = 0;
        while (shared < Math.min(id.size(), previous.size()) && id.byteAt(shared) == previous.byteAt(shared)) {
            shared++;
        }
        out.writeUInt32NoTag(shared << FLAG_BITS | (replaces ? REPLACES : 0) | (canExpire ? CAN_EXPIRE : 0));
        out.writeBytesNoTag(id.substring(shared));
    }

    static JobName read(CodedInputStream in, ByteString previous) throws IOException {
        int head = in.readUInt32();
        byte[] rest = in.readByteArray();
        byte[] id = Bytes.concat(previous.substring(0, head >>> FLAG_BITS).toByteArray(), rest);
        return new JobName(ByteString.copyFrom(id), (head & REPLACES) != 0, (head & CAN_EXPIRE) != 0);
    }
}
