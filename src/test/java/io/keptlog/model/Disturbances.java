// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.model.server.Machine;
import io.keptlog.model.server.Server.Ending;
import io.keptlog.model.server.SimulatedServer;
import io.keptlog.storage.file.SimulatedFiles;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.function.Function;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** The faults of the server and its machine. */
final class Disturbances {
    private static final int FIRST_CARRY_LOG = 1_000_000;

    private Disturbances() {}

    static void idle(Model model, Dice dice) {
        model.idle(Duration.ofSeconds(model.swarm.seconds(dice, Swarm.LONGEST_SECONDS))
                .multipliedBy(1 + dice.below(3)));
    }

    static void restart(Model model, Dice dice) {
        model.server.restart();
    }

    /** The next operation meets retention and the other background work half-way. */
    static void race(Model model, Dice dice) {
        model.disturbed = true;
        model.node().leap(Duration.ofSeconds(61), Duration.ofNanos(dice.below(dice.oneIn(2) ? 500_000 : 20_000_000)));
    }

    static void setClockAhead(Model model, Dice dice) {
        model.node().machine.setClockBy(Duration.ofSeconds(model.swarm.seconds(dice, Swarm.LONGEST_SECONDS)));
    }

    static void setClockBack(Model model, Dice dice) {
        setClockBack(model, Duration.ofSeconds(model.swarm.seconds(dice, Swarm.LONGEST_SECONDS)));
    }

    static void setClockBack(Model model, Duration time) {
        long before = model.latest();
        model.trace.note("the clock goes back by " + time);
        model.topics().flatMap(Topic::messages).forEach(message -> message.wasDue |= message.dueMillis <= model.now());
        model.node().machine.setClockBy(time.negated());
        model.schedules.clockWentBack(before);
        model.searchMayMissCopies = true;
        model.topics()
                .flatMap(Topic::messages)
                .filter(message -> message.copy)
                .forEach(message -> message.sentMillis = Math.min(message.sentMillis, model.now()));
        model.jobs().forEach(job -> job.clockWentBack(before, time.toMillis()));
    }

    /** These requests take the locks of groups and of retention, but must change nothing for a job. */
    static void otherClient(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        Api.Call call = dice.oneIn(2)
                ? model.api.http("DELETE", group.topic.path + "/partitions/0?segments_count=1", "")
                : model.api.http(
                        "GET",
                        dice.of(group.path, group.path + "/jobs", group.topic.path + "/retention?message_expiry=1ms"),
                        "");
        call.repeatBeside(8);
    }

    /** The largest groups must forget jobs, and read them again later. */
    static void evict(Model model, Dice dice) {
        if (model.topics().allMatch(topic -> topic.messages().count() < Sends.MANY)) {
            Sends.many(model, dice);
            return;
        }
        model.shortOfMemory = true;
        model.node().takeMemory(0.92);
        model.idle(Duration.ofSeconds(2));
    }

    static void failCall(Model model, Dice dice) {
        failCall(
                model,
                dice.oneIn(2) ? SimulatedFiles.Call.SYNC : SimulatedFiles.Call.WRITE,
                1 + dice.below(dice.oneIn(2) ? 4 : 30));
    }

    static void failCall(Model model, SimulatedFiles.Call call, int nth) {
        model.disturbed = true;
        model.fenced = true;
        model.node().machine.failNth(call, nth);
    }

    static void kill(Model model, Dice dice) {
        crash(model, dice, Ending.KILL);
    }

    static void powerCut(Model model, Dice dice) {
        crash(model, dice, Ending.POWER_CUT);
    }

    private static void crash(Model model, Dice dice, Ending ending) {
        if (dice.oneIn(3)) {
            model.node().end(ending);
            model.node().start();
        } else {
            int changes = dice.below(dice.oneIn(2) ? 8 : 80);
            model.trace.note("it comes after " + changes + " more changes to the disk");
            model.node().crashAfter(changes, ending);
            if (dice.oneIn(3)) {
                // Then only retention and carrying make changes.
                model.idle(Duration.ofMinutes(3));
            }
        }
    }

    static void loseOffsets(Model model, Dice dice) {
        model.calm();
        model.node().end(Ending.STOP);
        model.node().machine.delete(Machine.DATA.resolve("offsets"));
        model.node().start();
        model.jobs().forEach(Resets::startOver);
        if (dice.oneIn(2)) {
            resolveReports(model);
        }
    }

