// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import com.google.common.collect.Comparators;
import com.google.common.collect.HashMultiset;
import com.google.common.collect.Multiset;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** Compares the state that the server shows for each job with what the clients have done to that job. */
final class States {
    private static final String UNKNOWN = "finished";
    private static final List<String> ENDS = Stream.of(Balance.End.values())
            .map(end -> end.name().toLowerCase(Locale.ROOT))
            .toList();

    /** A topic can have thousands of messages. The lists cover them all, and so many are also asked for one by one. */
    private static final int ASKED_MAX = 4;

    private final Group group;
    private final Model model;

    private States(Group group) {
        this.group = group;
        this.model = group.topic.model;
    }

    static void check(Group group, Dice dice) {
        if (!group.topic.model.disturbed && !group.topic.model.shortOfMemory) {
            new States(group).check(dice);
            if (group.hasResults) {
                Results.check(group);
            }
        }
    }

    private void check(Dice dice) {
        int crashes = model.crashes;
        JsonNode before = model.api.get(group.path);
        List<JsonNode> events = group.topic.events();
        var listed = new HashMap<String, String>();
        Stream.concat(ENDS.stream(), Stream.of(UNKNOWN))
                .forEach(state -> list(state, events.size() > 20 || dice.oneIn(2) ? 1_000 : 1 + dice.below(3))
                        .forEach(job -> {
                            Rule.STATE_IS_NO_GUESS.require(
                                    listed.put(place(job), state) == null, "%s lists %s twice", group, place(job));
                            if (job.has("time")) {
                                require(job);
                            }
                        }));
        List<JsonNode> stillThere = group.topic.events();
        JsonNode after = model.api.get(group.path);
        if (model.crashes == crashes
                && before.path("complete").asBoolean()
                && after.path("complete").asBoolean()) {
            requireCounts(
                    before.path("balance"), after.path("balance"), HashMultiset.create(listed.values()), stillThere);
            requireAllDone(stillThere, listed);
        }
        for (int i = 0; i < Math.min(ASKED_MAX, events.size()); i++) {
            askFor(events.get(dice.below(events.size())), listed, crashes, dice);
        }
    }

    private List<JsonNode> list(String state, int limit) {
        var jobs = new ArrayList<JsonNode>();
        String cursor = "";
        do {
            JsonNode page =
                    model.api.get(group.path + "/jobs?state=" + state + "&limit=" + limit + "&cursor=" + cursor);
            page.path("jobs").forEach(jobs::add);
            cursor = page.path("cursor").asString("");
        } while (!cursor.isEmpty());
        List<String> times = jobs.stream()
                .filter(job -> job.has("time") && !state.equals("lost"))
                .map(job -> job.path("time").asString())
                .toList();
        Rule.STATE_IS_NO_GUESS.require(
                Comparators.isInOrder(times, Comparator.reverseOrder()), "%s does not list the newest first", group);
        return jobs;
    }

    private void require(JsonNode shown) {
        require(group, group.job(group.topic.identify(shown)), shown);
    }

    static void require(Group group, Job job, JsonNode shown) {
        String state = shown.path("state").asString();
        Message message = job.message;
        Rule.STATE_IS_NO_GUESS.require(
                message.copy
                        || (Objects.equals(message.task, shown.path("task").asString(null))
                                && (message.id == null
                                        || message.id.equals(
                                                shown.path("message_id").asString()))),
                "%s has another task or id than its sender knows: %s",
                job,
                shown);
        job.names.requireReason(shown);
        Waits.require(job, shown);
        job.group.topic.model.expiries.requireReason(job, shown);
        if (!ENDS.contains(state) && !state.equals(UNKNOWN)) {
            job.listed(shown);
            return;
        }
        Rule.STATE_IS_NO_GUESS.require(
                !job.isOwed() || job.appends() > 1 || (job.mayBeLost && state.equals("lost")),
                "%s is owed, but is shown as %s",
                job,
                state);
        Rule.STATE_IS_NO_GUESS.require(
                state.equals(UNKNOWN)
                        || group.topic.inherited
                        || job.mayHaveEndedAs(Balance.End.valueOf(state.toUpperCase(Locale.ROOT)))
                        || (state.equals("lost") && group.mayCountLosses()),
                "%s cannot be %s",
                job,
                state);
        Rule.STATE_IS_NO_GUESS.require(
                !shown.has("ended") || shown.path("delivery_count").asInt() <= job.deliveries + job.unsent,
                "%s shows too many deliveries",
                job);
    }

    private void requireAllDone(List<JsonNode> events, Map<String, String> listed) {
        for (JsonNode event : events) {
            Job job = group.job(group.topic.identify(event));
            String state = listed.get(place(event));
            boolean isSingle = job.appends() == 1 && job.message.addressedAppends == 0;
            Rule.STATE_IS_NO_GUESS.require(
                    !isSingle
                            || !(job.countsAsDone || job.staysDone)
                            || "done".equals(state)
                            || (UNKNOWN.equals(state) && group.mayHaveFullHistory()),
                    "%s was acknowledged, but is listed as %s",
                    job,
                    state);
        }
    }

