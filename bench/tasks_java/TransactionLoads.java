// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.tasks;

import io.keptlog.client.tasks.Outbox;
import java.sql.PreparedStatement;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** One side of `bench/transactions.py java`, which describes its lines. */
final class TransactionLoads {
    /** Enough for all senders and handlers at once, and for the relay or the poller. */
    private static final int CONNECTIONS = 36;

    /** When the handler of each job has first started. */
    private record Starts(AtomicLongArray nanoTimes, Semaphore count) {
        Starts(int jobs) {
            this(new AtomicLongArray(jobs), new Semaphore(0));
        }
    }

    private final Library.Transactional library;
    private Library.@Nullable Worker worker;
    private volatile Starts starts = new Starts(0);

    private TransactionLoads(Library.Transactional library) {
        this.library = library;
    }

    public static void main(String[] arguments) {
        Loads.serve(() -> {
            DataSource pool = Database.pool(CONNECTIONS);
            var loads = new TransactionLoads(
                    arguments[0].equals("keptlog")
                            ? new KeptlogLibrary(Outbox.builder(pool).build())
                            : new DbSchedulerLibrary(pool, arguments[0].equals("woken")));
            return loads::answer;
        });
    }

    private String answer(String[] words) throws Exception {
        switch (words[0]) {
            case "work" -> worker = library.work(Loads.THREADS, this::handle);
            case "rest" -> Objects.requireNonNull(worker).close();
            default -> {
                return run(Integer.parseInt(words[1]), Integer.parseInt(words[2]));
            }
        }
        return "0";
    }

    private @Nullable Integer handle(int number) {
        Starts own = starts;
        if (own.nanoTimes().compareAndSet(number, 0, System.nanoTime())) {
            own.count().release();
        }
        return null;
    }

    private String run(int count, int pauseMillis) throws Exception {
        Starts own = new Starts(count);
        starts = own;
        long[] commits = new long[count];
        var numbers = new AtomicInteger();
        long began = System.nanoTime();
        Loads.inThreads(Loads.THREADS, () -> {
            for (int next = numbers.getAndIncrement(); next < count; next = numbers.getAndIncrement()) {
                int number = next;
                Thread.sleep(Duration.ofMillis((long) number * pauseMillis).minusNanos(System.nanoTime() - began));
                library.transaction(connection -> {
                    try (PreparedStatement insert = connection.prepareStatement("INSERT INTO orders VALUES (?, ?)")) {
                        insert.setInt(1, number);
                        insert.setString(2, Library.TEXT);
                        insert.executeUpdate();
                    }
                    library.send(number);
                    commits[number] = System.nanoTime();
                });
            }
            return 0;
        });
        Loads.await(own.count(), count);
        double millis = Loads.millisSince(began);
        double[] delays = IntStream.range(0, count)
                .mapToDouble(number -> (own.nanoTimes().get(number) - commits[number]) / 1e6)
                .sorted()
                .toArray();
        return millis + " " + delays[count / 2] + " " + delays[count * 95 / 100];
    }
}
