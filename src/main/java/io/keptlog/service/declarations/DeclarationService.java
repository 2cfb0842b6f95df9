// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.declarations;

import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.Permissions.TopicPermissions;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.Worker;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.ChangeWarnings;
import io.keptlog.service.declarations.Declaration.Change;
import io.keptlog.service.declarations.Declaration.Mode;
import io.keptlog.service.declarations.Declaration.Result;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.schedules.CodeSchedules;
import io.keptlog.service.schedules.ScheduleRules;
import io.keptlog.service.schedules.ScheduleWarnings;
import io.keptlog.service.sqs.QueueLifecycle;
import io.keptlog.service.workers.LiveDeclarations;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Applies what a program's code declares for a group. It changes only what the caller's user may change, and a declaration
 * that it refuses changes nothing. A declaration that fails later may be partly stored, and is safe to repeat. No
 * background work is needed, because only the repeat of a live worker drops anything. Thread-safe.
 */
public final class DeclarationService {
    private final Catalog catalog;
    private final GroupService groups;
    private final QueueLifecycle queues;
    private final ScheduleRules rules;
    private final LiveDeclarations live;
    private final InstantSource clock;

    public DeclarationService(
            Catalog catalog,
            GroupService groups,
            QueueLifecycle queues,
            ScheduleRules rules,
            LiveDeclarations live,
            InstantSource clock) {
        this.catalog = catalog;
        this.groups = groups;
        this.queues = queues;
        this.rules = rules;
        this.live = live;
        this.clock = clock;
    }

    /** @throws KeptlogException UNAUTHORIZED if the group lacks a limit or a schedule that the user may not set */
    public Result declare(GroupName name, Declaration declared, Worker worker) {
        return new Call(name, declared, worker).run();
    }

    /** A group in one state of the catalog. */
    private record Found(CatalogState state, TopicEntry topic, GroupEntry group) {
        static Found in(CatalogState state, GroupName name) {
            TopicEntry topic = CatalogLookup.topic(state, name.stream(), name.topic(), Missing.SPECIFIC);
            return new Found(state, topic, CatalogLookup.group(topic, name.group(), Missing.SPECIFIC));
        }
    }

    private final class Call {
        private final GroupName name;
        private final Declaration declared;
        private final Worker worker;
        private final Found found;
        private final Report report;
        private final boolean maySetOptions;
        private final boolean maySetSchedules;
        private final boolean isRepeat;
        private Set<String> abandonedOptions = Set.of();
        private Set<String> abandonedSchedules = Set.of();

        Call(GroupName name, Declaration declared, Worker worker) {
            this.name = name;
            this.declared = declared;
            this.worker = worker;
            found = Found.in(catalog.state(), name);
            report = new Report(found.group);
            UserEntry user = found.state.users().get(worker.userId());
            TopicPermissions held = (user == null ? Permissions.NONE : user.effectivePermissions())
                    .on(found.topic.streamId(), found.topic.id());
            maySetOptions = held.manageTopic();
            maySetSchedules = held.manageJobs() && held.sendMessages();
            isRepeat = declared.mode() == Mode.REPEAT;
        }

        Result run() {
            OptionPlan before = planOptions(found);
            if (declared.dryRun()) {
                before.differences()
                        .forEach((key, value) -> report.option(key, before.present(key), value, " in a dry run."));
                return result(found, before);
            }
            if (isRepeat) {
                announce(before);
                findAbandoned(before);
            }
            GroupEntry changed = maySetOptions ? changed(before) : found.group;
            if (!isRepeat) {
                refuseOrWarn(before, changed);
            }
            if (declared.mode() == Mode.START) {
                announce(before);
            }
            if (!changed.equals(found.group)) {
                storeOptions();
            }
            if (declared.mode() != Mode.ONCE && maySetSchedules) {
                storeSchedules();
            }
            Found now = Found.in(catalog.state(), name);
            OptionPlan after = planOptions(now);
            if (!isRepeat && declared.tasks() != null) {
                warnOfLimits(after, declared.tasks());
            }
            return result(now, after);
        }

        private Result result(Found at, OptionPlan plan) {
            return new Result(
                    report.changes,
                    report.warnings.stream().distinct().toList(),
                    OptionPlan.values(at.state, at.topic, at.group),
                    plan.taskDefaults());
        }

        private OptionPlan planOptions(Found at) {
            return new OptionPlan(at.state, at.topic, at.group, declared, clock.instant());
        }

