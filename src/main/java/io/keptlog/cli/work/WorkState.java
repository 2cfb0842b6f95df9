// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.Event;
import io.keptlog.client.EventHandler;
import io.keptlog.client.Gap;
import io.keptlog.client.KeptlogException;
import io.keptlog.client.RejectException;
import io.keptlog.client.ReturnException;
import io.keptlog.client.WorkerListener;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.domain.Offsets;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** How a worker is doing, and whether it should stop. Tells the user on standard error. Thread-safe. */
final class WorkState implements WorkerListener {
    static final Duration LOOK_INTERVAL = Duration.ofMillis(200);
    private static final String SERVER = "The server";

    private final @Nullable Duration retryFor;
    private final CountDownLatch stopping = new CountDownLatch(1);
    private final AtomicReference<@Nullable IOException> failure = new AtomicReference<>();
    /** By who is away: the server or the endpoint. */
    private final Map<String, Outage> outages = new ConcurrentHashMap<>();

    private final AtomicLong done = new AtomicLong();
    private final AtomicLong failed = new AtomicLong();
    private final AtomicLong rejected = new AtomicLong();
    private final AtomicLong cancelled = new AtomicLong();
    private final AtomicLong emptyClaims = new AtomicLong();
    private volatile Runnable onStop = () -> {};

    /** Counts of deliveries. Its members are those of the JSON output. */
    record Summary(
            long done,
            long failed,
            long rejected,
            @JsonInclude(JsonInclude.Include.NON_DEFAULT) long cancelled) {}

    private record Outage(long sinceNanos, String why, boolean isAccessDenied) {}

    /** @param retryFor how long an outage may last; null for no limit */
    WorkState(@Nullable Duration retryFor) {
        this.retryFor = retryFor;
    }

    /** Also keeps the handler from starting once the worker should stop. */
    EventHandler counting(EventHandler handler) {
        return event -> {
            if (stopping.getCount() == 0) {
                throw stopped();
            }
            handler.handle(event);
            done.incrementAndGet();
        };
    }

    void stop() {
        stopping.countDown();
        onStop.run();
    }

    /** The action may run more than once. */
    void onStop(Runnable action) {
        onStop = action;
        if (stopping.getCount() == 0) {
            action.run();
        }
    }

    /** Returns whether the worker should stop. */
    boolean awaitStop(Duration atMost) throws InterruptedException {
        return stopping.await(atMost.toNanos(), TimeUnit.NANOSECONDS);
    }

    /** For a handler to throw when the worker should stop. */
    static ReturnException stopped() {
        return new ReturnException("The worker stops.");
    }

    /** For a handler to throw when no event can be handled. The worker ends with this error, and the delivery does not count. */
    ReturnException giveUp(String why) {
        fail(new Impossible(why + " The worker has stopped and given the message back."));
        return stopped();
    }

    private void fail(IOException why) {
        failure.compareAndSet(null, why);
        stop();
    }

    boolean hasFailed() {
        return failure.get() != null;
    }

    void throwIfFailed() throws IOException {
        IOException why = failure.get();
        if (why != null) {
            throw why;
        }
    }

    void away(String who, String why) {
        if (noteOutage(who, why, false)) {
            Output.warn(why + " Retrying.");
        }
    }

    /** Keeps the latest cause, and returns whether the outage has just begun. */
    private synchronized boolean noteOutage(String who, String why, boolean isAccessDenied) {
        Outage before = outages.get(who);
        outages.put(who, new Outage(before == null ? System.nanoTime() : before.sinceNanos(), why, isAccessDenied));
        return before == null;
    }

    synchronized void back(String who) {
        if (outages.remove(who) != null) {
            System.err.println(who + " answers again.");
        }
    }

    void giveUpIfAwayTooLong() {
        for (Outage outage : outages.values()) {
            if (retryFor != null && System.nanoTime() - outage.sinceNanos() >= retryFor.toNanos()) {
                String why = outage.why() + " Gave up after " + Output.duration(retryFor.toMillis()) + ".";
                fail(outage.isAccessDenied() ? new Impossible(why) : new IOException(why));
            }
        }
    }

    long emptyClaims() {
        return emptyClaims.get();
    }

    Summary summary() {
        return new Summary(done.get(), failed.get(), rejected.get(), cancelled.get());
    }

    @Override
    public void onIdle() {
        emptyClaims.incrementAndGet();
    }

    @Override
    public void onGap(Gap gap) {
        String missing =
                gap.toOffset() > gap.fromOffset() ? Offsets.text(gap.fromOffset(), gap.toOffset()) : "messages";
        System.err.println("Partition " + gap.partition() + " is missing " + missing + " (" + gap.reason() + ")");
    }

    @Override
    public void onFailure(Event event, Throwable why) {
        boolean isRejected = why instanceof RejectException;
        (isRejected ? rejected : failed).incrementAndGet();
        String reason = why instanceof InterruptedException
                ? "it was ended, because the server has ended its claim"
                : Objects.requireNonNullElse(why.getMessage(), why.toString());
        Output.warn(name(event) + (isRejected ? " was rejected" : " failed") + " in delivery " + event.deliveryCount()
                + ": " + reason + (reason.endsWith(".") ? "" : "."));
    }

    @Override
    public void onCancelled(Event event) {
        cancelled.incrementAndGet();
        System.err.println("The delivery of " + name(event) + " was ended, because its job is cancelled.");
    }

    @Override
    public void onResultNotKept(String why) {
        Output.warn("jobs are done, but their results were not kept. " + why);
    }

    static String name(Event event) {
        return "message " + event.partition() + "/" + event.offset();
    }

    @Override
    public void onUnconfirmed(List<Event> events, KeptlogException why) {
        Output.warn(
                name(events.getFirst()) + " may come again, because its outcome was not stored: " + why.getMessage());
    }

    @Override
    public void onOutage(KeptlogException why) {
        boolean begins = noteOutage(SERVER, Output.reason(why), ServerRefused.isAccessDenied(why.status(), why.code()));
        Output.warn(Output.reason(why) + (begins ? " Retrying." : " Still retrying."));
    }

    @Override
    public void onOutageContinues(KeptlogException why) {
        onOutage(why);
    }

    @Override
    public void onRecovery() {
        back(SERVER);
    }

    @Override
    public void onFatal(KeptlogException why) {
        fail(new Impossible(Output.reason(why)));
    }
}
