// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.declarations;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.OptionSetter;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.declarations.Declaration.Change;
import io.keptlog.service.schedules.CodeSchedules;
import io.keptlog.service.workers.LiveDeclarations;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Collects the changes and warnings of one declaration, as sentences that a program can log as they are. */
final class Report {
    private static final List<String> LIMITS =
            List.of("max_deliveries", "max_in_flight", "max_in_flight_per_key", "rate_limit", "rate_limit_per_key");
    private static final String LIVE = LiveDeclarations.LIVE.toSeconds() + " s";

    /** Such as "queue mails". */
    final String subject;

    final List<Change> changes = new ArrayList<>();
    final List<String> warnings = new ArrayList<>();

    Report(GroupEntry group) {
        QueueEntry queue = group.options().queue();
        subject = queue == null ? "group " + group.name() : "queue " + queue.name();
    }

    private static boolean isLimit(String value) {
        return !value.isEmpty() && !value.equals("0");
    }

    private static String fromTo(String key, String from, String to) {
        return key + " from " + (from.isEmpty() ? "none" : from) + " to " + (to.isEmpty() ? "none" : to);
    }

    /** @param cause ends the sentence */
    void option(String key, String from, String to, String cause) {
        String text = "The " + subject + " has changed " + fromTo(key, from, to) + cause;
        changes.add(new Change(Change.Kind.OPTION, key, from, to, text));
    }

    /** Reports the options whose values differ between the plan's state and these. */
    void options(OptionPlan before, Map<String, String> after, Set<String> dropped) {
        after.forEach((key, value) -> {
            // A dead letter queue also shows as its topic.
            boolean showsTwice = key.equals(OptionPlan.TARGET_TOPIC)
                    && after.containsKey(OptionPlan.TARGET_QUEUE)
                    && !before.present(OptionPlan.TARGET_QUEUE).equals(after.get(OptionPlan.TARGET_QUEUE));
            if (!value.equals(before.present(key)) && !showsTwice) {
                String stored = OptionPlan.storedKey(key);
                option(
                        key,
                        before.present(key),
                        value,
                        before.namedKeys().contains(stored)
                                ? ", as the code says."
                                : dropped.contains(stored)
                                        ? ", because no live worker declares it."
                                        : ", because nobody has set it.");
            }
        });
    }

    /** A user who may not change the group can still work, but not without a limit that the code relies on. */
    void mayNotChange(OptionPlan plan) {
        Map<String, String> differences = plan.differences();
        List<String> lacking = LIMITS.stream()
                .filter(key -> isLimit(differences.getOrDefault(key, "")) && !isLimit(plan.present(key)))
                .toList();
        if (!lacking.isEmpty()) {
            throw lacks("the limit " + String.join(", ", lacking), "manage_topic");
        }
        if (!differences.isEmpty()) {
            warnings.add("This user may not change the " + subject + " as the code says: "
                    + differences.entrySet().stream()
                            .map(one -> fromTo(one.getKey(), plan.present(one.getKey()), one.getValue()))
                            .collect(Collectors.joining(", "))
                    + ".");
        }
    }

    private KeptlogException lacks(String what, String permissions) {
        return new KeptlogException(
                ErrorCode.UNAUTHORIZED,
                "The " + subject + " lacks " + what + ", which the code declares and this user may not set. Declare it"
                        + " in a definitions file, or give the user " + permissions + ".");
    }

    /** A limit that somebody has left behind, as after an emergency, would otherwise slow the queue without a trace. */
    void unnamedLimits(OptionPlan plan) {
        String limits = LIMITS.stream()
                .filter(key -> !plan.namedKeys().contains(key) && isLimit(plan.present(key)))
                .filter(key -> !plan.isUnset(key) && !OptionSetter.isFile(plan.setterOf(key)))
                .map(key -> key + "=" + plan.present(key))
                .collect(Collectors.joining(" "));
        if (!limits.isEmpty()) {
            warnings.add("The " + subject + " has limits that the code does not name: " + limits);
        }
    }

    void unlimitedDeliveries() {
        warnings.add("The " + subject + " has no max_deliveries, so a job that always fails is retried for ever.");
    }

    void schedule(CodeSchedules.Step step) {
        String name = step.after().name();
        String predicate = switch (step.action()) {
            case CREATED -> "is set, as the code says.";
            case CHANGED -> "has changed, as the code says.";
            case RESUMED -> "runs again, because the code declares it.";
            case DROPPED -> "is paused, because no live worker has declared it for " + LIVE + ".";
            case REPLACED -> "is paused, because the code declares another instead.";
            case ADOPTED -> null;
        };
        if (predicate != null) {
            String text = "The schedule '" + name + "' of the " + subject + " " + predicate;
            changes.add(new Change(Change.Kind.SCHEDULE, name, stateOf(step.before()), stateOf(step.after()), text));
        }
    }

    private static String stateOf(@Nullable ScheduleEntry schedule) {
        return schedule == null ? "" : schedule.settings().paused() ? "paused" : "running";
    }

    /** Reports a step for which the user lacks the permissions. */
    void mayNotSet(CodeSchedules.Step step) {
        String name = step.after().name();
        switch (step.action()) {
            case CREATED -> throw lacks("the schedule '" + name + "'", "manage_jobs and send_messages");
            case CHANGED, RESUMED ->
                warnings.add("The schedule '" + name + "' of the " + subject
                        + " does not run as the code says, and this user may not set it.");
            case ADOPTED, DROPPED, REPLACED -> {}
        }
    }

    void leftovers(Set<String> names, boolean mayPause) {
        if (!names.isEmpty()) {
            warnings.add("The " + subject + " has schedules that the code does not declare: " + String.join(", ", names)
                    + (mayPause
                            ? ". Each is paused when no live worker has declared it for " + LIVE + "."
                            : ". This user may not pause them, so they run until you delete them."));
        }
    }
}
