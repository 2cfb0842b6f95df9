// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.claims.Settled;
import io.keptlog.http.WireValues;
import io.keptlog.service.groups.ClaimService.Receipt;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The receipt of a call about a claim. */
public record ReceiptReply(
        int partitionId,
        int messages,
        @Nullable Long storedOffset,
        @JsonInclude(JsonInclude.Include.NON_DEFAULT) long leaseMs,
        @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable List<Long> cancelled,
        String durability,
        String storedIn,
        int copies,
        @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable Long ledgerId,
        @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable Long entryId) {
    public static ReceiptReply of(Receipt receipt) {
        Settled settled = receipt.settled();
        Evidence evidence = settled.evidence();
        return new ReceiptReply(
                receipt.partitionId(),
                settled.messages(),
                settled.storedOffset() < 0 ? null : Long.valueOf(settled.storedOffset()),
                settled.leaseMillis(),
                settled.cancelled(),
                evidence.durability().wireName(),
                WireValues.word(evidence.storedIn()),
                evidence.copies(),
                evidence.ledgerId(),
                evidence.entryId());
    }

    /** The same members as {@code name=value}, without those that have no value. */
    public String header() {
        return "partition_id=" + partitionId + ", messages=" + messages
                + (storedOffset == null ? "" : ", stored_offset=" + storedOffset)
                + ", durability=" + durability + ", stored_in=" + storedIn + ", copies=" + copies
                + (ledgerId == null ? "" : ", ledger_id=" + ledgerId)
                + (entryId == null ? "" : ", entry_id=" + entryId);
    }
}
