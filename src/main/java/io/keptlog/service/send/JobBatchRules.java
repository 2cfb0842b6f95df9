// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.JobOptions;

/** The rules for the events of a request whose last event waits for all others. */
final class JobBatchRules {
    private JobBatchRules() {}

    /** @throws KeptlogException PAYLOAD_TOO_LARGE, BAD_REQUEST */
    static void requireMember(int index, JobOptions options) {
        if (index > JobOptions.BATCH_MAX_JOBS) {
            throw new KeptlogException(
                    ErrorCode.PAYLOAD_TOO_LARGE,
                    "A batch can have at most " + JobOptions.BATCH_MAX_JOBS + " jobs beside its last job.",
                    JobOptions.LAST);
        }
        JobOptions.Name name = options.name();
        if (name != null) {
            String option = name.mode().wireName();
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "The jobs of a batch cannot have '" + option
                            + "', because the last job would not wait for a job that runs in their place.",
                    "events[" + index + "]." + option);
        }
    }

    /**
     * Returns the options with which the last event is stored.
     *
     * @param events how many the request has
     * @throws KeptlogException BAD_REQUEST
     */
    static JobOptions optionsOfLast(int events, JobOptions sent) {
        if (events == 0) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST, "'last' needs at least one event, which is the last job.", JobOptions.LAST);
        }
        if (sent.expires()) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "The last job of a batch always runs, so it cannot have 'expires'. Set that on the other events only.",
                    "events[" + (events - 1) + "]." + JobOptions.EXPIRES);
        }
        return sent.asLastOf(events - 1);
    }
}
