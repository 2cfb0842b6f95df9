// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.loads;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;

/**
 * The loads of bench/kafka.py, kafka_cluster.py and pulsar.py, the same for all systems. Arguments: the system's name, the addresses, and
 * settings as NAME=VALUE, among them those of the {@link Setup}. With several partitions, each message has one of 10,000 keys. The
 * first line of input is the token. Each further line, "LOAD SECONDS", starts a turn, which prints "MESSAGES SECONDS", for {@code latency} also
 * the median and p99 in milliseconds, and for {@code pause} the longest wait. Only messages with a receipt count, and a failure ends the program.
 */
public final class Loads {
    private static final int KEYS = 10_000;
    private static final int SMALL = 256;
    private static final long PACE_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    private final Side side;
    private final AtomicReference<Throwable> failure = new AtomicReference<>();
    private final LongAdder confirmed = new LongAdder();
    private final String topic;
    private final int backlog;
    /** Empty for one partition. */
    private final byte[][] keys;

    private int groups;

    private Loads(Side side, Setup setup) {
        this.side = side;
        this.topic = setup.topic();
        this.backlog = setup.backlog();
        this.keys = new byte[setup.partitions() == 1 ? 0 : KEYS][];
        Arrays.setAll(keys, number -> ("customer-" + number).getBytes(StandardCharsets.UTF_8));
    }

