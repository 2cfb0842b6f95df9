// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.consume;

import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.internal.Outage;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** Keeps a command reading through restarts, failovers and short refusals. Each partition has a thread, so none waits for another. Thread-safe. */
final class Follower {
    /** Each long poll takes a connection. */
    static final int CONNECTIONS_MAX = 64;

    static final long WAIT_MILLIS = 20_000;

    private final Outage outage = new Outage(System::nanoTime);
    private volatile boolean hasAnswered;
    /** The requests that are being retried. An outage lasts while there are any. */
    private int failing;

    /**
     * Retries for as long as the server is busy or not reachable, unless it has never answered: then its address is probably wrong. A retry
     * should not wait for messages, so that the end of the outage is reported at once.
     */
    <T> T retried(Retry.Attempt<T> request) throws IOException, InterruptedException {
        return Retry.runWhile(this::again, isRetry -> {
            T reply = request.run(isRetry);
            hasAnswered = true;
            if (isRetry) {
                recovered();
            }
            return reply;
        });
    }

    /** Call it after each read. Before the first, a refusal ends the command at once. */
    void hasRead() {
        outage.succeeded();
    }

    private boolean again(IOException failure, boolean isFirstFailure) {
        if (Retry.isRefusal(failure) && !outage.toleratesDenial(failure)) {
            return false;
        }
        if (failure instanceof Impossible || !(failure instanceof ServerRefused || hasAnswered)) {
            return false;
        }
        hasAnswered = true;
        failed(failure, isFirstFailure);
        return true;
    }

    private synchronized void failed(IOException why, boolean isFirstFailure) {
        boolean begins = isFirstFailure && failing++ == 0;
        if (outage.shouldReport(why, begins)) {
            Output.notice(Output.reason(why).replaceFirst("\\.?$", ".")
                    + (!begins
                            ? " Still retrying."
                            : Retry.isRefusal(why) ? " Retrying for a minute." : " Retrying until it works."));
        }
    }

    private synchronized void recovered() {
        if (--failing == 0) {
            System.err.println("Reading again.");
        }
    }

    /**
     * Runs the tasks until one returns true or fails, or until all have returned false.
     *
     * @param damageWaits whether a damaged partition fails the command only after the others have ended
     */
    static void runAll(List<Callable<Boolean>> partitions, boolean damageWaits)
            throws IOException, InterruptedException {
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            CompletionService<Boolean> ended = new ExecutorCompletionService<>(threads);
            partitions.forEach(ended::submit);
            try {
                awaitAll(ended, partitions.size(), damageWaits);
            } finally {
                threads.shutdownNow();
            }
        }
    }

    private static void awaitAll(CompletionService<Boolean> ended, int partitions, boolean damageWaits)
            throws IOException, InterruptedException {
        ServerRefused damage = null;
        boolean enough = false;
        for (int i = 0; i < partitions && !enough; i++) {
            try {
                enough = ended.take().get();
            } catch (ExecutionException e) {
                if (damageWaits && e.getCause() instanceof ServerRefused refused && refused.isDamage()) {
                    damage = refused;
                } else if (e.getCause() instanceof IOException failure) {
                    throw failure;
                } else {
                    throw e.getCause() instanceof RuntimeException failure ? failure : new IllegalStateException(e);
                }
            }
        }
        if (damage != null) {
            throw damage;
        }
    }
}
