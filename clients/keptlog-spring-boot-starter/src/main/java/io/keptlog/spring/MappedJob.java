// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.JobBatch;
import io.keptlog.client.RunningJob;
import io.keptlog.client.internal.LogText;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/** A running job that turns objects into JSON with the application's mapper, so that results look like its payloads. */
record MappedJob(RunningJob job, JsonMapper mapper) implements RunningJob {
    private static final Log LOG = LogFactory.getLog(MappedJob.class);

    @Override
    public Event event() {
        return job.event();
    }

    @Override
    public boolean isLastDelivery() {
        return job.isLastDelivery();
    }

    @Override
    public @Nullable String reason() {
        return job.reason();
    }

    @Override
    public void setResult(@Nullable Object value) {
        try {
            job.setResultJson(mapper.writeValueAsString(value));
        } catch (JacksonException e) {
            job.setResultError("The result cannot be stored as JSON: " + e.getOriginalMessage());
        }
    }

    @Override
    public void setResultJson(String json) {
        job.setResultJson(json);
    }

    @Override
    public void setResultError(String why) {
        job.setResultError(why);
    }

    @Override
    public void setProgress(@Nullable Object value) {
        try {
            job.setProgressJson(mapper.writeValueAsString(value));
        } catch (JacksonException e) {
            LOG.warn("A job's progress was dropped, because it is not JSON: "
                    + LogText.escaped(String.valueOf(e.getOriginalMessage())));
        }
    }

    @Override
    public void setProgressJson(String json) {
        job.setProgressJson(json);
    }

    @Override
    public boolean isCancelled() {
        return job.isCancelled();
    }

    @Override
    public boolean isStopping() {
        return job.isStopping();
    }

    @Override
    public @Nullable JobBatch batch() {
        return job.batch();
    }
}
