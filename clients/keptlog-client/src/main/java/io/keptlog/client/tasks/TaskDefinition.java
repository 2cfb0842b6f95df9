// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.Event;
import io.keptlog.client.RejectException;
import io.keptlog.client.UnknownEventException;
import io.keptlog.client.internal.TaskRules;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;

/** One task as the application's code defines it. It reads a job's payload, and calls the handler or {@code onDead}. */
record TaskDefinition<T>(
        String queue,
        String name,
        Class<T> type,
        TaskHandler<T, ? extends @Nullable Object> handler,
        TaskOptions<T> options) {

    /** Stands for the payload of a {@link ScheduledAction}. */
    record NoArguments() {}

    /** The worker calls this method for each try, and once more with a reason in the job if that has failed for good. */
    void deliver(TaskJob job, List<TaskHook> hooks) throws Exception {
        JobMdc.around(job, () -> {
            decodeAndCall(job, hooks);
            return null;
        });
    }

    private void decodeAndCall(TaskJob job, List<TaskHook> hooks) throws Exception {
        Event event = job.event();
        TaskAction<T> onDead = job.reason() == null ? null : options.onDead;
        TaskCodec.Decoded<T> decoded;
        try {
            decoded = job.queue()
                    .codec()
                    .decode(type, event.payload(), event.header(TaskCodec.MEMBERS_HEADER), options.ignores);
            if (JobLimits.of(event) == null) {
                throw new TaskCodec.UnfitJobException(
                        "The job's header " + TaskRules.LIMITS_HEADER + " cannot be read.", true, null);
            }
        } catch (TaskCodec.UnfitJobException e) {
            if (onDead != null && (!e.isObject() || UnknownEventException.isOverdue(event))) {
                // The job becomes a dead letter without its hook, for which there is no task.
                return;
            }
            String why = String.valueOf(e.getMessage());
            throw e.isObject() ? new UnknownEventException(why, e.getCause()) : new RejectException(why);
        }
        if (!decoded.surplus().isEmpty()) {
            // The server keeps only the beginning of a reason, so the members come first.
            String why = "The job has " + String.join(", ", decoded.surplus()) + ", which the task " + name
                    + " does not take. If you have removed a member, name it in the task's ignores.";
            if (!UnknownEventException.isOverdue(event)) {
                throw new UnknownEventException(why);
            }
            if (onDead == null) {
                throw new RejectException(why);
            }
        }
        if (onDead != null) {
            onDead.run(decoded.task(), job);
            return;
        }
        Callable<@Nullable Object> call = () -> handler.handle(decoded.task(), job);
        for (TaskHook hook : hooks.reversed()) {
            Callable<@Nullable Object> inner = call;
            call = () -> hook.around(job, type == NoArguments.class ? null : decoded.task(), inner);
        }
        Object result = call.call();
        if (result != null) {
            job.setResult(result);
        }
    }
}
