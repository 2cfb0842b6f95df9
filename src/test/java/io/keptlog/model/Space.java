// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.model.server.Machine;
import io.keptlog.system.harness.Reply;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Checks which messages stay on the disk, and which topic is refused when it gets short. */
final class Space {
    private static final Pattern NAME = Pattern.compile("<m\\d+\\.\\d+>");

    /** Retention checks once a minute. A message may need two checks to leave its partition, and two to leave the carry log. */
    private static final Duration CHECKS = Duration.ofMinutes(5);

    /** A result leaves within a quarter of its expiry after that has passed. */
    private static final Duration RESULT_LEAVES = CHECKS.plusSeconds(Swarm.LONGEST_SECONDS * 5L / 4);

    private static final int ROUNDS = 4;

    private Space() {}

    static Path directory(Topic topic) {
        Api api = topic.model.api;
        return Machine.DATA.resolve("streams/" + api.get(topic.model.stream).path("id") + "/topics/"
                + api.get(topic.path).path("id"));
    }

    /** Compression may hide some. */
    static Set<String> names(Collection<String> segments) {
        return countNames(segments).keySet();
    }

    static Map<String, Integer> countNames(Collection<String> segments) {
        var counts = new TreeMap<String, Integer>();
        for (String segment : segments) {
            Matcher matcher = NAME.matcher(segment);
            for (int at = segment.indexOf("<m"); at >= 0; at = segment.indexOf("<m", at + 1)) {
                if (matcher.region(at, segment.length()).lookingAt()) {
                    counts.merge(matcher.group(), 1, Integer::sum);
                }
            }
        }
        return counts;
    }

    private static Set<String> onDisk(Topic topic) {
        return names(topic.model.node().machine.segments(directory(topic)).values());
    }

    /** It stays full until a call must get through, or this operation comes again. */
    static void fill(Model model, Dice dice) {
        if (model.node().machine.isShortOfSpace()) {
            model.calm();
            return;
        }
        long free = 4_096L * dice.below(40);
        model.trace.note(free + " bytes are free");
        model.node().machine.leaveFree(free);
        model.disturbed = true;
        model.diskWasShort = true;
    }

    /** A queue that nobody reads is refused, the others are not, and a purge makes room. */
    static void shorten(Model model, Dice dice) {
        model.calm();
        Disturbances.resolveReports(model);
        model.awaitLatest();
        model.node().machine.leaveFree(50 << 20);
        model.disturbed = true;
        long begun = model.now();
        model.idle(Duration.ofMinutes(10));
        for (Topic topic : model.topics().toList()) {
            boolean holdsNothing = topic.jobs().allMatch(Job::isFinished)
                    && topic.messages().noneMatch(message -> message.mayHaveTime);
            boolean unread = topic.madeForQueue
                    && topic.groups.size() == 1
                    && topic.groups.getFirst().isQueue()
                    && topic.expiryMillis() <= 60_000
                    && topic.read().stream().anyMatch(message -> !message.copy && message.sentMillis < begun);
            Reply reply = Sends.events(topic, dice, 1);
            Rule.HOLDER_PAYS.require(
                    !holdsNothing || Api.isDone(reply), "%s holds nothing, but is refused: %s", topic, reply);
            if (unread) {
                Rule.HOLDER_PAYS.require(
                        reply.status() == 507, "%s is held past its retention on a short disk, but takes more", topic);
                Resets.purge(topic.groups.getFirst());
                model.idle(CHECKS);
                Rule.HOLDER_PAYS.require(
                        Api.isDone(Sends.events(topic, dice, 1))
                                || topic.messages().anyMatch(message -> message.copy),
                        "%s is still refused after a purge",
                        topic);
            }
        }
        model.calm();
    }

