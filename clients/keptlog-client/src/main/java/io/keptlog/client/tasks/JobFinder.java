// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import io.keptlog.client.internal.JsonText;
import io.keptlog.client.internal.Request;
import io.keptlog.client.tasks.Lookups.Kind;
import io.keptlog.client.tasks.Lookups.Question;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Finds the jobs of one queue, and waits for their ends. The answers are in the order of the jobs. */
final class JobFinder {
    /** After its timeout, a wait still takes this long for the server's last answer. */
    private static final Duration GRACE = Duration.ofSeconds(1);

    private static final String UNKNOWN = "is in an unknown state, because the server has not answered";

    private final RemoteQueue queue;
    private final @Nullable UnsentJobs unsent;
    private final @Nullable InlineJobs inline;

    JobFinder(RemoteQueue queue, @Nullable Outbox outbox, @Nullable InlineJobs inline) {
        this.queue = queue;
        this.inline = inline;
        this.unsent = outbox == null ? null : new UnsentJobs(outbox, queue);
    }

    /** Looks in the outbox first, because a row goes only when the server has its jobs. */
    List<JsonNode> statuses(List<JobAddress> jobs) {
        if (unsent == null) {
            return lookUp(Kind.STATUS, jobs, queue.readTimeout());
        }
        List<@Nullable JsonNode> waiting = unsent.find(jobs);
        List<JobAddress> others = IntStream.range(0, jobs.size())
                .filter(index -> waiting.get(index) == null)
                .mapToObj(jobs::get)
                .toList();
        Iterator<JsonNode> stored =
                lookUp(Kind.STATUS, others, queue.readTimeout()).iterator();
        return waiting.stream().map(job -> job != null ? job : stored.next()).toList();
    }

    /** Asks about jobs without waiting for them, and keeps trying for this long, plus a millisecond for each job. */
    List<JsonNode> lookUp(Kind kind, List<JobAddress> jobs, Duration time) {
        jobs.forEach(JobAddress::requireId);
        if (inline != null) {
            return jobs.stream()
                    .map(job -> inline.lookUp(queue.name, job, kind == Kind.CANCEL))
                    .toList();
        }
        Question question = queue.lookups(kind).ask(jobs);
        List<JsonNode> answers = question.await(
                Collections.max(List.of(time, RemoteQueue.FIRST_TRY_TIME)).plusMillis(jobs.size()));
        if (answers == null) {
            throw question.silence();
        }
        return answers;
    }

    /**
     * Returns the jobs when all of them have ended. For a job that has given way, it returns the survivor.
     *
     * @throws JobTimeoutException if one has not ended by the deadline
     */
    List<JsonNode> awaitEnds(List<JobAddress> jobs, Deadline deadline) {
        if (inline != null) {
            return requireEnded(statuses(jobs));
        }
        if (unsent != null) {
            unsent.awaitSent(jobs, deadline);
        }
        jobs.forEach(JobAddress::requireId);
        boolean mayWait = !CurrentJob.worksOn(queue.stream, queue.name);
        if (mayWait && !deadline.isOver()) {
            // A waiting request would search for an id again in each round.
            if (jobs.stream().anyMatch(job -> job.position == null)) {
                List<JsonNode> found = look(jobs, deadline);
                if (firstOpen(found) == null) {
                    return found;
                }
            }
            List<JsonNode> ended = queue.lookups(Kind.END).ask(jobs).await(deadline.left());
            if (ended != null) {
                return ended;
            }
        }
        List<JsonNode> found = look(jobs, deadline);
        JsonNode open = firstOpen(found);
        if (open == null) {
            return found;
        }
        if (mayWait || deadline.timeout().isZero()) {
            throw deadline.missed(
                    JobAddress.of(open), "is still " + JobState.of(open).wireName(), null);
        }
        throw new IllegalStateException("A handler must not wait for a job in \"" + queue.name
                + "\", because its own worker would stop once all its threads wait. Use a batch with a last job, or"
                + " give that job a queue with other workers.");
    }

    /** Nothing runs an inline job later, so a wait would be in vain. */
    private static List<JsonNode> requireEnded(List<JsonNode> jobs) {
        JsonNode open = firstOpen(jobs);
        if (open != null) {
            String state = JobState.of(open).wireName();
            throw new JobTimeoutException(
                    "The job " + JobAddress.of(open) + " is " + state + ", and an inline client does not wait.", null);
        }
        return jobs;
    }

    private List<JsonNode> look(List<JobAddress> jobs, Deadline deadline) {
        Question question = queue.lookups(Kind.OUTCOME).ask(jobs);
        List<JsonNode> found = question.await(deadline.left().plus(GRACE).plusMillis(jobs.size()));
        if (found == null) {
            throw deadline.missed(jobs.getFirst(), UNKNOWN, question.silence());
        }
        return found;
    }

    private static @Nullable JsonNode firstOpen(List<JsonNode> jobs) {
        return jobs.stream()
                .filter(job -> !JobState.of(job).hasEnded())
                .findFirst()
                .orElse(null);
    }

    /** Returns the name's newest job in the outbox, else its running one, else its waiting one, else its last one. */
    JsonNode named(JobName name, Duration time) {
        JsonNode waiting = unsent == null ? null : unsent.find(name);
        return waiting != null ? waiting : stored(name, time, RemoteQueue::isTransient);
    }

    /** Returns the name's job once the server has it, and keeps trying through an outage. */
    JsonNode awaitNamed(JobName name, Deadline deadline) {
        if (unsent != null) {
            unsent.awaitSent(name, deadline);
        }
        try {
            return stored(name, deadline.left(), RemoteQueue::isOutage);
        } catch (KeptlogException e) {
            throw deadline.isOver() && !(e instanceof JobNotFoundException) ? deadline.missed(name, UNKNOWN, e) : e;
        }
    }

    private JsonNode stored(JobName name, Duration time, Predicate<IOException> mayPass) {
        if (inline != null) {
            throw new JobNotFoundException("The client's URL is inline, so it does not know the job " + name + ".");
        }
        String query = "?task=" + Request.encoded(name.task()) + "&name=" + Request.encoded(name.name())
                + (name.key() == null ? "" : "&key=" + Request.encoded(name.key()));
        try {
            return queue.call(
                    time,
                    mayPass,
                    (at, timeout) -> JsonText.readJob(
                            queue.client.send(Request.of("GET", at.groupPath() + "/jobs/named" + query, timeout))));
        } catch (KeptlogException e) {
            if (RemoteQueue.isNotFound(e)) {
                throw new JobNotFoundException("The queue \"" + queue.name + "\" has no job " + name + ".");
            }
            throw e;
        }
    }
}
