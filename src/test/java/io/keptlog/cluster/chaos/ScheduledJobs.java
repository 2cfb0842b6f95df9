// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.List;
import org.awaitility.Awaitility;
import tools.jackson.databind.JsonNode;

/** A schedule that is due every second throughout a run. Each of its times must have one job, or count as missed. */
final class ScheduledJobs {
    private static final String TOPIC = Client.topic("scheduled", "scheduled");
    private static final String SCHEDULE = TOPIC + "/schedules/second";

    private final History known;
    /** Whether a clock may be more than five minutes ahead, after which a time may run twice. */
    private final boolean clocksJump;

    private final JsonNode first;

    ScheduledJobs(Client broker, History known, ChaosPlan plan) {
        this.known = known;
        this.clocksJump = plan.limps();
        ChaosRun.createStream(broker, "scheduled", plan);
        ChaosRun.created(() ->
                broker.post("/streams/scheduled/topics", Client.topicJson("scheduled", 1, "segment_size", "1 MiB")));
        ChaosRun.created(() -> broker.put(SCHEDULE, "{'every': '1s', 'payload': 'tick'}"));
        // From the first job on, the run knows how many times there must be.
        first = awaitJobAfter(broker, Long.MIN_VALUE);
    }

    private static long second(String time) {
        return OffsetDateTime.parse(time).toEpochSecond();
    }

    private static long lastSecond(JsonNode schedule) {
        return second(schedule.at("/last_job/scheduled_for").asString());
    }

    /** Returns the schedule at a moment when no job is overdue, so that its count ends at its last job. */
    private static JsonNode awaitJobAfter(Client broker, long offset) {
        return Awaitility.await()
                .pollInSameThread()
                .atMost(Nodes.PATIENCE)
                .until(
                        () -> broker.get(SCHEDULE),
                        reply -> reply.status() == 200
                                && reply.at("/last_job").isObject()
                                && reply.number("/last_job/offset") > offset
                                && second(reply.text("/next/0")) <= lastSecond(reply.json()) + 2)
                .json();
    }

    /** Call this when all faults have ended. It also requires that the schedule has gone on by itself. */
    String check(Client broker) {
        long from = first.at("/last_job/offset").asLong();
        JsonNode last = awaitJobAfter(
                broker, awaitJobAfter(broker, from).at("/last_job/offset").asLong());
        long jobs = last.at("/last_job/offset").asLong() - from;
        long missed = last.path("missed").asLong() - first.path("missed").asLong();
        long times = lastSecond(last) - lastSecond(first);
        List<Long> seconds = readAll(broker, last.at("/last_job/offset").asLong() + 1);
        boolean wentBack = false;
        for (int i = 1; i < seconds.size(); i++) {
            long step = seconds.get(i) - seconds.get(i - 1);
            wentBack |= step <= 0;
            if (step <= 0 && !(clocksJump && step < -300)) {
                known.violation("the scheduled job at offset " + i + " is not for a later time than the one before it");
            }
        }
        if (!wentBack && jobs + missed != times) {
            known.violation(
                    "the schedule has had " + times + " times, but has " + jobs + " jobs and " + missed + " missed");
        }
        // The archive can catch up only with a cluster that is at rest.
        ChaosRun.created(() -> broker.put(SCHEDULE, "{'every': '1s', 'payload': 'tick', 'paused': true}"));
        return "schedule: " + times + " times, " + jobs + " jobs, " + missed + " missed";
    }

    private static List<Long> readAll(Client broker, long count) {
        var seconds = new ArrayList<Long>();
        String cursor = "";
        while (seconds.size() < count) {
            String path = TOPIC + "/events?limit=1000" + cursor;
            Reply page = Awaitility.await()
                    .pollInSameThread()
                    .atMost(Nodes.PATIENCE)
                    .until(
                            () -> broker.get(path),
                            reply -> reply.status() == 200
                                    && !reply.at("/events").isEmpty());
            page.at("/events")
                    .forEach(event -> seconds.add(
                            second(event.at("/headers/keptlog-scheduled-for").asString())));
            cursor = "&cursor=" + page.text("/cursor");
        }
        return seconds;
    }
}
