// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.Event;
import io.keptlog.client.EventHandler;
import io.keptlog.client.RejectException;
import io.keptlog.client.ReturnException;
import io.keptlog.client.internal.Detailed;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** Runs a command for each event, and turns its exit code into the event's outcome. Thread-safe. */
final class CommandHandler implements EventHandler, AutoCloseable {
    /** EX_DATAERR of sysexits.h. */
    private static final int REJECT = 65;
    /** What a shell or {@code env} reports for a program that is not executable, or not found. */
    private static final Set<Integer> NOT_STARTED = Set.of(126, 127);
    /** 128 + SIGHUP, SIGINT, SIGPIPE and SIGTERM. A terminal or a service manager signals the worker and its commands together. */
    private static final Set<Integer> SIGNALLED = Set.of(129, 130, 141, 143);

    private static final Duration SIGNAL_SPREAD = Duration.ofSeconds(1);
    /** Long enough for a restarted worker to get to other messages first. */
    private static final Duration NOT_STARTED_DELAY = Duration.ofSeconds(10);

    private static final int NOT_STARTED_IN_A_ROW_MAX = 100;
    /** For the rest of the standard error. After a success, a program that the command has left running may keep it open. */
    private static final Duration OUTPUT_WAIT = Duration.ofMillis(200);

    private static final Duration OUTPUT_WAIT_AFTER_FAILURE = Duration.ofSeconds(1);

    private final List<String> command;
    private final EventEnvironment environment;
    private final Duration timeout;
    private final boolean sendsDetail;
    private final boolean storesResult;
    private final WorkState state;
    private final Processes processes;
    private final Suspects suspects = new Suspects();
    private final AtomicInteger running = new AtomicInteger();
    /** The last message whose command could not run, unless another one has run since. */
    private volatile @Nullable NotStarted notStarted;

    private record NotStarted(String why, long emptyClaims) {}

    /** @param detail the end of the standard error, after a failure */
    private record Exit(int code, String detail) {}

    private static final class Rejected extends RejectException implements Detailed {
        private static final long serialVersionUID = 1;

        private final String detail;

        Rejected(Exit exit) {
            super("exit code " + exit.code());
            detail = exit.detail();
        }

        @Override
        public String detail() {
            return detail;
        }
    }

    /** @throws Misuse there is no such program */
    CommandHandler(
            List<String> command,
            EventEnvironment environment,
            Duration timeout,
            boolean sendsDetail,
            boolean storesResult,
            WorkState state)
            throws Misuse {
        Programs.require(command.getFirst());
        this.command = command;
        this.environment = environment;
        this.timeout = timeout;
        this.sendsDetail = sendsDetail;
        this.storesResult = storesResult;
        this.state = state;
        this.processes = new Processes();
    }

    @Override
    public void handle(Event event) throws InterruptedException, DeliveryFailed {
        running.incrementAndGet();
        try {
            ResultOutput output = storesResult ? new ResultOutput() : null;
            decide(event, run(event, output));
            if (output != null) {
                output.storeIn(event.job());
            }
        } finally {
            running.decrementAndGet();
        }
    }

    /** @param output gets the command's standard output; null passes that on to the worker's own */
    private Exit run(Event event, @Nullable ResultOutput output) throws InterruptedException, DeliveryFailed {
        ProcessBuilder builder = processes.builder(command).inheritIO();
        if (output != null) {
            builder.redirectOutput(ProcessBuilder.Redirect.PIPE);
        }
        environment.describe(event, builder.environment());
        StandardError errors = sendsDetail ? StandardError.redirect(builder) : null;
        Process process;
        try {
            process = start(event, builder);
        } finally {
            if (errors != null) {
                errors.started();
            }
        }
        boolean isInTime = await(process, output);
        String detail = "";
        if (errors != null) {
            errors.awaitEnd(isInTime && process.exitValue() == 0 ? OUTPUT_WAIT : OUTPUT_WAIT_AFTER_FAILURE);
            detail = errors.tail();
        }
        if (!isInTime) {
            throw new DeliveryFailed("the command took longer than " + Output.duration(timeout.toMillis()), detail);
        }
        return new Exit(process.exitValue(), detail);
    }

    /** Returns false if the command had to be ended. */
    private boolean await(Process process, @Nullable ResultOutput output) throws InterruptedException, DeliveryFailed {
        long endNanos = System.nanoTime() + timeout.toNanos();
        boolean succeeded = false;
        try {
            boolean isInTime = output == null ? process.waitFor(timeout) : output.readUntilExit(process, endNanos);
            succeeded = isInTime && process.exitValue() == 0;
            return isInTime;
        } finally {
            if (succeeded) {
                processes.endLater(process, endNanos);
            } else {
                processes.end(process);
            }
        }
    }

    private void decide(Event event, Exit exit) throws InterruptedException, DeliveryFailed {
        int code = exit.code();
        if (NOT_STARTED.contains(code)) {
            blame(event, "exit code " + code + ", which means that a program could not be run", exit.detail());
        }
        suspects.gotThrough(event);
        notStarted = null;
        if (code == 0) {
            return;
        }
        if (code == REJECT) {
            throw new Rejected(exit);
        }
        if (SIGNALLED.contains(code) && state.awaitStop(SIGNAL_SPREAD)) {
            // The worker must know of its stop first, or it would take the interrupt for a failure.
            state.stop();
            throw new InterruptedException("The signal that stops the worker has ended the command.");
        }
        throw new DeliveryFailed("exit code " + code, exit.detail());
    }

    /** Always throws. The deployment may be broken, or only this message needs the missing program. */
    private void blame(Event event, String reason, String detail) throws DeliveryFailed {
        if (suspects.failed(event)) {
            throw new DeliveryFailed(reason, detail);
        }
        String why = "The command for " + WorkState.name(event) + " ended with " + reason + ".";
        notStarted = new NotStarted(why, state.emptyClaims());
        Output.warn(WorkState.name(event) + " was given back without counting: " + reason + ".");
        if (suspects.inARow() >= NOT_STARTED_IN_A_ROW_MAX) {
            var _ = state.giveUp(why + " So did the " + (NOT_STARTED_IN_A_ROW_MAX - 1) + " before it.");
        }
        throw new ReturnException(reason, NOT_STARTED_DELAY);
    }

    /**
     * Stops the worker if the last command could not run, and there is no other message to try.
     *
     * @param evenIfOthersRan otherwise a worker that has seen its command run keeps waiting for more messages
     */
    void giveUpIfNothingRuns(boolean evenIfOthersRan) {
        boolean idle = running.get() == 0;
        NotStarted last = notStarted;
        if (idle
                && last != null
                && state.emptyClaims() > last.emptyClaims()
                && (evenIfOthersRan || !suspects.hasAnyGotThrough())) {
            var _ = state.giveUp(last.why());
        }
    }

    /** The input is a private file without a name. Through a pipe, a command would take half a payload for the whole if this process died. */
    private Process start(Event event, ProcessBuilder builder) {
        File input = null;
        try {
            input = Files.createTempFile("keptlog-work-", null).toFile();
            Files.write(input.toPath(), event.payload());
            return processes.start(builder.redirectInput(input));
        } catch (IOException e) {
            throw state.giveUp("Can't start the command for " + WorkState.name(event) + ": "
                    + Output.reason(e).strip() + ".");
        } finally {
            if (input != null && !input.delete()) {
                input.deleteOnExit();
            }
        }
    }

    @Override
    public void close() {
        processes.close();
    }
}
