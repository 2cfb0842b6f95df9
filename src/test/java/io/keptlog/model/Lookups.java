// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import tools.jackson.databind.JsonNode;

/** A sender looks up or awaits several jobs with one call, and names them in every way. */
final class Lookups {
    private static final Set<String> OPEN = Set.of("scheduled", "ready", "held", "running", "retrying");

    private Lookups() {}

    static void lookUp(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        List<JsonNode> all = group.topic.events();
        var named = new ArrayList<Map<String, Object>>();
        var events = new ArrayList<JsonNode>();
        for (int left = 1 + dice.below(3); left > 0; left--) {
            JsonNode first = dice.pick(all.stream());
            Message message = group.topic.identify(first);
            List<JsonNode> run = runFrom(first, all, 1 + dice.below(3));
            boolean byId =
                    run.size() == 1 && message.id != null && !message.copy && message.appends == 1 && dice.oneIn(2);
            Map<String, Object> job = byId ? new TreeMap<>(Map.of("id", first.path("id"))) : position(first);
            if (run.size() > 1) {
                job.put("count", run.size());
            }
            named.add(job);
            events.addAll(run);
        }
        var body = new TreeMap<String, Object>(Map.of("jobs", named, "details", dice.oneIn(2)));
        if (dice.oneIn(2)) {
            body.put("payload", dice.of("none", "base64"));
        }
        boolean waits = dice.oneIn(3);
        if (waits) {
            body.putAll(Map.of("wait", "100ms", "until", dice.of("any", "all")));
        }
        int crashes = model.crashes;
        Reply reply = model.api.http("POST", group.path + "/jobs/lookup", body).once();
        if (!Api.isDone(reply) || model.crashes > crashes) {
            return;
        }
        Map<Integer, JsonNode> answers = answers(group, reply, events.size());
        Rule.STATE_IS_NO_GUESS.require(
                waits || reply.at("/more").asBoolean() || answers.size() == events.size(),
                "a job has no answer: %s",
                reply);
        answers.forEach((index, answer) -> require(group, events.get(index), answer, waits, reply));
    }

    private static List<JsonNode> runFrom(JsonNode first, List<JsonNode> all, int max) {
        var run = new ArrayList<JsonNode>();
        for (JsonNode event : all) {
            if (run.size() < max
                    && event.path("partition_id").equals(first.path("partition_id"))
                    && event.path("offset").asLong() == first.path("offset").asLong() + run.size()) {
                run.add(event);
            }
        }
        return run;
    }

    private static void require(Group group, JsonNode event, JsonNode answer, boolean waits, Reply reply) {
        Job job = group.job(group.topic.identify(event));
        if (answer.has("error")) {
            // Unless it has version 7, an id that a sender has chosen says nothing about its message's place.
            boolean isSearched = !job.message.hasSendersId
                    && answer.at("/error/reason").asString().contains("has made this id");
            Rule.STATE_IS_NO_GUESS.require(
                    answer.at("/error/status").asInt() != 404
                            || !job.isOwed()
                            || job.mayBeLost
                            || job.appends() > 1
                            || job.message.addressedAppends > 0
                            || (isSearched && !isFoundByItsId(group, event)),
                    "%s is not found: %s",
                    job,
                    answer);
            return;
        }
        String state = answer.path("state").asString();
        Rule.STATE_IS_NO_GUESS.require(
                !answer.has("id") || answer.path("id").equals(event.path("id")), "%s gets another's answer", job);
        Rule.STATE_IS_NO_GUESS.require(!waits || !OPEN.contains(state), "a wait answers for the open %s", job);
        if (answer.has("id") && States.place(answer).equals(States.place(event)) && !group.topic.model.disturbed) {
            States.require(group, job, answer);
            job.results.require(answer, reply);
        }
    }

    private static boolean isFoundByItsId(Group group, JsonNode event) {
        Model model = group.topic.model;
        return model.api
                .get(model.stream + "/jobs?scan=false&id=" + event.path("id").asString())
                .path("jobs")
                .valueStream()
                .anyMatch(one -> one.path("topic").asString().equals(group.topic.name));
    }

    static Map<String, Object> position(JsonNode event) {
        return new TreeMap<>(Map.of(
                "partition_id", event.path("partition_id"), "offset", event.path("offset"), "id", event.path("id")));
    }

    /** Returns the answers by their indexes, and checks that only a fault fails a job with anything but 404. */
    static Map<Integer, JsonNode> answers(Group group, Reply reply, int named) {
        Model model = group.topic.model;
        var answers = new TreeMap<Integer, JsonNode>();
        for (JsonNode answer : reply.at("/jobs")) {
            int index = answer.path("index").asInt();
            Rule.STATE_IS_NO_GUESS.require(
                    index < named && answers.put(index, answer) == null, "an index is wrong: %s", reply);
            // With shrunk thresholds, a group may be at its limit of jobs.
            Rule.SERVER_WORKS.require(
                    answer.at("/error/status").asInt(404) == 404
                            || model.isTroubled()
                            || model.swarm.has("small thresholds"),
                    "a job has failed: %s",
                    answer);
        }
        return answers;
    }
}
