// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.message.TaskName;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.WireValues;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.service.figures.CommonReasons;
import io.keptlog.service.figures.Counts;
import io.keptlog.service.figures.TaskFigures;
import io.keptlog.service.figures.TaskFigures.Figures;
import io.keptlog.service.figures.TaskSums;
import io.keptlog.service.groups.GroupService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.ArraySchema;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/** The figures of each task of a group. */
@Tag(name = "Consumer groups")
@RestController
@ChecksExtras
class TaskController {
    private static final String TASK = "task";
    private static final String STEPS = "steps";
    private static final Extras.Known PARAMETERS = new Extras.Known(Set.of(TASK, STEPS), List.of());

    private final GroupService groups;
    private final TaskFigures figures;
    private final ResourceAccess resources;

    TaskController(GroupService groups, TaskFigures figures, ResourceAccess resources) {
        this.groups = groups;
        this.figures = figures;
        this.resources = resources;
    }

    @Operation(
            summary = "Count and time the jobs of each task of a group",
            description = "Needs read_topic, poll_messages or manage_jobs. A job's task is its header keptlog-task,"
                    + " and jobs without one are not counted.")
    @GetMapping(ApiPaths.GROUP + "/tasks")
    TasksReply getGroupTasks(
            HttpServletRequest http,
            @PathVariable("group_id") String group,
            @Parameter(description = "Returns only the task with this name, together with its commonest reasons.")
                    @RequestParam(name = TASK, required = false)
                    @Nullable
                    String task,
            @Parameter(description = "Adds the last hour in steps.", schema = @Schema(type = "boolean"))
                    @RequestParam(name = STEPS, required = false)
                    @Nullable
                    String steps) {
        Identifier groupId = Identifier.parse(group, "group_id");
        ResourceAccess.Topic at = resources.topic(http, AccessControl::readJobs);
        Extras.refuseAll(http, PARAMETERS);
        // Spring would join the values of a repeated parameter with commas, so this call refuses them.
        String name = task == null ? null : JobQueryController.parameter(http, TASK);
        boolean withSteps = WireValues.flag(steps, STEPS);
        Figures found = figures.of(
                groups.get(at.stream(), at.topic(), groupId),
                name == null ? null : TaskName.checked(name, TASK),
                withSteps);
        TaskSums others = found.others();
        return new TasksReply(
                found.countedSince(),
                found.complete(),
                found.recentSeconds(),
                TaskFigures.STEP_SECONDS,
                withSteps
                        ? found.steps().stream()
                                .map(step -> (step + 1) * TaskFigures.STEP_SECONDS)
                                .toList()
                        : null,
                found.tasks().entrySet().stream()
                        .map(one -> TaskReply.of(one.getKey(), one.getValue(), found, withSteps, name != null))
                        .toList(),
                others == null ? null : TaskReply.of(null, others, found, withSteps, false));
    }

    @JsonInclude(JsonInclude.Include.NON_NULL)
    @Schema(description = "Each server counts in memory, so a restart or a failover loses its share.")
    record TasksReply(
            @Schema(description = "Since when no job is missing, in seconds since 1970.")
            long countedSince,

            @Schema(description = "False if a broker did not answer, or a partition has no owner.")
            boolean complete,

            @Schema(description = "How long the last hour is. It is shorter after a start.")
            long recentSeconds,

            @Schema(example = "60") long stepSeconds,

            @Schema(description = "With steps=true: when each step ends, in seconds since 1970, oldest first.")
            @Nullable
            List<Long> times,

            @Schema(description = "Sorted by name.") List<TaskReply> tasks,
            @Nullable TaskReply otherTasks) {}

    @JsonInclude(JsonInclude.Include.NON_NULL)
    @Schema(description = "One task, or in other_tasks the sum of the tasks beyond the limit.")
    record TaskReply(
            @Schema(example = "ocr") @Nullable String name,

            @Schema(description = "The jobs that workers have finished.")
            long done,

            @Schema(description = "The deliveries that ended in a retry, a dead letter or an expired lease.")
            long failed,

            @Schema(description = "The jobs that have become dead letters.")
            long died,

            TaskLastHour recent,
            // A record cannot have a component with the name of a method of Object.
            @JsonProperty("wait") @Nullable TaskTimes waited,
            @Nullable TaskTimes run,
            @Nullable TaskSteps steps,

            @Schema(description = "With the parameter task: up to ten reasons of failures, commonest first.") @Nullable
            List<TaskReason> reasons) {
        static TaskReply of(@Nullable String name, TaskSums sums, Figures all, boolean withSteps, boolean withReasons) {
            Counts recent = sums.recent();
            return new TaskReply(
                    name,
                    sums.total().done,
                    sums.total().failed,
                    sums.total().died,
                    new TaskLastHour(
                            recent.done,
                            recent.failed,
                            recent.died,
                            (double) recent.done / all.recentSeconds(),
                            (double) recent.failed / Math.max(1, recent.done + recent.failed)),
                    TaskTimes.of(sums.waitTimes()),
                    TaskTimes.of(sums.runTimes()),
                    withSteps ? TaskSteps.of(sums, all.steps()) : null,
                    withReasons ? sums.reasons().stream().map(TaskReason::of).toList() : null);
        }
    }

    @Schema(description = "The counts of the last hour.")
    record TaskLastHour(
            long done,
            long failed,
            long died,

            @Schema(description = "The done jobs divided by recent_seconds.")
            double perSecond,

            @Schema(description = "The failed deliveries divided by the done and the failed ones.")
            double failureShare) {}

    @Schema(
            description = "Of the last hour, and absent if nothing was measured. wait is the time from when a job was"
                    + " due to its first delivery, and run is the time from a delivery to its outcome.")
    record TaskTimes(long medianMs, @JsonProperty("p95_ms") long p95Ms) {
        static @Nullable TaskTimes of(TaskSums.@Nullable Percentiles times) {
            return times == null ? null : new TaskTimes(times.medianMillis(), times.p95Millis());
        }
    }

    @Schema(
            description =
                    "With steps=true: lists as long as times. A mean is null if nothing was measured in its step.")
    record TaskSteps(
            List<Long> done,
            List<Long> failed,
            List<Long> died,

            @ArraySchema(schema = @Schema(types = {"integer", "null"}))
            List<@Nullable Long> meanWaitMs,

            @ArraySchema(schema = @Schema(types = {"integer", "null"}))
            List<@Nullable Long> meanRunMs) {
        static TaskSteps of(TaskSums sums, List<Long> numbers) {
            var steps = new TaskSteps(
                    new ArrayList<>(), new ArrayList<>(), new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
            for (long number : numbers) {
                Counts step = sums.steps().getOrDefault(number, new Counts());
                steps.done.add(step.done);
                steps.failed.add(step.failed);
                steps.died.add(step.died);
                steps.meanWaitMs.add(step.waits == 0 ? null : Long.valueOf(step.waitMillis / step.waits));
                steps.meanRunMs.add(step.runs == 0 ? null : Long.valueOf(step.runMillis / step.runs));
            }
            return steps;
        }
    }

    @Schema(
            description =
                    "Reasons that differ only in numbers or ids count as one. The other members describe the latest.")
    record TaskReason(
            String reason,
            long count,
            @Schema(description = "In seconds since 1970.") long lastTime,
            int partitionId,
            long offset) {
        static TaskReason of(CommonReasons.Reason one) {
            return new TaskReason(
                    one.text(),
                    one.count(),
                    TimeUnit.MILLISECONDS.toSeconds(one.lastMillis()),
                    one.partitionId(),
                    one.offset());
        }
    }
}
