// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import io.keptlog.access.Pbkdf2Passwords;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.json.JsonMapper;

/**
 * Commands that run the unpacked jar of the {@link Tarball} with its ahead-of-time cache, so that servers, bookies and
 * commands start several times as fast. The cache fits only the package's own runtime, which is {@link #java}.
 *
 * <p>With {@code -Dtraining=none}, the JDK runs the packed jar instead. That saves time when only a few servers start.
 */
public final class UnpackedJar {
    /** Of the packages' options, a cache needs only this one. */
    private static final String HEADERS = "-XX:+UseCompactObjectHeaders";

    /** The package's runtime may lack the second compiler, whose memory the image's server must have room for. */
    private static final String BOTH_COMPILERS = "-XX:TieredStopAtLevel=4";

    static final String FIRST_COMPILER_ONLY = "-XX:TieredStopAtLevel=";
    static final String QUICK_HASHES = "-D" + Pbkdf2Passwords.ITERATIONS_PROPERTY + "=";
    static final String VOLATILE_DISK = "-Dkeptlog.allow-volatile-disk=";

    private static final List<String> INHERITED_OPTIONS = List.of(
            FIRST_COMPILER_ONLY,
            "-XX:ReservedCodeCacheSize=",
            "-XX:MetaspaceSize=",
            "-XX:+UnlockDiagnosticVMOptions",
            "-XX:-AOTReplayTraining",
            QUICK_HASHES,
            VOLATILE_DISK);

    private UnpackedJar() {}

    /** Returns the JVM for {@link #command()}. */
    public static String java() {
        return Tarball.isTrained() ? java(Tarball.home()) : ServerProcess.java();
    }

    public static String java(Path home) {
        return home.resolve("runtime/bin/java").toString();
    }

    public static Path jar() {
        return jar(Tarball.home());
    }

    private static Path jar(Path home) {
        return home.resolve("app/keptlog.jar");
    }

    /** Returns the arguments between the JVM's settings and those of the program. */
    public static List<String> command() {
        return Tarball.isTrained()
                ? command(Tarball.home())
                : withQuickOptions("-jar", ServerProcess.jar().toString());
    }

    public static List<String> command(Path home) {
        return withQuickOptions(
                HEADERS, "-XX:AOTCache=" + cache(home), "-jar", jar(home).toString());
    }

    private static Path cache(Path home) {
        return home.resolve("server.aot");
    }

    /** Returns a shell command that runs the program. Its arguments follow. */
    public static String shellCommand() {
        return "'" + Tarball.launcher() + "'";
    }

    /** Replaces the documents' way to run the program, which takes several times as long to start. */
    public static String inScript(String script) {
        return script.replace("java -jar target/keptlog.jar", shellCommand());
    }

    private static List<String> withQuickOptions(String... arguments) {
        return Stream.concat(quickOptions().stream(), Stream.of(arguments)).toList();
    }

    /** Children compile and hash like the test itself: quickly, or fully for measurements. */
    static List<String> quickOptions() {
        return ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
                .filter(option -> INHERITED_OPTIONS.stream().anyMatch(option::startsWith))
                .toList();
    }

    /**
     * Returns a command of {@code Dockerfile}, with the files of the package.
     *
     * @param instruction ENTRYPOINT, or CMD for the health check
     */
    public static List<String> imageCommand(String instruction) throws IOException {
        return imageCommand(instruction, cache(Tarball.home()));
    }

    /**
     * Trains a cache in the directory as {@code Dockerfile} does for a single server, and returns the entry point that
     * uses it. The package's cache also has the classes of a cluster, which take more memory.
     */
    public static List<String> singleServerOfImage(Path directory) throws IOException {
        Path home = Tarball.home();
        Path cache = directory.resolve("keptlog.aot");
        Shell.run(
                "env",
                "-i",
                "--chdir=" + directory,
                java(home),
                "@" + home.resolve("jvm.options"),
                BOTH_COMPILERS,
                "-XX:-AOTAdapterCaching",
                "-XX:-AOTStubCaching",
                "-XX:AOTCacheOutput=" + cache,
                "-cp",
                jar(home).toString(),
                "io.keptlog.training.TrainingRun",
                "10",
                "single");
        var command = new ArrayList<>(imageCommand("ENTRYPOINT", cache));
        // The JVM then refuses to start without the cache, in which case a test would measure another server.
        command.add(command.indexOf("-jar"), "-XX:AOTMode=on");
        return command;
    }

    private static List<String> imageCommand(String instruction, Path cache) throws IOException {
        Path home = Tarball.home();
        String list = Pattern.compile("(?m)^ *" + instruction + " (\\[.*])$")
                .matcher(Files.readString(Path.of("Dockerfile")))
                .results()
                .findFirst()
                .orElseThrow()
                .group(1);
        return Stream.of(JsonMapper.shared().readValue(list, String[].class))
                .map(word -> word.startsWith("@")
                        ? word.replace("@/app", "@" + home)
                        : word.replace("/app/", home + "/app/")
                                .replaceAll("AOTCache=\\S+", "AOTCache=" + cache)
                                .replace("/opt/jre/bin/java", java(home)))
                .flatMap(word -> word.startsWith("@") ? Stream.of(word, BOTH_COMPILERS) : Stream.of(word))
                .toList();
    }
}
