// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.model.server.Machine;
import io.keptlog.model.server.Server;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** A history that begins with what an earlier release has stored. The jobs that this release listed are owed if their group protects them. */
record EarlierRelease(Path answers, String stream) {
    private static final Path SETS = Path.of("src/test/resources/compatibility");
    private static final List<String> STREAMS = List.of("first", "first-letters", "first-tasks");
    private static final Pattern LIST_OF_JOBS =
            Pattern.compile("/streams/([^/]+)/topics/([^/]+)/consumer-groups/([^/]+)/jobs\\?");

    /** Finds the status of a job that has given way, or that will if its try fails, because a later send replaces it. */
    private static final Pattern GIVES_WAY =
            Pattern.compile("/streams/([^/]+)/topics/([^/]+)/consumer-groups/([^/]+)/jobs/\\d+/"
                    + ".*(\"skip_reason\":\"gave_way\"|\"replace\":.*\"state\":\"running\")");

    /** No job of a set has had more. */
    static final int DELIVERIES_MAX = 3;

    static EarlierRelease of(String commit, String stream) {
        return new EarlierRelease(SETS.resolve(commit).resolve("stopped.answers"), stream);
    }

    static EarlierRelease choose(Dice dice) {
        var withJobs = new ArrayList<EarlierRelease>();
        try (Stream<Path> files = Files.walk(SETS)) {
            for (Path file : files.filter(one -> one.endsWith("killed.answers") || one.endsWith("stopped.answers"))
                    .toList()) {
                LIST_OF_JOBS
                        .matcher(Files.readString(file))
                        .results()
                        .map(path -> path.group(1))
                        .filter(STREAMS::contains)
                        .distinct()
                        .forEach(stream -> withJobs.add(new EarlierRelease(file, stream)));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return dice.pick(withJobs.stream());
    }

    Instant time() throws IOException {
        return Instant.parse(Files.readAllLines(answers).getFirst());
    }

    void unpack(Machine machine) throws IOException {
        machine.createDirectory(Machine.DATA);
        try (var zip = new ZipFile(answers.toString().replace(".answers", ".zip"))) {
            for (ZipEntry entry : Collections.list(zip.entries())) {
                if (entry.isDirectory()) {
                    machine.createDirectory(Machine.DATA.resolve(entry.getName()));
                } else if (!entry.getName().equals("reserve")) {
                    machine.write(
                            Machine.DATA.resolve(entry.getName()),
                            0,
                            zip.getInputStream(entry).readAllBytes());
                }
            }
        }
    }

    /** Deletes the topics without such jobs, which would only take time. */
    Model adopt(Swarm swarm, Server server, Trace trace) throws IOException {
        var model = new Model(swarm, server, trace, stream);
        model.api.createKey(stream);
        var replacing = new HashSet<List<Object>>();
        for (String line : Files.readAllLines(answers)) {
            Matcher path = LIST_OF_JOBS.matcher(line);
            if (path.find() && path.group(1).equals(stream)) {
                Group group = group(model, path);
                for (JsonNode event : JsonMapper.shared().readTree(line).at("/answer/jobs")) {
                    Job job = group.job(message(group.topic, event));
                    if (group.protects) {
                        job.owe(true);
                    }
                    // A set lists its scheduled jobs first, so a later one of such a name is one that they replace.
                    String name = event.at("/job_options/replace").asString("");
                    if (!name.isEmpty() && !replacing.add(List.of(group, name))) {
                        job.names.mayHaveGivenWayEarlier();
                    }
                }
            }
            Matcher status = GIVES_WAY.matcher(line);
            if (status.find() && status.group(1).equals(stream)) {
                Group group = group(model, status);
                JsonNode event = JsonMapper.shared().readTree(line).path("answer");
                group.job(message(group.topic, event)).names.mayHaveGivenWayEarlier();
            }
        }
        for (Job job : model.jobs()) {
            job.deliveries = DELIVERIES_MAX;
            job.decided = true;
            job.mayBeBeforeStart = !job.isOwed() && job.group.options.containsKey("start");
            job.mayBeRejected();
            job.mayBeCopiedAgain();
        }
        deleteOthers(model, "/streams", Set.of(stream));
        deleteOthers(model, model.stream + "/topics", model.topics.keySet());
        return model;
    }

    private static Group group(Model model, Matcher path) {
        return topic(model, path.group(2)).groups.stream()
                .filter(one -> one.name.equals(path.group(3)))
                .findAny()
                .orElseThrow();
    }

    private static void deleteOthers(Model model, String path, Set<String> kept) {
        for (JsonNode one : model.api.get(path)) {
            if (!kept.contains(one.path("name").asString())) {
                model.api.http("DELETE", path + "/" + one.path("id"), "").insist();
            }
        }
    }

    private static Topic topic(Model model, String name) {
        if (model.topics.containsKey(name)) {
            return model.topics.get(name);
        }
        JsonNode shown = model.api.get(model.stream + "/topics/" + name);
        var topic = new Topic(model, name, shown.path("partitions_count").asInt(), Map.of());
        topic.inherited = true;
        model.api.get(topic.path + "/events").path("events").forEach(event -> message(topic, event));
        for (JsonNode one : model.api.get(topic.path + "/consumer-groups")) {
            var options = new TreeMap<String, String>();
            one.path("options").forEachEntry((key, option) -> {
                if (option.path("explicit").asBoolean()) {
                    options.put(key, option.path("value").asString());
                }
            });
            var group = new Group(topic, one.path("name").asString(), options);
            // No set has a group without options that has claimed.
            group.protects = !options.isEmpty();
            group.claimed = group.protects;
            if (options.containsKey("dead_letter_topic")) {
                topic(model, options.get("dead_letter_topic")).groups.stream()
                        .filter(other -> group.isQueue() && other.isQueue())
                        .forEach(queue -> group.options.put(Group.DEAD_LETTER_QUEUE, queue.queue()));
                group.mayHaveNamedNoQueue = true;
            }
            model.api.get(group.path + "/jobs?state=ready").path("jobs").forEach(event -> message(topic, event));
        }
        return topic;
    }

    private static Message message(Topic topic, JsonNode event) {
        String payload = Message.payloadOf(event);
        Message message = topic.inherit(payload, event.path("key").asString(null));
        if (event.has("deliver_at")) {
            message.mayHaveTime = true;
            message.dueMillis = Math.max(
                    message.dueMillis,
                    Instant.parse(event.path("deliver_at").asString()).toEpochMilli());
        }
        return message;
    }
}
