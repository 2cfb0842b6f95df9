// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;

/** A task's figures have every outcome that the server has accepted since it began to count, and no invented one. */
final class TaskFigures {
    private record Outcome(Job job, String member) {}

    private final Model model;
    /** When each outcome was last accepted, since the last end of the process. */
    private final Map<Outcome, Long> acceptedMillis = new HashMap<>();

    TaskFigures(Model model) {
        this.model = model;
    }

    /** After a disturbance, an accepted outcome may repeat one that an earlier process has counted. */
    void accepted(Job job, String outcome) {
        if (model.disturbed || !job.isOwed() || job.mayBeLost || job.awaitsHook) {
            return;
        }
        if (outcome.equals("done")) {
            acceptedMillis.put(new Outcome(job, "done"), model.now());
        } else if ((outcome.equals("retry") || outcome.equals("reject")) && job.deliveries == 1) {
            // A later delivery may be one for a hook, which is no try.
            acceptedMillis.put(new Outcome(job, "failed"), model.now());
        }
    }

    void processEnded() {
        acceptedMillis.clear();
    }

    void check(Group group) {
        JsonNode shown = model.api.get(group.path + "/tasks?steps=true");
        shown.path("tasks").forEach(task -> requireStepsAddUp(group, task));
        if (!shown.path("complete").asBoolean() || group.topic.inherited) {
            return;
        }
        // The simulated clock can be set back, and a simulated server loses its figures only when its process ends.
        long sinceMillis = model.swarm.simulated()
                ? Long.MIN_VALUE
                : TimeUnit.SECONDS.toMillis(shown.path("counted_since").asLong() + 1);
        for (String name : List.of("task-0", "task-1", "task-2")) {
            JsonNode task = shown.path("tasks")
                    .valueStream()
                    .filter(one -> one.path("name").asString().equals(name))
                    .findAny()
                    .orElse(MissingNode.getInstance());
            for (String member : List.of("done", "failed")) {
                List<Job> certain = group.jobs()
                        .filter(job -> name.equals(job.message.task))
                        .filter(job ->
                                acceptedMillis.getOrDefault(new Outcome(job, member), Long.MIN_VALUE) > sinceMillis)
                        .toList();
                Rule.FIGURES_ADD_UP.require(
                        task.path(member).asLong(0) >= certain.size(),
                        "%s shows %s, although %s have %s",
                        group,
                        task,
                        certain,
                        member);
            }
            requireAtMost(group, name, task, "done", job -> job.mayHaveEndedAs(Balance.End.DONE));
            requireAtMost(group, name, task, "failed", job -> true);
            requireAtMost(group, name, task, "died", job -> job.mayBeDead);
        }
    }

    /** Each delivery can end in each way once. The model does not know the task of a copy. */
    private static void requireAtMost(Group group, String name, JsonNode task, String member, Predicate<Job> mayCount) {
        long possible = group.jobs()
                .filter(job -> Objects.equals(job.message.task, name) || !job.message.origins.isEmpty())
                .filter(mayCount)
                .mapToLong(job -> job.deliveries + job.unsent)
                .sum();
        Rule.FIGURES_ADD_UP.require(
                task.path(member).asLong(0) <= possible,
                "%s shows %s, but at most %s can have %s",
                group,
                task,
                possible,
                member);
    }

    private static void requireStepsAddUp(Group group, JsonNode task) {
        for (String member : List.of("done", "failed", "died")) {
            long inSteps = task.path("steps")
                    .path(member)
                    .valueStream()
                    .mapToLong(JsonNode::asLong)
                    .sum();
            long recent = task.path("recent").path(member).asLong();
            Rule.FIGURES_ADD_UP.require(
                    inSteps == recent && recent <= task.path(member).asLong(),
                    "the steps of %s in %s do not add up",
                    task,
                    group);
        }
    }
}
