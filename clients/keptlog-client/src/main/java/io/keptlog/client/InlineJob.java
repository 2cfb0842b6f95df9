// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.JsonText;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.util.RawValue;

/**
 * A job that runs in its sender's thread, without a server. It writes its result and its progress into the job's
 * status, and holds the monitor of that status meanwhile. Thread-safe.
 */
final class InlineJob implements RunningJob {
    private final ObjectNode status;
    private final Event event;
    private final @Nullable JobBatch batch;

    InlineJob(ClientContext client, ObjectNode status) {
        this.status = status;
        event = new Event(status);
        event.markClaimed(this);
        var requests = new GroupRequests(client, "", "", "", new PartitionOwners(client, ""));
        batch = status.has("batch") ? new JobBatch(requests, event.partition(), status.path("batch")) : null;
    }

    @Override
    public Event event() {
        return event;
    }

    @Override
    public boolean isLastDelivery() {
        return true;
    }

    @Override
    public boolean isCancelled() {
        return false;
    }

    @Override
    public @Nullable JobBatch batch() {
        return batch;
    }

    @Override
    public void setResult(@Nullable Object value) {
        setResultJson(JsonMapper.shared().writeValueAsString(value));
    }

    @Override
    public void setResultJson(String json) {
        try {
            var result = new RawValue(JsonText.compact(json));
            synchronized (status) {
                status.putRawValue("result", result).remove("result_error");
            }
        } catch (JacksonException e) {
            setResultError("The result cannot be stored as JSON: " + e.getOriginalMessage());
        }
    }

    @Override
    public void setResultError(String why) {
        synchronized (status) {
            status.put("result_error", why).remove("result");
        }
    }

    @Override
    public void setProgress(@Nullable Object value) {
        setProgressJson(JsonMapper.shared().writeValueAsString(value));
    }

    @Override
    public void setProgressJson(String json) {
        synchronized (status) {
            status.putRawValue("progress", new RawValue(json));
        }
    }
}
