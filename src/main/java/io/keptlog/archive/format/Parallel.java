// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import com.google.common.base.Throwables;
import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Runs calls that wait for a disk or a store on several threads. */
public final class Parallel {
    private Parallel() {}

    /** One call. */
    public interface Call<T, R> {
        R apply(T input) throws IOException;
    }

    /** One call without a result. */
    public interface Task<T> {
        void run(T input) throws IOException;
    }

    public static <T, R> List<R> map(List<T> inputs, int threads, Call<T, R> call) throws IOException {
        Map<Integer, R> results = new ConcurrentHashMap<>();
        forEach(
                IntStream.range(0, inputs.size()).boxed().toList(),
                threads,
                i -> results.put(i, call.apply(inputs.get(i))));
        return List.copyOf(new TreeMap<>(results).values());
    }

    /** Starts the calls in order. After a failure no more are started, and it is thrown when the running ones have ended. */
    public static <T> void forEach(List<T> inputs, int threads, Task<T> task) throws IOException {
        var next = new AtomicInteger();
        var failure = new AtomicReference<@Nullable Throwable>();
        Runnable work = () -> {
            for (int i = next.getAndIncrement();
                    i < inputs.size() && failure.get() == null;
                    i = next.getAndIncrement()) {
                try {
                    task.run(inputs.get(i));
                } catch (IOException | RuntimeException | Error e) {
                    failure.compareAndSet(null, e);
                }
            }
        };
        List<Thread> helpers = IntStream.range(1, Math.min(threads, inputs.size()))
                .mapToObj(i ->
                        Thread.ofPlatform().daemon().name("archive-io-" + i).start(work))
                .toList();
        work.run();
        helpers.forEach(Uninterruptibles::joinUninterruptibly);
        Throwable thrown = failure.get();
        if (thrown != null) {
            Throwables.throwIfUnchecked(thrown);
            throw (IOException) thrown;
        }
    }
}
