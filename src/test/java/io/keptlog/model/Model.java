// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.model.server.Server;
import io.keptlog.model.server.SimulatedServer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The state that the clients of one history know. They learn it only from replies, and make one request at a time. */
final class Model {
    /** After so long, the server has synced all that it has written. */
    static final Duration SETTLED = Duration.ofSeconds(6);

    final Swarm swarm;
    final Server server;
    final Trace trace;
    final String stream;
    final Api api = new Api(this);
    final Schedules schedules = new Schedules(this);
    final Expiries expiries = new Expiries(this);
    final TaskFigures figures = new TaskFigures(this);
    final SortedMap<String, Topic> topics = new TreeMap<>();
    final SortedMap<String, SnsTopic> snsTopics = new TreeMap<>();
    final List<Delivery> unanswered = new ArrayList<>();

    final List<String> users = new ArrayList<>();
    final List<Identities.Holder> holders = new ArrayList<>();

    /** The deduplication ids with which dead letters were sent again. */
    final Set<String> sentBack = new HashSet<>();

    @Nullable
    MoveTask moveTask;

    int step;
    int crashes;

    /** Whether the search for an id may miss copies, because a group was deleted, a dead letter topic was changed, or the clock went back. */
    boolean searchMayMissCopies;

    /** Whether the disk or the clock has been disturbed since the server last had time to recover. */
    boolean disturbed;

    /** A write or a sync may have failed, which fences its log until the next start. */
    boolean fenced;

    boolean shortOfMemory;
    boolean aUserHasLeft;
    boolean diskWasShort;

    /** The number of results that were made up so far. */
    int results;

    private int messages;
    private long latestMillis;

    Model(Swarm swarm, Server server, Trace trace, String stream) {
        this.swarm = swarm;
        this.server = server;
        this.trace = trace;
        this.stream = "/streams/" + stream;
    }

    SimulatedServer node() {
        return (SimulatedServer) server;
    }

    long now() {
        return server.nowMillis();
    }

    /** The latest time that the clock has shown. The timestamps of a partition never decrease, so none is later. */
    long latest() {
        latestMillis = Math.max(latestMillis, now());
        return latestMillis;
    }

    /** A clock that was set back delays expiry until then. */
    void awaitLatest() {
        if (latest() > now()) {
            idle(Duration.ofMillis(latest() - now()));
        }
    }

    void begin(int number, String title) {
        step = number;
        messages = 0;
        trace.step(number + " " + title + " at " + Instant.ofEpochSecond(now() / 1_000));
    }

    String nextName() {
        return "<m" + step + "." + messages++ + ">";
    }

    Stream<Topic> topics() {
        return topics.values().stream();
    }

    /** Dead letters go only to these, so they never go round in a cycle. */
    Stream<Topic> topicsBefore(String name) {
        return topics.headMap(name).values().stream().filter(topic -> topic.name.startsWith("t"));
    }

    /** A source comes before the groups that get its dead letters. */
    Stream<Group> groups() {
        return topics.reversed().values().stream().flatMap(topic -> topic.groups.stream());
    }

    Stream<Group> queues() {
        return groups().filter(Group::isQueue);
    }

    List<Job> jobs() {
        return groups().flatMap(Group::jobs).toList();
    }

    /** Whether a 5xx has an excuse. */
    boolean isTroubled() {
        return disturbed || shortOfMemory || !swarm.simulated();
    }

    void idle(Duration time) {
        int before = crashes;
        trace.note("idle for " + time);
        server.idle(time);
        expiries.review();
        if (swarm.simulated()
                && crashes == before
                && !fenced
                && time.compareTo(SETTLED) >= 0
                && !node().machine.isShortOfSpace()) {
            disturbed = false;
            topics().flatMap(Topic::messages).forEach(message -> message.synced = true);
            jobs().forEach(Job::synced);
        }
    }

    /** Ends all trouble, and lets the server recover from it. */
    void calm() {
        if (swarm.simulated()) {
            node().disarm();
            node().machine.makeRoom();
            node().takeMemory(0);
            shortOfMemory = false;
            if (fenced) {
                fenced = false;
                node().end(Server.Ending.POWER_CUT);
                node().start();
            }
        }
        idle(SETTLED);
    }

    void ended(Server.Ending ending) {
        trace.note("the process ends: " + ending);
        figures.processEnded();
        if (ending != Server.Ending.STOP || disturbed) {
            crashes++;
            jobs().forEach(Job::crashed);
        }
        if (ending == Server.Ending.POWER_CUT) {
            topics().flatMap(Topic::messages).filter(message -> !message.synced).forEach(message -> {
                message.stored = false;
                message.topic.mayHaveGaps = true;
            });
            jobs().forEach(Job::powerCut);
            if (moveTask != null) {
                moveTask.powerCut();
            }
        }
    }
}