        private GroupEntry changed(OptionPlan plan) {
            return plan.changed(groups, abandonedOptions, catalog.uses(Format.BEGUN_JOBS), worker.userId());
        }

        private CodeSchedules.Plan planSchedules(CatalogState state, TopicEntry topic) {
            return CodeSchedules.plan(
                    rules,
                    state,
                    topic,
                    declared.schedules(),
                    isRepeat,
                    abandonedSchedules,
                    schedule -> live.hasDeclaredScheduleFor(topic, found.group, schedule, CodeSchedules.DEPLOYMENT_MAX),
                    worker.userId());
        }

        private void announce(OptionPlan plan) {
            live.declared(
                    found.topic,
                    found.group,
                    worker,
                    plan.namedKeys(),
                    declared.schedules().keySet());
        }

        private void findAbandoned(OptionPlan plan) {
            // A damaged catalog may lack the change with which a user has taken something over.
            if (catalog.damage() != null) {
                return;
            }
            if (maySetOptions) {
                abandonedOptions = live.abandonedOptions(found.topic, found.group, plan.leftovers());
            }
            if (maySetSchedules) {
                abandonedSchedules = live.abandonedSchedules(found.topic, found.group, leftoverSchedules());
            }
        }

        private Set<String> leftoverSchedules() {
            return CodeSchedules.leftovers(found.topic, declared.schedules().keySet()).stream()
                    .map(ScheduleEntry::name)
                    .collect(Collectors.toCollection(TreeSet::new));
        }

        /** Makes all checks before anything is stored. */
        private void refuseOrWarn(OptionPlan plan, GroupEntry changed) {
            if (!maySetOptions) {
                report.mayNotChange(plan);
            }
            plan.requireRoomForTasks(changed.options().maxDeliveries(), report.subject);
            if (declared.mode() == Mode.ONCE) {
                return;
            }
            CodeSchedules.Plan schedules = planSchedules(found.state, found.topic.with(changed));
            report.warnings.addAll(schedules.warnings());
            report.leftovers(maySetSchedules ? schedules.leftovers() : leftoverSchedules(), maySetSchedules);
            if (!maySetSchedules) {
                schedules.steps().forEach(report::mayNotSet);
            }
        }

        private void warnOfLimits(OptionPlan plan, Map<String, Declaration.Task> tasks) {
            report.unnamedLimits(plan);
            boolean hasNoLimit = plan.present(OptionPlan.MAX_DELIVERIES).equals("0")
                    && !plan.taskDefaults().containsKey(OptionPlan.MAX_DELIVERIES);
            if (hasNoLimit
                    && (tasks.isEmpty() || tasks.values().stream().anyMatch(task -> task.maxDeliveries() == null))) {
                report.unlimitedDeliveries();
            }
        }

        private void storeOptions() {
            groups.change(name, (state, topic, group) -> changed(planOptions(new Found(state, topic, group))));
            Found now = Found.in(catalog.state(), name);
            report.options(planOptions(found), OptionPlan.values(now.state, now.topic, now.group), abandonedOptions);
            Set<String> keys = report.changes.stream().map(Change::name).collect(Collectors.toSet());
            GroupView view = GroupView.of(now.state, now.topic, now.group);
            ChangeWarnings.ofGroup(now.topic, now.group, view.deadLetterTopic(), keys)
                    .forEach(notice -> report.warnings.add(notice.text()));
            if (keys.contains("queue")) {
                queues.reconnectSources(view, worker.userId());
            }
        }

        /** Stores all steps as one change, because each change of the catalog copies the topic. */
        private void storeSchedules() {
            Found now = Found.in(catalog.state(), name);
            if (planSchedules(now.state, now.topic).steps().isEmpty()) {
                return;
            }
            // The decision may be repeated on a later state; the last one counts.
            var steps = new ArrayList<CodeSchedules.Step>();
            catalog.change(state -> {
                TopicEntry topic = Found.in(state, name).topic;
                steps.clear();
                steps.addAll(planSchedules(state, topic).steps());
                return new CatalogChange.SchedulesSaved(
                        topic.streamId(),
                        topic.id(),
                        steps.stream().map(CodeSchedules.Step::after).toList());
            });
            for (CodeSchedules.Step step : steps) {
                report.schedule(step);
                if (!step.after().dropped()) {
                    ScheduleWarnings.of(now.topic, step.after().settings())
                            .forEach(notice -> report.warnings.add(notice.text()));
                }
            }
        }
    }
}
