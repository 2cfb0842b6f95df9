// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import com.google.common.collect.LinkedHashMultimap;
import com.google.common.collect.Multimap;
import io.keptlog.system.harness.Reply;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One move task of SQS. A letter returns to its own group once, and no other group of that topic gets it. Whatever has
 * left the queue must have arrived.
 */
final class MoveTask {
    private static final int WAITS_MAX = 60;

    /**
     * A message that the queue certainly had at the start.
     *
     * @param target null if it has nowhere to go
     * @param source the job that it ends or retries, if that is certain
     */
    private record Move(
            Job letter, @Nullable Job target, @Nullable Job source, int appends) {
        int doubts() {
            return letter.doubts + (target == null ? 0 : target.doubts + target.deliveries);
        }
    }

    private final Model model;
    private final Group queue;
    private final @Nullable Group destination;
    private final List<Job> moving = new ArrayList<>();
    private final Map<Move, Integer> doubtsAtStart = new LinkedHashMap<>();

    /** The jobs that their groups still had as dead letters at the start. */
    private final Set<Job> remembered = new LinkedHashSet<>();

    /** The jobs that a new message may replace, by their letters. */
    private final Multimap<Job, Job> replaced = LinkedHashMultimap.create();

    private final Reply started;

    private MoveTask(Group queue, @Nullable Group destination, Reply started) {
        this.model = queue.topic.model;
        this.queue = queue;
        this.destination = destination;
        this.started = started;
    }

    /**
     * Returns null if it was refused, because the queue has no source or the two queues are of different kinds.
     *
     * @param slowly moves one message in a second
     */
    static @Nullable MoveTask start(Group queue, @Nullable Group destination, boolean slowly) {
        Model model = queue.topic.model;
        var members = new TreeMap<String, Object>(Map.of("SourceArn", model.api.arn(queue)));
        if (destination != null) {
            members.put("DestinationArn", model.api.arn(destination));
        }
        boolean limited = slowly && queue.jobs().mapToInt(Job::open).sum() < WAITS_MAX;
        if (limited) {
            members.put("MaxNumberOfMessagesPerSecond", 1);
        }
        Api.Call call = destination == null && model.swarm.has("routes of move tasks", 3)
                ? model.api.http("POST", route(queue), limited ? Map.of("messages_per_second", 1) : "")
                : model.api.sqs("StartMessageMoveTask", members);
        Reply started = call.once(400);
        if (started.status() == 400) {
            return null;
        }
        var task = new MoveTask(queue, destination, started);
        task.expectMoves();
        model.moveTask = task;
        return task;
    }

    boolean takesFrom(Group group) {
        return group == queue;
    }

    private static String route(Group queue) {
        return queue.topic.model.stream + "/queues/" + queue.queue() + "/move-tasks";
    }

    private void expectMoves() {
        List<Job> letters = queue.jobs().filter(job -> !job.isFinished()).toList();
        var moves = new ArrayList<Move>();
        for (Job letter : letters) {
            Job source = letter.source();
            boolean certain = letter.isOwed() && !letter.mayBeLost && !letter.mayBeDead && letter.open() == 1;
            List<Job> targets = expectMove(letter);
            if (certain && targets.size() <= 1) {
                moves.add(new Move(letter, targets.isEmpty() ? null : targets.getFirst(), source, letter.appends()));
            }
        }
        moving.forEach(job -> job.moving = true);
        moves.forEach(move -> doubtsAtStart.put(move, move.doubts()));
    }

    /** Returns the jobs that it may become. */
    private List<Job> expectMove(Job letter) {
        var targets = new LinkedHashSet<Job>();
        for (Job origin : List.copyOf(letter.message.origins)) {
            boolean owned = letter.sources.contains(origin);
            Group home = present(origin.group);
            if (destination == null || destination == home) {
                moving.add(origin);
                origin.mayBeRetried();
                if (!owned) {
                    // Another queue of this topic may have its letter.
                    origin.lettersMayBeTakenAway();
                }
                if (owned && origin.group.isFifo()) {
                    replaced.put(letter, origin);
                }
                if (letter.open() > 1) {
                    origin.mayBeCopiedAgain();
                }
                if (home != null && owned && (home != origin.group || origin.copies.mayBeForgotten())) {
                    mayEndWithItsLetter(origin);
                    targets.add(append(letter, home));
                } else if (home == origin.group && !origin.isFinished()) {
                    targets.add(origin);
                    if (owned) {
                        remembered.add(origin);
                    }
                    if (owned && home.isFifo() && home.topic.groups.size() == 1) {
                        // To keep the order, a new message takes the job's place.
                        origin.mayBeReplaced();
                    }
                }
            } else if (owned) {
                mayEndWithItsLetter(origin);
                origin.mayBeFinished();
            }
        }
        if (destination != null && !letter.isOnlyACopyFrom(destination)) {
            targets.add(append(letter, destination));
        }
        if (!targets.isEmpty() || !letter.sources.isEmpty()) {
            moving.add(letter);
            letter.mayBeTakenBack();
            letter.mayEndAs(Balance.End.HANDED_OVER);
            letter.lettersMayBeTakenAway();
        }
        return List.copyOf(targets);
    }