    public static void main(String[] arguments) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        String token = in.readLine();
        var settings = new HashMap<String, String>();
        Arrays.stream(arguments)
                .skip(2)
                .map(each -> each.split("=", 2))
                .forEach(each -> settings.put(each[0], each[1]));
        Setup setup = Setup.takeFrom(settings);
        try (Side side = arguments[0].equals("keptlog")
                ? new KeptlogSide(arguments[1], token, setup, settings)
                : peer(arguments[0], arguments[1], setup, settings)) {
            var loads = new Loads(side, setup);
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                String[] turn = line.split(" ", 2);
                System.out.println(loads.turn(turn[0], TimeUnit.SECONDS.toNanos(Long.parseLong(turn[1]))));
            }
        }
    }

    /** Finds a peer's side by its name, because only one peer's client is on the class path. */
    private static Side peer(String name, String addresses, Setup setup, Map<String, String> settings)
            throws ReflectiveOperationException {
        String type = Character.toUpperCase(name.charAt(0)) + name.substring(1) + "Side";
        return Class.forName(Loads.class.getPackageName() + "." + type)
                .asSubclass(Side.class)
                .getDeclaredConstructor(String.class, Setup.class, Map.class)
                .newInstance(addresses, setup, settings);
    }

    private String turn(String load, long nanos) throws Exception {
        confirmed.reset();
        String result =
                switch (load) {
                    case "fill" -> fill();
                    case "stream" -> send(1, SMALL, nanos, this::stream);
                    case "wait" ->
                        send(1, 1024, nanos, payload -> send(null, payload).get());
                    case "wait64" ->
                        send(64, 1024, nanos, payload -> send(null, payload).get());
                    case "once64" ->
                        send(64, 1024, nanos, payload -> send(newIdempotencyKey(), payload)
                                .get());
                    case "pause" -> pause(nanos);
                    case "read" -> read(nanos);
                    case "work" -> work(nanos);
                    case "latency" -> latency(nanos);
                    default -> throw new IllegalArgumentException(load);
                };
        if (failure.get() != null) {
            throw new IllegalStateException(failure.get());
        }
        return result;
    }

    private String fill() {
        byte[] payload = payload(SMALL);
        long start = System.nanoTime();
        for (int i = 0; i < backlog; i++) {
            stream(payload);
        }
        side.flush();
        return rate(confirmed.sum(), System.nanoTime() - start);
    }

    private Future<?> send(String idempotencyKey, byte[] payload) {
        byte[] key = keys.length == 0 ? null : keys[ThreadLocalRandom.current().nextInt(keys.length)];
        return side.send(key, idempotencyKey, payload, this::done);
    }

    /** Does not wait. */
    private void stream(byte[] payload) {
        var unused = send(null, payload);
    }

    private static String newIdempotencyKey() {
        return Long.toHexString(ThreadLocalRandom.current().nextLong());
    }

    private interface Sender {
        void send(byte[] payload) throws Exception;
    }

    /** A few threads that wait for each message. */
    private String pause(long nanos) throws Exception {
        var longestNanos = new AtomicLong();
        String rate = send(8, SMALL, nanos, payload -> {
            long start = System.nanoTime();
            send(null, payload).get();
            longestNanos.accumulateAndGet(System.nanoTime() - start, Math::max);
        });
        return rate + " " + longestNanos.get() / 1e6;
    }

    private String send(int threads, int size, long nanos, Sender one) throws Exception {
        byte[] payload = payload(size);
        long start = System.nanoTime();
        Callable<Void> sender = () -> {
            while (System.nanoTime() - start < nanos) {
                one.send(payload);
            }
            return null;
        };
        try (var pool = Executors.newCachedThreadPool()) {
            for (Future<Void> each : pool.invokeAll(Collections.nCopies(threads, sender))) {
                each.get();
            }
        }
        side.flush();
        return rate(confirmed.sum(), System.nanoTime() - start);
    }

    /** Reads the backlog again and again. Opening and closing a reader is not timed. */
    private String read(long nanos) {
        long messages = 0;
        long spent = 0;
        while (spent < nanos) {
            long[] bytes = {0};
            try (Side.Pages pages = side.read()) {
                long start = System.nanoTime();
                while (bytes[0] < (long) backlog * SMALL && System.nanoTime() - start < nanos - spent) {
                    pages.next(payload -> bytes[0] += payload.length);
                }
                spent += System.nanoTime() - start;
            }
            messages += bytes[0] / SMALL;
        }
        return rate(messages, spent);
    }

    /** Each group works on the whole backlog. Its time counts from its first job, since joining a share group takes seconds. */
    private String work(long nanos) throws Exception {
        long messages = 0;
        long spent = 0;
        while (spent < nanos) {
            var handled = new AtomicLong();
            var first = new CountDownLatch(1);
            var all = new CountDownLatch(1);
            try (AutoCloseable workers = side.work(topic + groups++, 16, payload -> {
                first.countDown();
                if (handled.incrementAndGet() == backlog) {
                    all.countDown();
                }
            })) {
                require(first.await(1, TimeUnit.MINUTES));
                long start = System.nanoTime();
                long before = handled.get();
                boolean finished = all.await(nanos - spent, TimeUnit.NANOSECONDS);
                messages += (finished ? backlog : handled.get()) - before;
                spent += System.nanoTime() - start;
            }
        }
        return rate(messages, spent);
    }

    /** One message at a time, from the call of send to a waiting worker's handler. A new group first passes the messages of earlier turns. */
    private String latency(long nanos) throws Exception {
        var arrivals = new ArrayBlockingQueue<Long>(1);
        long opened = System.nanoTime();
        try (AutoCloseable worker = side.work(topic + groups++, 1, payload -> {
            long sent = ByteBuffer.wrap(payload).getLong();
            if (sent - opened > 0) {
                arrivals.add(System.nanoTime() - sent);
            }
        })) {
            roundTrip(arrivals);
            long[] times = new long[(int) (nanos / PACE_NANOS) + 1];
            int count = 0;
            long start = System.nanoTime();
            while (count < times.length && System.nanoTime() - start < nanos) {
                LockSupport.parkNanos(PACE_NANOS);
                times[count++] = roundTrip(arrivals);
            }
            Arrays.sort(times, 0, count);
            return rate(count, System.nanoTime() - start) + " " + times[count / 2] / 1e6 + " "
                    + times[count * 99 / 100] / 1e6;
        }
    }

    private long roundTrip(ArrayBlockingQueue<Long> arrivals) throws Exception {
        send(null, ByteBuffer.allocate(SMALL).putLong(System.nanoTime()).array())
                .get();
        Long nanos = arrivals.poll(1, TimeUnit.MINUTES);
        require(nanos != null);
        return nanos;
    }

    private void done(Object receipt, Throwable error) {
        if (error == null) {
            confirmed.increment();
        } else {
            failure.set(error);
        }
    }

    private static void require(boolean arrived) {
        if (!arrived) {
            throw new IllegalStateException("No job arrived in a minute");
        }
    }

    private static byte[] payload(int size) {
        byte[] payload = new byte[size];
        new Random(42).nextBytes(payload);
        return payload;
    }

    private static String rate(long messages, long nanos) {
        return messages + " " + nanos / 1e9;
    }
}