    /**
     * The lists lack the jobs whose messages are gone, so they must reach the balance only while the topic has all its
     * messages.
     */
    private void requireCounts(JsonNode before, JsonNode after, Multiset<String> listed, List<JsonNode> events) {
        Set<String> places = events.stream().map(States::place).collect(Collectors.toSet());
        boolean hasAll = !group.topic.mayHaveGaps
                && !group.topic.inherited
                && !group.mayHaveFullHistory()
                && group.purgedUnread == 0
                && events.stream()
                        .allMatch(event -> event.path("offset").asLong() == 0
                                || places.contains(event.path("partition_id") + "/"
                                        + (event.path("offset").asLong() - 1)))
                && events.stream().map(group.topic::identify).distinct().count()
                        == group.topic.messages().count();
        for (String end : ENDS) {
            int count = listed.count(end);
            Rule.STATE_IS_NO_GUESS.require(
                    (group.wasReset || count <= after.path(end).asLong())
                            && (!hasAll || count >= before.path(end).asLong()),
                    "%s lists %s jobs as %s, but its balance was %s and then %s",
                    group,
                    count,
                    end,
                    before,
                    after);
        }
    }

    private void askFor(JsonNode event, Map<String, String> listed, int crashes, Dice dice) {
        Reply reply = model.api
                .http("GET", group.path + "/jobs/" + place(event) + (dice.oneIn(8) ? "?wait=100ms" : ""), "")
                .insist(404);
        Job job = group.job(group.topic.identify(event));
        if (reply.status() == 404) {
            Rule.STATE_IS_NO_GUESS.require(
                    model.crashes > crashes
                            || job.message.addressedAppends > 0
                            || job.appends() > 1
                            || job.mayBeLost
                            || (!job.isOwed()
                                    && (!listed.containsKey(place(event))
                                            || reply.text("/reason").contains("no longer exists"))),
                    "%s is not found: %s",
                    job,
                    reply);
            return;
        }
        if (!reply.json().has("time")) {
            return;
        }
        require(reply.json());
        job.results.require(reply);
        String state = reply.text("/state");
        Rule.STATE_IS_NO_GUESS.require(
                model.crashes > crashes
                        || state.equals(listed.getOrDefault(place(event), state))
                        || (state.equals(UNKNOWN) && group.mayHaveFullHistory()),
                "%s is %s, but was listed as %s",
                job,
                state,
                listed.get(place(event)));
        if (dice.oneIn(2)) {
            search(event, job);
        } else if (event.path("key").isString() && !event.path("key").asString().isEmpty() && dice.oneIn(2)) {
            requireFoundOnce("key", event, job);
        }
    }

    /** The search for a message's id finds this job, and only jobs of the same message. */
    private void search(JsonNode event, Job job) {
        JsonNode hinted = model.api.get(
                model.stream + "/jobs?scan=false&id=" + event.path("id").asString());
        Rule.STATE_IS_NO_GUESS.require(
                !hinted.path("complete").asBoolean()
                        && hinted.path("jobs")
                                .valueStream()
                                .allMatch(
                                        one -> !one.has("id") || one.path("id").equals(event.path("id"))),
                "the search for %s without a scan finds other messages, or claims to be complete",
                job);
        requireFoundOnce("id", event, job);
    }

    /** Searches the stream by the event's id or key, as {@code member} says. Checks that the result has the job exactly once, and no job with another id or key. */
    private void requireFoundOnce(String member, JsonNode event, Job job) {
        int crashes = model.crashes;
        Found found = find(model, member, event.path(member).asString());
        Rule.STATE_IS_NO_GUESS.require(
                found.jobs.stream()
                        .allMatch(one -> !one.has("id") || one.path(member).equals(event.path(member))),
                "the search for the %s of %s finds other messages",
                member,
                job);
        long times = found.jobs.stream()
                .filter(one -> isOf(group, one) && place(one).equals(place(event)))
                .count();
        // A search that has found the original looks for copies where the groups now send them, as the manual says.
        boolean mayMissCopy =
                member.equals("id") && model.searchMayMissCopies && !job.message.sentHere && !found.jobs.isEmpty();
        Rule.STATE_IS_NO_GUESS.require(
                times == 1
                        || (times == 0 && mayMissCopy)
                        || model.crashes > crashes
                        || !found.complete
                        || group.topic.events().stream().noneMatch(event::equals),
                "the search finds %s %s times",
                job,
                times);
    }

    /** The id that Publish has returned finds the copy of each queue that is owed one, and no other message. */
    static void requirePublished(Model model, String id, String message, List<Job> jobs) {
        int crashes = model.crashes;
        Found found = find(model, "id", id);
        Rule.STATE_IS_NO_GUESS.require(
                found.jobs.stream()
                        .allMatch(one -> !one.has("time")
                                || SnsTopic.unwrap(Message.payloadOf(one)).equals(message)),
                "the id of %s finds other messages",
                message);
        List<Job> missing = jobs.stream()
                .filter(job -> job.isOwed() && found.jobs.stream().noneMatch(one -> isOf(job.group, one)))
                .toList();
        Rule.STATE_IS_NO_GUESS.require(
                missing.isEmpty() || !found.complete || model.crashes > crashes,
                "the id of their Publish does not find %s",
                missing);
    }

    private record Found(List<JsonNode> jobs, boolean complete) {}

    private static Found find(Model model, String parameter, String value) {
        var jobs = new ArrayList<JsonNode>();
        JsonNode page = null;
        while (page == null || page.has("cursor")) {
            page = model.api.get(model.stream + "/jobs?" + parameter + "=" + Client.encoded(value) + "&cursor="
                    + (page == null ? "" : page.path("cursor").asString()));
            page.path("jobs").forEach(jobs::add);
        }
        return new Found(jobs, page.path("complete").asBoolean());
    }

    private static boolean isOf(Group group, JsonNode job) {
        return job.path("topic").asString().equals(group.topic.name)
                && job.path("group").asString().equals(group.name);
    }

    static String place(JsonNode event) {
        return event.path("partition_id") + "/" + event.path("offset");
    }
}