    /** Workers keep up, except with one job that always fails. Whatever waits then must not keep the finished messages on the disk. */
    static void awaitExpiry(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics()
                .filter(one -> one.expiryMillis() > 0 && one.messages().count() < 100));
        Job failing = dice.find(topic.jobs().filter(Job::isOwed)).orElse(null);
        model.calm();
        Disturbances.resolveReports(model);
        model.awaitLatest();
        topic.groups.forEach(Groups::resume);
        Runnable work = () -> topic.groups.forEach(
                group -> Workers.work(group, failing != null && failing.group == group ? failing : null));
        work.run();
        // Longer than any lease: a job in its first delivery is not carried until a few others have passed it.
        model.idle(Duration.ofHours(13));
        work.run();
        List<Message> finished = topic.messages()
                .filter(message -> !message.copy
                        && message.dueMillis < model.now()
                        && message.jobs().allMatch(Job::isFinished)
                        && message.jobs().noneMatch(Space::mayStayForItsResult))
                .toList();
        for (int round = 0; round < ROUNDS; round++) {
            model.idle(timeToLeave(topic).dividedBy(2));
            work.run();
        }
        model.idle(CHECKS);
        Set<String> kept = onDisk(topic);
        kept.retainAll(finished.stream().map(message -> message.name).toList());
        Rule.HOLDER_PAYS.require(kept.isEmpty(), "%s keeps the finished %s while %s fails", topic, kept, failing);
    }

    /** A result keeps its message only if an earlier release has stored it, or if its log has had no room. */
    private static boolean mayStayForItsResult(Job job) {
        if (!job.group.topic.inherited && !job.group.topic.model.diskWasShort) {
            return false;
        }
        // The model does not know when a last job has ended, and until then its batch keeps its results.
        if (job.message.lastJob != null) {
            return job.results.mayHaveOneSince(0);
        }
        return job.results.mayHaveOneSince(
                job.group.topic.model.now() - RESULT_LEAVES.multipliedBy(2).toMillis());
    }

    private static Duration timeToLeave(Topic topic) {
        return CHECKS.plusMillis(topic.expiryMillis() * 3 / 2);
    }

    /** Ends a history in which all jobs are finished. */
    static void requireAllGone(Model model) {
        model.awaitLatest();
        Disturbances.resolveReports(model);
        model.topics()
                .filter(topic -> topic.expiryMillis() == 0)
                .forEach(topic -> Topics.set(topic, Map.of("message_expiry", "60s")));
        if (model.groups().anyMatch(group -> group.hasResults)) {
            letResultsExpire(model, model.groups().toList());
        }
        // An event for later expires only after it is due.
        long untilDue = model.topics()
                .flatMap(Topic::messages)
                .filter(message -> message.mayHaveTime)
                .mapToLong(message -> Math.max(900_000, message.dueMillis - model.now()))
                .max()
                .orElse(0);
        // An idle time passes in a few leaps. In one long time, the last leap would skip the grace period of finished
        // jobs.
        if (untilDue > 0) {
            model.idle(Duration.ofMillis(untilDue));
        }
        model.idle(model.topics()
                .map(Space::timeToLeave)
                .max(Comparator.naturalOrder())
                .orElse(CHECKS));
        model.idle(CHECKS);
        model.node().machine.segments(Machine.DATA.resolve("streams")).forEach((file, content) -> {
            Set<String> kept = names(List.of(content));
            Rule.FINISHED_IS_GONE.require(kept.isEmpty(), "%s are finished and expired, but still in %s", kept, file);
        });
    }

    /** Results leave the disk after their expiry, even if their messages stay. */
    static void awaitResultExpiry(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics().filter(one -> one.groups.stream().anyMatch(group -> group.hasResults)));
        model.calm();
        Disturbances.resolveReports(model);
        model.awaitLatest();
        letResultsExpire(model, topic.groups);
        model.node()
                .machine
                .segments(directory(topic))
                .forEach((file, content) -> Rule.FINISHED_IS_GONE.require(
                        !content.contains("padding"), "expired results are still in %s", file));
    }

    private static void letResultsExpire(Model model, List<Group> groups) {
        for (int round = 0; round < 2; round++) {
            // Looking at a group loads it, which moves its last results to their log.
            groups.forEach(group -> model.api.get(group.path + "/jobs"));
            model.idle(RESULT_LEAVES);
        }
    }
}
