// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import io.keptlog.client.internal.Backoff;
import io.keptlog.client.internal.JsonText;
import io.keptlog.client.internal.Request;
import io.keptlog.client.tasks.JobAddress.Position;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Lets a queue's concurrent questions of one kind share requests, and repeats those until each job has its answer or
 * its caller has left. So thousands of waiting results need only a few connections. Thread-safe.
 */
final class Lookups implements Batcher.Sender<Lookups.Asked> {
    enum Kind {
        STATUS(1_000),
        CANCEL(1_000),
        /** The answers have states and results, but no arguments. A job that gave way has its survivor's answer. */
        OUTCOME(5_000),
        /** The answers are those of {@link #OUTCOME}, but each comes only when its job has ended. */
        END(5_000);

        private final int jobsMax;

        Kind(int jobsMax) {
            this.jobsMax = jobsMax;
        }

        private boolean mayPass(IOException failure) {
            return (this == OUTCOME || this == END) ? RemoteQueue.isOutage(failure) : RemoteQueue.isTransient(failure);
        }
    }

    private static final int REQUESTS_MAX = 8;
    /** All waits end at multiples of this time, so that the next request can take the jobs of all of them. */
    private static final long ROUND_MILLIS = 3_000;
    /** The jobs of a wait that has brought nothing rest this long, in which those of the other waits join them. */
    private static final long REST_MILLIS = 20;

    private final RemoteQueue queue;
    private final Kind kind;
    private final Batcher<Asked> batcher;
    private final Backoff backoff = new Backoff();
    private final List<Asked> resting = new ArrayList<>();

    /**
     * One job of a question.
     *
     * @param isAlone keeps the job out of ranges, because an answer was about another job. Only the server knows why
     */
    record Asked(Question question, int index, JobAddress address, boolean isAlone) {}

    /** One caller's question about some jobs. */
    static final class Question {
        private final CompletableFuture<List<JsonNode>> answers = new CompletableFuture<>();
        private final JsonNode[] jobs;
        private int missing;
        private volatile @Nullable IOException lastFailure;

        private Question(int count) {
            jobs = new JsonNode[count];
            missing = count;
            if (count == 0) {
                answers.complete(List.of());
            }
        }

        private synchronized void answer(int index, JsonNode job) {
            jobs[index] = job;
            if (--missing == 0) {
                answers.complete(Arrays.asList(jobs));
            }
        }

        private boolean isOpen() {
            return !answers.isDone();
        }

        /** Returns the jobs in the order of their addresses, or null if the time is up. Either ends the question. */
        @Nullable
        List<JsonNode> await(Duration time) {
            try {
                return answers.get(TimeUnit.NANOSECONDS.convert(time), TimeUnit.NANOSECONDS);
            } catch (TimeoutException e) {
                return null;
            } catch (InterruptedException e) {
                throw KeptlogException.interrupted(e);
            } catch (ExecutionException e) {
                switch (e.getCause()) {
                    case IOException failure -> throw KeptlogException.of(failure);
                    // A new exception has the caller's stack.
                    case JobNotFoundException missed -> throw new JobNotFoundException(missed.getMessage());
                    case null, default -> throw new IllegalStateException(e.getMessage(), e.getCause());
                }
            } finally {
                answers.cancel(false);
            }
        }

        /** Says why the question has had no answer. */
        KeptlogException silence() {
            return KeptlogException.of(
                    Objects.requireNonNullElseGet(lastFailure, () -> new IOException("The server has not answered.")));
        }
    }

    Lookups(RemoteQueue queue, Kind kind) {
        this.queue = queue;
        this.kind = kind;
        this.batcher = new Batcher<>(queue.client, REQUESTS_MAX, REQUESTS_MAX, this);
    }

    Question ask(List<JobAddress> addresses) {
        var question = new Question(addresses.size());
        batcher.add(IntStream.range(0, addresses.size())
                .mapToObj(index -> new Asked(question, index, addresses.get(index), false))
                .toList());
        return question;
    }

    @Override
    public double share(Asked asked) {
        // The half keeps rounding from adding a job to a full request.
        return 1 / (kind.jobsMax + 0.5);
    }

    @Override
    public void fail(Asked asked, Throwable cause) {
        asked.question.answers.completeExceptionally(cause);
    }

    @Override
    public void send(List<Asked> taken) throws InterruptedException {
        List<Asked> batch = open(taken);
        if (batch.isEmpty()) {
            return;
        }
        try {
            Duration timeout = queue.client.requestTimeout();
            String path = queue.place(timeout).groupPath() + (kind == Kind.CANCEL ? "/jobs/cancel" : "/jobs/lookup");
            Request request = Request.json("POST", path, body(batch), timeout.plusMillis(ROUND_MILLIS));
            distribute(batch, JsonText.readJobs(queue.client.send(request)));
        } catch (IOException e) {
            var _ = queue.forgetIfGone(e);
            failed(batch, e);
        }
    }

