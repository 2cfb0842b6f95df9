// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import io.keptlog.access.Pbkdf2Passwords;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import tools.jackson.databind.json.JsonMapper;

/**
 * The jar as the container image has it: unpacked, with an ahead-of-time cache. Servers, bookies and commands start from it several times as fast.
 * Made once for each jar, beside it. Measurements train it as long as the image does, with {@code -Dtraining=10}. With {@code -Dtraining=none}
 * there is no cache, which saves time when only a few servers start.
 */
public final class UnpackedJar {
    private static final String CACHE = "keptlog.aot";
    /** Of the packages' options, a cache needs only this one. */
    private static final String HEADERS = "-XX:+UseCompactObjectHeaders";

    private static final String UNTRAINED = "none";
    private static final String QUICK_HASHES = "-D" + Pbkdf2Passwords.ITERATIONS_PROPERTY + "=";

    private static final List<String> INHERITED_OPTIONS =
            List.of("-XX:TieredStopAtLevel=", "-XX:ReservedCodeCacheSize=", "-XX:MetaspaceSize=", QUICK_HASHES);

    private UnpackedJar() {}

    /** The arguments between the JVM's settings and those of the program, for a single node or a command. Their cache is smaller than a cluster's. */
    public static List<String> command() {
        return command(singleDirectory());
    }

    /** As {@link #directory()}, with the cache of a single node. */
    public static Path singleDirectory() {
        return directory(System.getProperty("training", "1").split(" ", -1)[0] + " single");
    }

    /** A shell command that runs the program; its arguments follow. */
    public static String shellCommand() {
        return "'" + ServerProcess.java() + "' '" + String.join("' '", command()) + "'";
    }

    /** Replaces the documents' way to run the program, which takes several times as long to start. */
    public static String inScript(String script) {
        return script.replace("java -jar target/keptlog.jar", shellCommand());
    }

    public static List<String> command(Path directory) {
        Path cache = directory.resolve(CACHE);
        return Stream.concat(
                        quickOptions().stream(),
                        Stream.of(
                                HEADERS,
                                Files.exists(cache) ? "-XX:AOTCache=" + cache : "-Xshare:auto",
                                "-jar",
                                directory.resolve("keptlog.jar").toString()))
                .toList();
    }

    /** Children compile and hash like the test itself: quickly, or fully for measurements. */
    static List<String> quickOptions() {
        return ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
                .filter(option -> INHERITED_OPTIONS.stream().anyMatch(option::startsWith))
                .toList();
    }

    /** A command of {@code Dockerfile}, with this JVM and this jar. The instruction is ENTRYPOINT, or CMD for the health check. */
    public static List<String> imageCommand(Path app, String instruction) throws IOException {
        String list = Pattern.compile("(?m)^ *" + instruction + " (\\[.*])$")
                .matcher(Files.readString(Path.of("Dockerfile")))
                .results()
                .findFirst()
                .orElseThrow()
                .group(1);
        return Stream.of(JsonMapper.shared().readValue(list, String[].class))
                .map(word ->
                        word.replace("@/app", "@" + Path.of("src/packaging").toAbsolutePath()))
                .map(word -> word.startsWith("@")
                        ? word
                        : word.replace("/app/", app + "/").replace("/opt/jre/bin/java", ServerProcess.java()))
                .toList();
    }

    /** Has what the image has in {@code /app}, with the cache of a cluster. */
    public static Path directory() {
        return directory(System.getProperty("training", "1"));
    }

    /** @param training the arguments of TrainingRun */
    public static synchronized Path directory(String training) {
        // Tests run in several processes.
        try (var file = FileChannel.open(
                        ServerProcess.jar().resolveSibling("unpack-" + training.replace(' ', '-') + ".lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE);
                var lock = file.lock()) {
            return unpackOnce(training);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Path unpackOnce(String training) throws IOException {
        Path packed = ServerProcess.jar();

        Path directory = packed.resolveSibling("system-tests").resolve("app-" + training.replace(' ', '-'));
        Path done = directory.resolve("done");
        if (done.toFile().lastModified() > packed.toFile().lastModified()) {
            return directory;
        }
        // Each build writes the jar again, also when nothing has changed.
        String checksum = checksum(packed);
        if (!Files.exists(done) || !Files.readString(done).equals(checksum)) {
            Files.deleteIfExists(done);
            Shell.run(
                    ServerProcess.java(),
                    "-XX:TieredStopAtLevel=1",
                    "-Djarmode=tools",
                    "-jar",
                    packed.toString(),
                    "extract",
                    "--force",
                    "--destination",
                    directory.toString());
            if (!training.startsWith(UNTRAINED)) {
                train(directory, training);
            }
        }
        Files.writeString(done, checksum);
        return directory;
    }

    private static String checksum(Path file) throws IOException {
        try (var in = new CheckedInputStream(Files.newInputStream(file), new CRC32C())) {
            return in.transferTo(OutputStream.nullOutputStream()) + " "
                    + in.getChecksum().getValue();
        }
    }

    private static void train(Path directory, String training) {
        // Without this process's environment, which may have settings for another server.
        var command = new ArrayList<>(
                List.of("env", "-i", ServerProcess.java(), HEADERS, "-XX:AOTCacheOutput=" + directory.resolve(CACHE)));
        command.addAll(List.of("-XX:+UnlockDiagnosticVMOptions", "-XX:-AOTAdapterCaching", "-XX:-AOTStubCaching"));
        command.addAll(quickOptions());
        command.addAll(List.of("-cp", directory.resolve("keptlog.jar").toString(), "io.keptlog.training.TrainingRun"));
        command.addAll(List.of(training.split(" ")));
        Shell.Outcome outcome = Shell.tryRun(new ProcessBuilder(command));
        if (outcome.exitCode() != 0) {
            // Hundreds of ordinary lines would hide the cause.
            throw new AssertionError(
                    "The training has failed: " + outcome.output().replaceAll("(?m)^.*( INFO |\\[aot]).*\\n", ""));
        }
    }
}