    /** Retention waits for some of them. */
    static void resolveReports(Model model) {
        for (JsonNode report : model.api.get("/recovery")) {
            if (report.path("open").asBoolean()) {
                model.api
                        .http("POST", "/recovery/" + report.path("id").asString() + "/resolve", "")
                        .insist();
            }
        }
    }

    /** The machine is lost when the archive has all that clients did, but perhaps not all that retention did. */
    static void restore(Model model, Dice dice) {
        model.calm();
        model.idle(Duration.ofMinutes(1));
        if (dice.oneIn(2)) {
            race(model, dice);
        }
        restore(model);
        if (!dice.oneIn(4)) {
            resolveReports(model);
        }
    }

    static void restore(Model model) {
        model.node().end(Ending.POWER_CUT);
        model.node().machine.replaceDisk();
        model.schedules.restored();
        model.node().start();
    }

    /** Changes a byte of a message in a partition or in its carry log, and runs {@code repair}. */
    static void damage(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics());
        model.calm();
        if (dice.oneIn(2)) {
            // Long enough to carry the jobs that wait.
            model.idle(Duration.ofMinutes(5));
        }
        damage(topic, segments -> dice.find(Space.names(segments.values()).stream()), dice::pick, dice.oneIn(4));
    }

    /** Returns false if the disk does not have the message. */
    static boolean damage(Message message, boolean cut) {
        return damage(
                message.topic,
                segments -> Optional.of(message.name).filter(Space.names(segments.values())::contains),
                files -> files.findFirst().orElseThrow(),
                cut);
    }

    private static boolean damage(
            Topic topic,
            Function<SortedMap<Path, String>, Optional<String>> whichName,
            Function<Stream<Path>, Path> whichFile,
            boolean cut) {
        Model model = topic.model;
        SimulatedServer node = model.node();
        Path directory = Space.directory(topic);
        node.end(Ending.STOP);
        SortedMap<Path, String> segments = node.machine.segments(directory);
        Optional<String> chosen = whichName.apply(segments);
        chosen.ifPresent(name -> {
            Path file = whichFile.apply(
                    segments.keySet().stream().filter(path -> segments.get(path).contains(name)));
            model.trace.note(name + " is damaged in " + directory.relativize(file));
            Map<String, Integer> before = countNames(node, file.getParent());
            node.machine.write(file, segments.get(file).indexOf(name), new byte[] {'!'});
            repair(topic, file.getParent(), before, cut);
        });
        node.start();
        resolveReports(model);
        return chosen.isPresent();
    }

    private static Map<String, Integer> countNames(SimulatedServer node, Path log) {
        return Space.countNames(node.machine.segments(log).values());
    }

    private static void repair(Topic topic, Path log, Map<String, Integer> before, boolean mustCut) {
        SimulatedServer node = topic.model.node();
        int id = Integer.parseInt(log.getFileName().toString());
        String partition = topic.model.stream.replace("/streams/", "") + "/" + topic.name + "/" + id;
        SimulatedServer.Output output = mustCut ? null : node.repair(partition, "--keep-beyond");
        if (output == null || output.exitCode() != 0) {
            output = node.repair(partition, "--cut");
        }
        topic.model.trace.note(output.text());
        Rule.SERVER_WORKS.require(output.exitCode() == 0, "repair has refused: %s", output.text());
        // The end of a log is discarded by the command, which says so.
        boolean cut = id < FIRST_CARRY_LOG && output.text().contains("lost offsets are given to new messages");
        Map<String, Integer> left = countNames(node, log);
        // A log can have a message several times. It is spared only if the repair has left all of them.
        topic.messages()
                .filter(message -> message.mayBeIn(id % FIRST_CARRY_LOG)
                        && left.getOrDefault(message.name, 0) < before.getOrDefault(message.name, 1))
                .forEach(message -> {
                    message.stored = false;
                    message.jobs().forEach(job -> {
                        job.sources.forEach(Job::mayNotLearnOfItsEnd);
                        job.mayLeaveTheBalance();
                        job.mayBeLeftToItsQueue();
                        if (cut) {
                            job.mayBeTakenBack();
                        } else {
                            job.mayBeLost();
                        }
                    });
                });
        topic.mayHaveGaps = true;
    }
}
