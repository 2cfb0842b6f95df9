// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.launch;

import io.keptlog.domain.Shutdown;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.lang.management.ManagementFactory;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Another JVM that runs this program. Its output is appended to a log file, from which the caller can read when it is ready. */
final class ChildProcess implements AutoCloseable {
    private static final Duration START_MAX = Duration.ofMinutes(5);
    private static final Duration STOP_MAX = Duration.ofSeconds(20);
    private static final long CHECK_EVERY_MILLIS = 100;
    private static final int REPLY_MAX_MILLIS = 2_000;
    private static final int LOG_SHOWN_CHARS = 2_000;
    /** The exit code of a JVM that SIGTERM has stopped. */
    private static final int TERMINATED = 143;

    private final String name;
    private final Path log;
    /** Where the output of this process begins in the log. */
    private final long logStart;

    private final Process process;

    /**
     * @param arguments of the jar
     * @param environment changes the variables that the process gets from this one
     */
    ChildProcess(
            String name,
            Path log,
            List<String> jvmOptions,
            List<String> arguments,
            Consumer<Map<String, String>> environment)
            throws IOException {
        this.name = name;
        this.log = log;
        Files.createDirectories(log.toAbsolutePath().getParent());
        this.logStart = Files.exists(log) ? Files.size(log) : 0;
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
                .filter(option -> option.startsWith("-XX:AOTCache=")
                        || option.endsWith("UseCompactObjectHeaders")
                        || option.startsWith("-XX:TieredStopAtLevel=")
                        || option.startsWith("-Dio.keptlog.test."))
                .forEach(command::add);
        // The files of settings in the working directory and beside the jar are those of the real server.
        command.add("-Dspring.config.location=classpath:/application.yaml");
        command.addAll(jvmOptions);
        String classPath = System.getProperty("java.class.path", "");
        boolean isJar = classPath.endsWith(".jar") && !classPath.contains(File.pathSeparator);
        command.addAll(
                isJar
                        ? List.of("-jar", classPath)
                        : List.of(
                                "--enable-native-access=ALL-UNNAMED",
                                "--add-opens=java.base/java.util.zip=ALL-UNNAMED",
                                "-cp",
                                classPath,
                                "io.keptlog.Keptlog"));
        command.addAll(arguments);
        var builder = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()));
        environment.accept(builder.environment());
        this.process = builder.start();
    }

    long pid() {
        return process.pid();
    }

    /** Prints a line on standard error when the process ends while this JVM is not shutting down. */
    void reportExit() {
        var _ = process.onExit().thenRun(() -> {
            if (!Shutdown.hasBegun()) {
                System.err.println(name + " (pid " + pid() + ") exited with code " + process.exitValue()
                        + " and is not restarted. See " + log);
            }
        });
    }

    /** Waits for a line of the output and returns the first group of the pattern. */
    String awaitOutput(Pattern pattern) throws IOException, InterruptedException {
        return await(() -> {
            Matcher found = pattern.matcher(output());
            return found.find() ? found.group(1) : null;
        });
    }

    /** Waits until the server in this process replies to a GET with status 200. */
    void awaitOk(String url) throws IOException, InterruptedException {
        URL target = URI.create(url).toURL();
        String _ = await(() -> {
            try {
                HttpURLConnection connection = (HttpURLConnection) target.openConnection();
                connection.setConnectTimeout(REPLY_MAX_MILLIS);
                connection.setReadTimeout(REPLY_MAX_MILLIS);
                return connection.getResponseCode() == HttpURLConnection.HTTP_OK ? url : null;
            } catch (IOException e) {
                // Not listening yet.
                return null;
            }
        });
    }

    private interface Check {
        @Nullable
        String run() throws IOException;
    }

    private String await(Check check) throws IOException, InterruptedException {
        long start = System.nanoTime();
        while (System.nanoTime() - start < START_MAX.toNanos()) {
            String result = check.run();
            if (result != null) {
                return result;
            }
            if (process.waitFor(CHECK_EVERY_MILLIS, TimeUnit.MILLISECONDS)) {
                throw new IOException(name + " exited with code " + process.exitValue() + ":\n" + logEnd());
            }
        }
        throw new IOException(name + " was not ready after " + START_MAX.toSeconds() + " s:\n" + logEnd());
    }

    private String output() throws IOException {
        try (InputStream in = Files.newInputStream(log)) {
            in.skipNBytes(logStart);
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private String logEnd() throws IOException {
        String text = output();
        return text.substring(Math.max(0, text.length() - LOG_SHOWN_CHARS));
    }

    /** Sends SIGTERM, and SIGKILL when that takes too long. Returns whether the process stopped cleanly. */
    boolean stop() throws InterruptedException {
        process.destroy();
        if (!process.waitFor(STOP_MAX.toMillis(), TimeUnit.MILLISECONDS)) {
            process.destroyForcibly();
            return false;
        }
        return process.exitValue() == 0 || process.exitValue() == TERMINATED;
    }

    /** Sends SIGKILL and waits for the end. */
    void kill() throws IOException, InterruptedException {
        process.destroyForcibly();
        if (!process.waitFor(STOP_MAX.toMillis(), TimeUnit.MILLISECONDS)) {
            throw new IOException(name + " still runs after SIGKILL");
        }
    }

    @Override
    public void close() {
        // Waits, because the caller may delete the files of the process next.
        process.destroyForcibly()
                .onExit()
                .completeOnTimeout(process, STOP_MAX.toMillis(), TimeUnit.MILLISECONDS)
                .join();
    }
}