    /** If a crash has undone the job's death, it dies again, and finds that its letter has left the queue. */
    private static void mayEndWithItsLetter(Job origin) {
        origin.mayEndAs(Balance.End.HANDED_OVER);
        if (origin.copies.mayBeForgotten()) {
            origin.mayEndAs(Balance.End.DISCARDED);
        }
    }

    /** The group that has its name now. */
    private @Nullable Group present(Group group) {
        return model.groups()
                .filter(one -> one.path.equals(group.path))
                .findAny()
                .orElse(null);
    }

    private Job append(Job letter, Group group) {
        Job job = group.job(group.topic.copyOf(letter.message));
        job.mayBeAppended(letter.open());
        return job;
    }

    /** A source that has lost its record of a letter has the job again, and gets the letter too. */
    void powerCut() {
        for (Job origin : List.copyOf(remembered)) {
            if (origin.copies.mayBeForgotten()) {
                remembered.remove(origin);
                mayEndWithItsLetter(origin);
                append(origin, origin.group);
            }
        }
    }

    void cancel() {
        if (Api.isDone(started) && started.json().has("id")) {
            model.api
                    .http("POST", route(queue) + "/" + started.text("/id") + "/cancel", "")
                    .once(404);
        } else if (Api.isDone(started)) {
            model.api
                    .sqs("CancelMessageMoveTask", Map.of("TaskHandle", started.text("/TaskHandle")))
                    .once(400, 404);
        }
    }

    /** Waits for the end of the task, and returns its status. */
    String finish() {
        String status = await();
        model.moveTask = null;
        moving.forEach(job -> job.moving = false);
        Set<Job> left = queue.listAll();
        if (!status.equals("COMPLETED")) {
            // The source has handed a letter over before the task appends it, and it stays in the queue until then.
            left.forEach(letter -> replaced.get(letter).forEach(Job::mayBeLeftToItsQueue));
        }
        List<Move> undisturbed = doubtsAtStart.keySet().stream()
                .filter(move -> move.doubts() == doubtsAtStart.get(move) && move.letter.appends() == move.appends)
                .filter(move -> move.letter.hasBegun || !model.expiries.mayHaveExpired(move.letter.message))
                .toList();
        for (Move move : undisturbed) {
            if (left.contains(move.letter)) {
                // A worker of the queue itself may have taken it first, and failed it for good.
                Rule.EVERY_JOB_RUNS.require(
                        !Api.isDone(started)
                                || !status.equals("COMPLETED")
                                || queue.list("&state=dead").containsKey(move.letter),
                        "the task has left %s",
                        move.letter);
                move.letter.owe(true);
            } else {
                moved(move);
            }
        }
        // The others have left too, if the queue no longer has them.
        moving.stream()
                .filter(job -> job.group == queue && job.isOwed() && !left.contains(job))
                .forEach(Job::mayBeTakenBack);
        return status;
    }

    private void moved(Move move) {
        Job target = move.target;
        Rule.NOTHING_VANISHES.require(target != null, "%s has left its queue for nowhere", move.letter);
        move.letter.end(false);
        if (!target.mayBeLost) {
            target.owe(true);
        }
        if (move.source == target) {
            Rule.EVERY_JOB_RUNS.require(
                    !target.group.list("&state=dead").containsKey(target),
                    "%s is still dead after its letter was moved",
                    target);
        } else if (move.source != null && move.source.open() == 1) {
            move.source.endInItsQueue();
        }
    }

    private String await() {
        for (int i = 0; i < WAITS_MAX; i++) {
            if (model.isTroubled()) {
                model.calm();
            }
            model.idle(Model.SETTLED);
            String status = model.api
                    .sqs("ListMessageMoveTasks", Map.of("SourceArn", model.api.arn(queue)))
                    .insist()
                    .at("/Results/0/Status")
                    .asString("");
            if (!status.endsWith("ING")) {
                return status;
            }
        }
        Rule.EVERY_JOB_RUNS.require(false, "the move task of %s does not end", queue);
        return "";
    }
}