    private static List<Asked> open(List<Asked> all) {
        return all.stream().filter(asked -> asked.question.isOpen()).toList();
    }

    private ObjectNode body(List<Asked> batch) {
        ObjectNode body = JsonMapper.shared().createObjectNode();
        addEntries(body.putArray("jobs"), batch);
        switch (kind) {
            case STATUS -> body.put("payload", "base64");
            case CANCEL -> body.put("batch", true);
            case OUTCOME, END ->
                body.put("payload", "none").put("details", false).put("follow", true);
        }
        if (kind == Kind.END) {
            // The last free request waits only briefly, so that a newly awaited job soon gets its turn.
            long untilRoundEnds = ROUND_MILLIS - Math.floorMod(System.nanoTime() / 1_000_000, ROUND_MILLIS);
            body.put("wait", (batcher.isFull() ? REST_MILLIS : untilRoundEnds) + "ms");
        }
        return body;
    }

    /** Names neighbouring jobs as a range. The server cannot check the ids of a range, so a cancellation has none. */
    private void addEntries(ArrayNode entries, List<Asked> batch) {
        ObjectNode range = null;
        Position next = null;
        for (Asked asked : batch) {
            Position position = asked.address.position;
            boolean mayJoin = position != null && !asked.isAlone && kind != Kind.CANCEL;
            if (mayJoin && range != null && Objects.equals(position, next)) {
                range.put("count", range.path("count").asInt(1) + 1).remove("id");
            } else {
                ObjectNode entry = entries.addObject();
                UUID id = asked.address.id;
                if (id != null) {
                    entry.put("id", id.toString());
                }
                if (position != null) {
                    entry.put("partition_id", position.partition()).put("offset", position.offset());
                }
                range = mayJoin ? entry : null;
            }
            next = position == null ? null : new Position(position.partition(), position.offset() + 1);
        }
    }

    private void distribute(List<Asked> batch, List<ObjectNode> answers) {
        List<@Nullable Asked> again = new ArrayList<>(batch);
        List<Asked> postponed = new ArrayList<>();
        IOException outage = null;
        for (ObjectNode answer : answers) {
            int index = answer.path("index").asInt();
            Asked asked = batch.get(index);
            again.set(index, null);
            JsonNode error = answer.path("error");
            if (error.isMissingNode()) {
                if (!accept(asked, answer)) {
                    again.set(index, new Asked(asked.question, asked.index, asked.address, true));
                }
                continue;
            }
            IOException failure = queue.client.refusal(
                    RemoteQueue.answerOf(error.path("status").asInt(), error));
            if (kind.mayPass(failure)) {
                postponed.add(asked);
                outage = failure;
            } else {
                failed(List.of(asked), failure);
            }
        }
        if (outage != null) {
            failed(postponed, outage);
        } else {
            synchronized (this) {
                backoff.reset();
            }
        }
        if (answers.isEmpty()) {
            rest(batch, REST_MILLIS);
        } else {
            batcher.add(again.stream().filter(Objects::nonNull).toList());
        }
    }

    /**
     * Returns false if a range has brought another job. That is a survivor, or a message that has got the job's offset
     * after a purge or a restore.
     */
    private static boolean accept(Asked asked, JsonNode answer) {
        JobAddress address = asked.address;
        UUID found = JobAddress.idOf(answer);
        boolean isOther = address.id != null && found != null && !found.equals(address.id);
        if (isOther && !asked.isAlone && address.position != null) {
            return false;
        }
        if (found != null && !isOther && address.position == null) {
            address.position = Position.of(answer);
        }
        asked.question.answer(asked.index, answer);
        return true;
    }

    private void failed(List<Asked> batch, IOException failure) {
        if (kind.mayPass(failure)) {
            batch.forEach(asked -> asked.question.lastFailure = failure);
            long pauseMillis;
            synchronized (this) {
                pauseMillis = backoff.nextMillis(failure);
            }
            rest(batch, pauseMillis);
            return;
        }
        for (Asked asked : open(batch)) {
            String missing = "The queue \"" + queue.name + "\" has no job " + asked.address + ". ";
            fail(
                    asked,
                    RemoteQueue.isNotFound(failure)
                            ? new JobNotFoundException(missing + failure.getMessage())
                            : failure);
        }
    }

    private synchronized void rest(List<Asked> batch, long millis) {
        boolean hasTimer = !resting.isEmpty();
        resting.addAll(open(batch));
        if (!hasTimer && !resting.isEmpty()) {
            CompletableFuture.delayedExecutor(millis, TimeUnit.MILLISECONDS, Runnable::run)
                    .execute(this::wake);
        }
    }

    private void wake() {
        List<Asked> rested;
        synchronized (this) {
            rested = List.copyOf(resting);
            resting.clear();
        }
        batcher.add(rested);
    }
}
