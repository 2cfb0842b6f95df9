// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.PastedId;
import io.keptlog.http.WireValues;
import io.keptlog.http.extras.Extras;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.JobAddress;
import io.keptlog.service.groups.MessageSearch;
import jakarta.servlet.http.HttpServletRequest;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** Reads which job a call for one job means. */
final class JobAddresses {
    static final String ID = "id";
    static final Extras.Known ONLY_ID = new Extras.Known(Set.of(ID), List.of());

    private JobAddresses() {}

    /** Takes the partition and the offset as they are in the path, and the parameter {@code id} from the query. */
    static JobAddress of(HttpServletRequest request, GroupName group, String partitionId, String offset) {
        return new JobAddress(
                group,
                WireValues.u32(partitionId, "partition_id"),
                WireValues.u64(offset, "offset"),
                expectedId(JobQueryController.parameter(request, ID), ID));
    }

    /** @param text null if any message will do */
    static MessageSearch expectedId(@Nullable String text, String field) {
        if (text == null) {
            return MessageSearch.ANY;
        }
        PastedId pasted = PastedId.of(text);
        UUID id = JobQueryController.messageIdIn(pasted);
        if (id == null) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT,
                    "'id' must be the whole id of the job's message, such as the message_id of its receipt.",
                    field);
        }
        return new MessageSearch(id, pasted, null);
    }
}
