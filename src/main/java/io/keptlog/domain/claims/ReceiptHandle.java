// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.regex.Pattern;

/**
 * Names one receive of one message of a queue. The text is URL-safe base64 of partition, incarnation, offset, mark and the checksum of a {@link ClaimId}.
 *
 * @param mark a random number of the receive, which the job keeps until its next delivery
 */
public record ReceiptHandle(int partitionId, long incarnation, long offset, int mark) {
    private static final int BYTES = 28;
    private static final Pattern FORM = Pattern.compile("[A-Za-z0-9_-]{37}[AQgw]");

    public String text(ClaimId.Group group) {
        ByteBuffer bytes = ByteBuffer.allocate(BYTES)
                .putInt(partitionId)
                .putLong(incarnation)
                .putLong(offset)
                .putInt(mark);
        bytes.putInt(group.checksum(bytes.array()));
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes.array());
    }

    /** @throws KeptlogException CLAIM_NOT_FOUND if the text is no handle of this group */
    public static ReceiptHandle parse(String text, ClaimId.Group group) {
        if (FORM.matcher(text).matches()) {
            ByteBuffer bytes = ByteBuffer.wrap(Base64.getUrlDecoder().decode(text));
            var handle = new ReceiptHandle(bytes.getInt(), bytes.getLong(), bytes.getLong(), bytes.getInt());
            if (bytes.getInt() == group.checksum(bytes.array())) {
                return handle;
            }
        }
        throw new KeptlogException(
                ErrorCode.CLAIM_NOT_FOUND,
                "The receipt handle is damaged, or belongs to another queue or to a deleted one.");
    }
}
