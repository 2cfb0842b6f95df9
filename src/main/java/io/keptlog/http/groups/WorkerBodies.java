// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.JobValue;
import io.keptlog.http.edge.HttpSettings;
import io.keptlog.http.extras.Setting;
import io.keptlog.http.extras.StrictBody;
import io.keptlog.http.headers.Warning;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.stereotype.Component;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Reads the bodies in which a worker reports the results or the progress of its jobs. Keeps no state. */
@Component
class WorkerBodies {
    static final String RESULTS = "results";
    static final String PROGRESS = "progress";

    private final JsonMapper mapper;
    private final HttpSettings settings;

    WorkerBodies(JsonMapper mapper, HttpSettings settings) {
        this.mapper = mapper;
        this.settings = settings;
    }

    /**
     * @param rest the body's other members
     * @param values null if the body has none
     */
    record Report(JsonNode rest, @Nullable List<JobValue> values) {}

    /**
     * Reads a body that may have the results of jobs, and refuses it if one of them is too large.
     *
     * @param members the names of the JSON members that the body may have, including {@link #RESULTS}
     */
    Report withResults(HttpServletRequest request, List<String> members, Supplier<List<Setting>> elsewhere)
            throws IOException {
        JobValues body = JobValues.split(StrictBody.text(request), RESULTS, "result");
        for (JobValue result : body.values()) {
            if (result.json().length > JobValue.RESULT_MAX_BYTES) {
                throw new KeptlogException(
                        ErrorCode.PAYLOAD_TOO_LARGE,
                        "The result of message " + result.offset() + " has " + result.json().length
                                + " bytes, but a result can have at most " + JobValue.RESULT_MAX_BYTES
                                + ". Nothing was acknowledged.",
                        RESULTS);
            }
        }
        return report(body.rest(), body.values(), RESULTS, request, members, elsewhere);
    }

    /** Progress that is too large is left out with a warning, because the worker must still keep its lease. */
    Report withProgress(HttpServletRequest request, HttpServletResponse response, List<String> members)
            throws IOException {
        JobValues body = JobValues.split(StrictBody.text(request), PROGRESS, PROGRESS);
        List<JobValue> small = body.values().stream()
                .filter(progress -> progress.json().length <= JobValue.PROGRESS_MAX_BYTES)
                .toList();
        if (small.size() < body.values().size()) {
            Warning.PROGRESS_NOT_KEPT.add(
                    response, "The progress of a job can have at most " + JobValue.PROGRESS_MAX_BYTES + " bytes.");
        }
        return report(body.rest(), small, PROGRESS, request, members, List::of);
    }

    private Report report(
            String rest,
            List<JobValue> values,
            String list,
            HttpServletRequest request,
            List<String> members,
            Supplier<List<Setting>> elsewhere) {
        // The rest becomes a tree, which takes far more memory than its text.
        if (rest.length() > settings.plainBodyBytes()) {
            throw new KeptlogException(
                    ErrorCode.PAYLOAD_TOO_LARGE,
                    "Apart from '" + list + "', this body can have at most " + settings.plainBodyBytes()
                            + " bytes (keptlog.max-body-without-messages).");
        }
        JsonNode others = StrictBody.object(rest, request, mapper, members, elsewhere);
        if (others.hasNonNull(list)) {
            throw new KeptlogException(ErrorCode.INVALID_FORMAT, "'" + list + "' appears more than once.", list);
        }
        return new Report(others.asObject().without(list), values.isEmpty() ? null : values);
    }
}
