// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** strace attached to a running server: what it calls, in order, or calls that fail. {@link #close} detaches it. */
public final class Strace implements AutoCloseable {
    private final Process process;
    private final Path trace;

    private Strace(Process process, Path trace) {
        this.process = process;
        this.trace = trace;
    }

    /** Skips the test with a reason where strace cannot be attached. */
    public static void assume() {
        assumeTrue(Shell.has("strace"), "needs strace (package strace)");
        assumeTrue(Shell.isRoot(), "needs root to attach strace (kernel.yama.ptrace_scope)");
    }

    /**
     * @param options for example {@code -e trace=fdatasync}
     */
    public static Strace attach(ServerProcess server, Path directory, String... options) {
        return attach(server.pid(), directory, options);
    }

    public static Strace attach(long pid, Path directory, String... options) {
        assume();
        try {
            Path trace = Files.createTempFile(directory, "strace", ".txt");
            Path messages = Files.createTempFile(directory, "strace", ".err");
            List<String> command = new ArrayList<>(List.of("strace", "-f", "-o", trace.toString()));
            command.addAll(List.of(options));
            command.addAll(List.of("-p", Long.toString(pid)));
            Process process = new ProcessBuilder(command)
                    .redirectErrorStream(true)
                    .redirectOutput(messages.toFile())
                    .start();
            Strace strace = new Strace(process, trace);
            Await.until("strace is attached: " + Files.readString(messages), Duration.ofSeconds(20), () -> {
                if (!process.isAlive()) {
                    throw new AssertionError("strace ended: " + Files.readString(messages));
                }
                return Files.readString(messages).contains("attached");
            });
            return strace;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** What was traced so far, one call a line. */
    public List<String> lines() {
        try {
            return List.of(Files.readString(trace, StandardCharsets.ISO_8859_1).split("\n"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        process.destroy();
        try {
            if (!process.waitFor(20, TimeUnit.SECONDS)) {
                throw new AssertionError("strace does not detach");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted", e);
        }
    }

    /** Reads strace's lines: calls that were interrupted by other threads' lines are put together again. */
    public static final class SystemCalls {
        private static final Pattern BEGUN = Pattern.compile("^(\\d+) +(\\w+)\\((.*)$");
        private static final Pattern RESUMED = Pattern.compile("^(\\d+) +<\\.\\.\\. (\\w+) resumed>(.*)$");

        private SystemCalls() {}

        /**
         * One call.
         *
         * @param begin line on which it began
         * @param end line on which it returned; the largest int while it has not
         */
        public record Call(String thread, String name, String text, int begin, int end) {
            public boolean isSync() {
                return name.equals("fdatasync") || name.equals("fsync") || name.equals("msync");
            }

            /** Whether the file's path, as strace's -y shows it, ends so. */
            public boolean isOn(String pathEnd) {
                return text.contains(pathEnd + ">");
            }
        }

        /** Calls in the order in which they began. */
        public static List<Call> of(List<String> lines) {
            List<Call> calls = new ArrayList<>();
            Map<String, Integer> open = new HashMap<>();
            for (int i = 0; i < lines.size(); i++) {
                Matcher resumed = RESUMED.matcher(lines.get(i));
                if (resumed.matches()) {
                    Integer index = open.remove(resumed.group(1));
                    if (index != null) {
                        Call call = calls.get(index);
                        calls.set(
                                index,
                                new Call(call.thread(), call.name(), call.text() + resumed.group(3), call.begin(), i));
                    }
                    continue;
                }
                Matcher begun = BEGUN.matcher(lines.get(i));
                if (begun.matches()) {
                    boolean unfinished = lines.get(i).endsWith("<unfinished ...>");
                    if (unfinished) {
                        open.put(begun.group(1), calls.size());
                    }
                    calls.add(new Call(
                            begun.group(1), begun.group(2), begun.group(3), i, unfinished ? Integer.MAX_VALUE : i));
                }
            }
            return calls;
        }
    }
}
