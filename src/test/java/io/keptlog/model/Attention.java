// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Set;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;

/** Checks that the server reports what is stuck, and nothing else. */
final class Attention {
    /** Longer than a job may wait without a finding. */
    private static final Duration PATIENCE = Duration.ofMinutes(7);

    /** These say that jobs wait. */
    private static final Set<String> OF_WAITING_JOBS = Set.of("no_worker", "behind", "blocked", "dead_letters");

    private Attention() {}

    /** No worker gets a job for some minutes, and then an operator looks at the server's findings. */
    static void await(Model model, Dice dice) {
        model.calm();
        var waiting = new LinkedHashMap<Group, Set<Job>>();
        model.groups().forEach(group -> waiting.put(group, Checks.ready(group, null)));
        // Jobs are meant to wait for a rate that is still used up.
        waiting.keySet().removeIf(group -> group.rateSpanMillis() >= PATIENCE.toMillis());
        // A message that is dated ahead ages from the first look, which the gauges take unless the seed turns them off.
        Set<Group> _ = reported(model);
        model.idle(PATIENCE);
        // So are the jobs of a key whose rate is still used up.
        waiting.values().forEach(ready -> ready.removeIf(job -> KeyLimits.mayBeAtItsRate(job, PATIENCE.toMillis())));
        var reported = new HashSet<>(reported(model));
        if (model.groups().anyMatch(group -> KeyLimits.OPTIONS.stream().anyMatch(group.options::containsKey))) {
            // A key that has only just got room is still shown as limited.
            model.idle(Duration.ofMillis(KeyLimits.SLACK_MILLIS));
            reported.addAll(reported(model));
        }
        waiting.forEach((group, ready) -> {
            Set<Job> dead = group.list("&state=dead").keySet();
            reported.addAll(reported(model));
            Rule.STUCK_NEEDS_ATTENTION.require(
                    dead.isEmpty() || reported.contains(group), "nothing reports the dead letters %s", dead);
            // A source may report the letters in its dead letter queue.
            ready.removeIf(job -> group.isQueue()
                    && job.message.origins.stream().anyMatch(origin -> reported.contains(origin.group)));
            Rule.STUCK_NEEDS_ATTENTION.require(
                    ready.isEmpty() || reported.contains(group), "nothing reports that %s wait", ready);
        });
    }

    /** The groups that have a finding. */
    private static Set<Group> reported(Model model) {
        Set<String> names = model.api
                .get("/attention")
                .path("findings")
                .valueStream()
                .map(finding -> finding.path("group"))
                .map(group -> group.path("topic_name").asString("") + "/"
                        + group.path("name").asString(""))
                .collect(Collectors.toSet());
        return model.groups().filter(group -> names.contains(group.toString())).collect(Collectors.toSet());
    }

    /** The findings of a group must fit the counts in the same reply. */
    static void check(Group group, JsonNode shown, long waiting) {
        Set<String> reasons = shown.required("attention")
                .valueStream()
                .map(finding -> finding.path("reason").asString())
                .collect(Collectors.toSet());
        Rule.STUCK_NEEDS_ATTENTION.require(
                reasons.contains("lost") == shown.path("lost").asLong() > 0,
                "%s has lost %s, but reports %s",
                group,
                shown.path("lost"),
                reasons);
        Rule.STUCK_NEEDS_ATTENTION.require(
                !reasons.contains("blocked") || shown.required("held").asLong() > 0,
                "%s holds no job, but reports %s",
                group,
                reasons);
        Rule.STUCK_NEEDS_ATTENTION.require(
                waiting > 0 || reasons.stream().noneMatch(OF_WAITING_JOBS::contains),
                "%s has no jobs, but reports %s",
                group,
                reasons);
    }
}
