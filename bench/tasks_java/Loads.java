// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.tasks;

import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.Logger;

/** What the loads of both benchmarks share. */
final class Loads {
    static final Duration PATIENCE = Duration.ofMinutes(5);
    /** The senders, and the handlers unless a load says otherwise. */
    static final int THREADS = 16;

    interface Answers {
        String to(String[] words) throws Exception;
    }

    private Loads() {}

    /** Answers each line of the input, and then ends the JVM with the libraries' threads. */
    static void serve(Callable<Answers> setUp) {
        // No side pays for logging the jobs that fail.
        Logger.getLogger("").setLevel(Level.SEVERE);
        try {
            Answers answers = setUp.call();
            for (String line = IO.readln(); line != null; line = IO.readln()) {
                IO.println(answers.to(line.split(" ")));
            }
        } catch (Throwable failure) {
            failure.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
        System.exit(0);
    }

    /** Runs the sender in so many threads, and returns the sum of their counts. */
    static int inThreads(int count, Callable<Integer> sender) throws Exception {
        int sum = 0;
        try (ExecutorService threads = Executors.newFixedThreadPool(count)) {
            for (Future<Integer> sent : threads.invokeAll(Collections.nCopies(count, sender))) {
                sum += sent.get();
            }
        }
        return sum;
    }

    static void await(Semaphore jobs, int count) throws InterruptedException {
        if (!jobs.tryAcquire(count, PATIENCE.toSeconds(), TimeUnit.SECONDS)) {
            throw new IllegalStateException("The jobs have not run within " + PATIENCE.toSeconds() + " s.");
        }
    }

    static double millisSince(long nanoTime) {
        return (System.nanoTime() - nanoTime) / 1e6;
    }
}
