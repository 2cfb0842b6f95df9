// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.tasks;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Gatherers;
import java.util.stream.Stream;

/** One side of `bench/tasks.py java`. The argument is "keptlog", "db-scheduler" or "jobrunr". */
final class TaskLoads {
    private static final int CONNECTIONS = 64;
    private static final int JOBS_PER_CALL = 5_000;
    private static final Library.Handler QUICK = number -> Library.TEXT.length();

    private final Library library;
    private final AtomicInteger numbers = new AtomicInteger();
    /** The jobs that the loads "one" and "many" have left for "drain". */
    private int backlog;

    private TaskLoads(Library library) {
        this.library = library;
    }

    public static void main(String[] arguments) {
        Loads.serve(() -> {
            var loads = new TaskLoads(
                    switch (arguments[0]) {
                        case "keptlog" -> new KeptlogLibrary();
                        case "db-scheduler" -> new DbSchedulerLibrary(Database.pool(CONNECTIONS), false);
                        case "jobrunr" -> new JobRunrLibrary(Database.pool(CONNECTIONS));
                        default -> throw new IllegalArgumentException("There is no side " + arguments[0] + ".");
                    });
            return words -> Double.toString(loads.measure(words[0], Double.parseDouble(words[1])));
        });
    }

    private double measure(String load, double amount) throws Exception {
        return switch (load) {
            case "wait" -> fillAndRun((int) amount, 200, waiting(50));
            case "few" -> fillAndRun((int) amount, 10, waiting(20));
            case "fail" ->
                fillAndRun((int) amount, Loads.THREADS, number -> {
                    throw new IllegalStateException("The job has failed.");
                });
            case "quick" -> fillAndRun((int) amount, Loads.THREADS, QUICK);
            case "wide" -> fillAndRun((int) amount, 100, QUICK);
            case "retries", "schedules", "figures" -> library.feature(load, (int) amount);
            case "one" -> sendFor(amount, 1);
            case "many" -> sendFor(amount, Loads.THREADS);
            case "drain" -> drain();
            // JobRunr finds a new job only at its next poll.
            case "latency" -> library instanceof JobRunrLibrary ? Double.NaN : latency(amount);
            default -> throw new IllegalArgumentException("There is no load " + load + ".");
        };
    }

    private static Library.Handler waiting(long millis) {
        return number -> {
            Thread.sleep(millis);
            return Library.TEXT.length();
        };
    }

    private double fillAndRun(int count, int concurrency, Library.Handler handler) throws InterruptedException {
        Stream.generate(numbers::incrementAndGet)
                .limit(count)
                .gather(Gatherers.windowFixed(JOBS_PER_CALL))
                .forEach(library::sendMany);
        return run(count, concurrency, handler);
    }

    /** Returns the milliseconds from the first job's start until the last one's outcome is stored. */
    private double run(int count, int concurrency, Library.Handler handler) throws InterruptedException {
        var began = new AtomicLong();
        var left = new AtomicInteger(count);
        var ended = new Semaphore(0);
        try (Library.Worker worker = library.work(concurrency, number -> {
            if (began.get() == 0) {
                began.compareAndSet(0, System.nanoTime());
            }
            try {
                return handler.handle(number);
            } finally {
                if (left.decrementAndGet() == 0) {
                    ended.release();
                }
            }
        })) {
            Loads.await(ended, 1);
            while (worker.isBusy()) {
                if (Loads.millisSince(began.get()) > 2 * Loads.PATIENCE.toMillis()) {
                    throw new IllegalStateException("The last outcomes have not been stored.");
                }
                Thread.sleep(1);
            }
            return Loads.millisSince(began.get());
        } finally {
            library.newQueue();
        }
    }

    private double sendFor(double seconds, int senders) throws Exception {
        // The first send connects, and creates Keptlog's queue.
        library.send(numbers.incrementAndGet());
        long began = System.nanoTime();
        int sent = Loads.inThreads(senders, () -> {
            int count = 0;
            for (; Loads.millisSince(began) < 1000 * seconds; count++) {
                library.send(numbers.incrementAndGet());
            }
            return count;
        });
        backlog += sent + 1;
        return 1000.0 * sent / Loads.millisSince(began);
    }

    private double drain() throws InterruptedException {
        int count = backlog;
        backlog = 0;
        return 1000.0 * count / run(count, Loads.THREADS, QUICK);
    }

    private double latency(double seconds) throws Exception {
        List<Double> trips = new ArrayList<>();
        try (Library.Worker worker = library.work(Loads.THREADS, QUICK)) {
            worker.sendAndAwait(numbers.incrementAndGet());
            long began = System.nanoTime();
            do {
                long sent = System.nanoTime();
                worker.sendAndAwait(numbers.incrementAndGet());
                trips.add(Loads.millisSince(sent));
            } while (Loads.millisSince(began) < 1000 * seconds);
        }
        library.newQueue();
        trips.sort(null);
        return trips.get(trips.size() / 2);
    }
}
