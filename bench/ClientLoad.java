// SPDX-License-Identifier: Apache-2.0
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;

/**
 * Sends through the Java client, for run.py. Arguments: URL, stream, topic, bytes of a payload, and "wait" if each thread waits for its receipt.
 * The first line of input is the token. Each further line, "THREADS SECONDS", starts a round, which prints "MESSAGES SECONDS". Only messages with
 * a receipt count, and a failure ends the program.
 */
public final class ClientLoad {
    private ClientLoad() {}

    public static void main(String[] arguments) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        byte[] payload = new byte[Integer.parseInt(arguments[3])];
        new Random(42).nextBytes(payload);
        boolean waits = arguments[4].equals("wait");
        try (var client = KeptlogClient.builder().urls(arguments[0]).token(in.readLine()).build();
                Producer producer = client.newProducer().build();
                var threads = Executors.newCachedThreadPool()) {
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                String[] round = line.split(" ");
                var confirmed = new LongAdder();
                var failure = new AtomicReference<Throwable>();
                long start = System.nanoTime();
                long end = start + TimeUnit.SECONDS.toNanos(Long.parseLong(round[1]));
                Callable<Void> sender = () -> {
                    while (System.nanoTime() - end < 0) {
                        var receipt = producer.send(arguments[1], arguments[2], Message.of(payload));
                        if (waits) {
                            receipt.join();
                            confirmed.increment();
                        } else {
                            receipt.whenComplete((done, error) -> {
                                if (error == null) {
                                    confirmed.increment();
                                } else {
                                    failure.set(error);
                                }
                            });
                        }
                    }
                    return null;
                };
                for (Future<Void> done : threads.invokeAll(Collections.nCopies(Integer.parseInt(round[0]), sender))) {
                    done.get();
                }
                producer.flush();
                if (failure.get() != null) {
                    throw new IllegalStateException(failure.get());
                }
                System.out.println(confirmed.sum() + " " + (System.nanoTime() - start) / 1e9);
            }
        }
    }
}
