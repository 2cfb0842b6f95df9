// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/**
 * Names a claim to its worker. The text is URL-safe base64 of partition, incarnation, token and a checksum that also covers the group, so that the
 * claim of another group is recognised without asking any partition. The token is random, so no crash makes a later claim get the same id.
 */
public record ClaimId(int partitionId, long incarnation, long token) {
    private static final int BYTES = 24;

    private static final Pattern FORM = Pattern.compile("[A-Za-z0-9_-]{32}");

    /** Tells a group from all others, also from an earlier one under the same numbers. */
    public record Group(int streamId, int topicId, int groupId, long createdAtMicros) {
        /** Of this group and of an id, whose last four bytes are left for the checksum. */
        int checksum(byte[] id) {
            var crc = new CRC32C();
            crc.update(id, 0, id.length - Integer.BYTES);
            crc.update(ByteBuffer.allocate(3 * Integer.BYTES + Long.BYTES)
                    .putInt(streamId)
                    .putInt(topicId)
                    .putInt(groupId)
                    .putLong(createdAtMicros)
                    .flip());
            return (int) crc.getValue();
        }
    }

    public String text(Group group) {
        ByteBuffer bytes = ByteBuffer.allocate(BYTES)
                .putInt(partitionId)
                .putLong(incarnation)
                .putLong(token);
        bytes.putInt(group.checksum(bytes.array()));
        return Base64.getUrlEncoder().encodeToString(bytes.array());
    }

    /** @throws KeptlogException BAD_REQUEST if the text is no claim id, CLAIM_NOT_FOUND if it is none of this group */
    public static ClaimId parse(String text, Group group) {
        if (!FORM.matcher(text).matches()) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "A claim id has 32 letters, digits, '-' and '_'; use the 'claim_id' of the claim's reply as it is.",
                    "claim_id");
        }
        ByteBuffer bytes = ByteBuffer.wrap(Base64.getUrlDecoder().decode(text));
        var id = new ClaimId(bytes.getInt(), bytes.getLong(), bytes.getLong());
        if (bytes.getInt() != group.checksum(bytes.array())) {
            throw new KeptlogException(
                    ErrorCode.CLAIM_NOT_FOUND,
                    "This group has given out no such claim. The id is damaged, or belongs to another group or to a deleted one.",
                    "claim_id");
        }
        return id;
    }
}
