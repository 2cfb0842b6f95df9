// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.regex.Pattern;
import org.springframework.util.FileSystemUtils;

/**
 * What a user gets by unpacking the tar.gz: its launcher, its Java runtime and its caches. It is assembled once for each jar by the release's own
 * script, with a short training. With {@code -Dtarball=FILE}, that tar.gz is unpacked instead.
 */
public final class Tarball {
    private Tarball() {}

    /** Its {@code bin/keptlog}: the server without a command, and all commands. */
    public static Path launcher() {
        return home().resolve("bin/keptlog");
    }

    public static synchronized Path home() {
        String packed = System.getProperty("tarball");
        Path source = packed == null ? ServerProcess.jar() : Path.of(packed);
        Path home = ServerProcess.jar().resolveSibling("system-tests").resolve(packed == null ? "tarball" : "unpacked");
        Path done = home.resolveSibling(home.getFileName() + ".done");
        // Tests run in several processes.
        try (var file = FileChannel.open(
                        ServerProcess.jar().resolveSibling("tarball.lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE);
                var lock = file.lock()) {
            if (done.toFile().lastModified() <= source.toFile().lastModified()) {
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
        Shell.run(jlink, "-J-XX:TieredStopAtLevel=1", "--output", home + "/runtime", "--add-modules", modules);
        Shell.run("src/packaging/assemble", ServerProcess.jar().toString(), home.toString(), "0", "single");
    }
}
