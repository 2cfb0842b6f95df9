// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import com.google.common.primitives.Longs;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.workers.Failure;
import io.keptlog.service.workers.FailureService;
import io.keptlog.service.workers.FailureService.Report;
import io.keptlog.service.workers.WorkerRegistry;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.stereotype.Component;

/** Takes the {@code detail} of a release. The release has succeeded by then, so whatever goes wrong here is only a warning. */
@Component
class FailureDetails {
    private static final Logger LOG = LoggerFactory.getLogger(FailureDetails.class);

    private final FailureService failures;
    private final WorkerRegistry workers;

    FailureDetails(FailureService failures, WorkerRegistry workers) {
        this.failures = failures;
        this.workers = workers;
    }

    /** @param named null for all messages of the claim */
    void keep(
            GroupName group,
            String claimId,
            @Nullable List<Long> named,
            @Nullable String reason,
            String detail,
            HttpServletResponse response) {
        long[] offsets = named == null
                ? workers.offsetsOf(claimId)
                : named.stream().mapToLong(Long::longValue).toArray();
        if (offsets == null) {
            Warning.DETAIL_NOT_KEPT.add(
                    response, "This server does not remember the claim's messages. Send 'offsets' with 'detail'.");
            return;
        }
        keep(
                group,
                List.of(new Report(claimId, Longs.asList(offsets), Objects.requireNonNullElse(reason, ""), detail)),
                response);
    }

    void keep(GroupName group, List<Report> reports, HttpServletResponse response) {
        if (reports.isEmpty()) {
            return;
        }
        try {
            failures.add(group, reports);
            if (reports.stream()
                    .anyMatch(one -> !Failure.shortened(one.detail()).equals(one.detail()))) {
                Warning.DETAIL_CUT.add(
                        response,
                        "Only the beginning and the end of 'detail' are kept, " + Failure.DETAIL_MAX_BYTES
                                + " bytes in all.");
            }
        } catch (IOException | KeptlogException e) {
            LOG.debug("The detail of a failure was not kept.", e);
            Warning.DETAIL_NOT_KEPT.add(response, "The server could not write 'detail'. Its disk may be nearly full.");
        }
    }
}
