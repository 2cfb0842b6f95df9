// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.util.FileSystemUtils;

/**
 * What a user gets by unpacking the tar.gz: its launcher, its Java runtime and its caches. The release's own script
 * assembles it once for each jar, and all system tests start their servers from it. {@code -Dtraining} says for how
 * many seconds each load of the training runs. With {@code -Dtarball=FILE}, that tar.gz is unpacked instead.
 */
public final class Tarball {
    private static final String TRAINING = System.getProperty("training", "1");

    /** Options that are built into the runtime also reach the training, and every command that the launcher starts. */
    private static final String RUNTIME_OPTIONS = UnpackedJar.quickOptions().stream()
            .filter(option -> Stream.of(
                            UnpackedJar.FIRST_COMPILER_ONLY, UnpackedJar.QUICK_HASHES, UnpackedJar.VOLATILE_DISK)
                    .anyMatch(option::startsWith))
            .collect(Collectors.joining(" "));

    private Tarball() {}

    /** Its {@code bin/keptlog}: the server without a command, and all commands. */
    public static Path launcher() {
        return home().resolve("bin/keptlog");
    }

    /** Whether the build wants a trained package. If not, only the tests that need the package itself assemble one. */
    static boolean isTrained() {
        return !TRAINING.equals("none");
    }

    public static synchronized Path home() {
        String packed = System.getProperty("tarball");
        Path source = packed == null ? ServerProcess.jar() : Path.of(packed);
        // Measurements have no quick options, so they must not find the package of other tests.
        String name = packed != null ? "unpacked" : (RUNTIME_OPTIONS.isEmpty() ? "measured-" : "package-") + TRAINING;
        Path home = ServerProcess.jar().resolveSibling("system-tests").resolve(name);
        Path done = home.resolveSibling(name + ".done");
        // Tests run in several processes.
        try (var file = FileChannel.open(
                        ServerProcess.jar().resolveSibling(name + ".lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE);
                var lock = file.lock()) {
            if (done.toFile().lastModified() <= source.toFile().lastModified()) {
                Files.deleteIfExists(done);
                FileSystemUtils.deleteRecursively(home);
                Files.createDirectories(home);
                if (packed == null) {
                    assemble(home);
                } else {
                    Shell.run("tar", "-xzf", packed, "-C", home.toString(), "--strip-components=1");
                }
                Files.writeString(done, source.toString());
            }
            return home;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void assemble(Path home) throws IOException {
        String modules = Pattern.compile("<keptlog.modules>(.*)</keptlog.modules>")
                .matcher(Files.readString(Path.of("pom.xml")))
                .results()
                .findFirst()
                .orElseThrow()
                .group(1);
        String jlink = Path.of(ServerProcess.java()).resolveSibling("jlink").toString();
        var link = new ArrayList<>(
                List.of(jlink, "-J-XX:TieredStopAtLevel=1", "--output", home + "/runtime", "--add-modules", modules));
        if (!RUNTIME_OPTIONS.isEmpty()) {
            link.add("--add-options=" + RUNTIME_OPTIONS);
        }
        Shell.run(link.toArray(String[]::new));

        var assemble = new ArrayList<>(
                List.of("src/packaging/assemble", ServerProcess.jar().toString(), home.toString()));
        assemble.addAll(isTrained() ? List.of(TRAINING) : List.of("0", "single"));
        Shell.Outcome outcome = Shell.tryRun(new ProcessBuilder(assemble));
        if (outcome.exitCode() != 0) {
            // Hundreds of ordinary lines would hide the cause.
            throw new AssertionError("The package could not be assembled: "
                    + outcome.output().replaceAll("(?m)^.*( INFO |\\[aot]).*\\n", ""));
        }
    }
}
