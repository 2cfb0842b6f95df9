// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.List;

/**
 * The reply to {@link ClaimCall.FindJobs}.
 *
 * @param statuses in the order of the call. If the results are large, it has only those of the first jobs, and at least one
 */
public record JobStatuses(List<JobStatus> statuses) {}
