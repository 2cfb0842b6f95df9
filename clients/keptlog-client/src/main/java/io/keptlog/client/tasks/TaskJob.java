// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.Event;
import io.keptlog.client.JobBatch;
import io.keptlog.client.RejectException;
import io.keptlog.client.RunningJob;
import io.keptlog.client.internal.LogText;
import java.lang.System.Logger.Level;
import java.lang.reflect.Type;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;

/** The running job of a task, which writes and reads values with the mapper of its {@link Jobs}. */
record TaskJob(JobQueue queue, Event event) implements RunningJob {
    @Override
    public void setResult(@Nullable Object value) {
        try {
            setResultJson(value == null ? "null" : queue.codec().write(value));
        } catch (JacksonException e) {
            setResultError("The result cannot be stored as JSON: " + e.getOriginalMessage());
        }
    }

    @Override
    public void setResultJson(String json) {
        event.job().setResultJson(json);
    }

    @Override
    public void setResultError(String why) {
        event.job().setResultError(why);
    }

    @Override
    public void setProgress(@Nullable Object value) {
        try {
            setProgressJson(value == null ? "null" : queue.codec().write(value));
        } catch (JacksonException e) {
            String why = LogText.escaped(String.valueOf(e.getOriginalMessage()));
            QueueListener.LOG.log(Level.WARNING, "A job's progress was dropped, because it is not JSON: " + why);
        }
    }

    @Override
    public void setProgressJson(String json) {
        event.job().setProgressJson(json);
    }

    @Override
    public boolean isCancelled() {
        return event.job().isCancelled();
    }

    @Override
    public boolean isStopping() {
        return event.job().isStopping();
    }

    @Override
    public boolean isLastDelivery() {
        return event.job().isLastDelivery();
    }

    @Override
    public @Nullable String reason() {
        return event.job().reason();
    }

    @Override
    public @Nullable JobBatch batch() {
        return event.job().batch();
    }

    @Override
    public <R> Batch<R> batch(Type resultType) {
        JobBatch batch = batch();
        if (batch == null) {
            throw new RejectException(
                    "The task " + task() + " needs a batch, but this job was not sent as the last one.");
        }
        return new Batch<>(queue, event, batch, resultType);
    }
}
