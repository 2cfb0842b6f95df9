// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring.test;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.core.env.PropertyResolver;
import org.springframework.util.Assert;

/** Finds the home of a Java that can run the server. The test itself may run on an older one. */
final class ServerJava {
    private static final int NEEDED = 25;
    private static final Pattern VERSION = Pattern.compile("(?m)^JAVA_VERSION=\"(\\d{1,4})");
    /** Directories in which systems and tools keep their JDKs. */
    private static final List<String> PLACES = List.of(
            "/usr/lib/jvm",
            "/usr/java",
            "/opt/java",
            "/Library/Java/JavaVirtualMachines",
            "~/Library/Java/JavaVirtualMachines",
            "~/.jdks",
            "~/.sdkman/candidates/java",
            "~/.gradle/jdks",
            "~/.asdf/installs/java",
            "~/.local/share/mise/installs/java",
            "C:/Program Files/Java",
            "C:/Program Files/Eclipse Adoptium");

    private ServerJava() {}

    static Path find(PropertyResolver settings) {
        String named = settings.getProperty("keptlog.java-home", "").strip();
        if (!named.isEmpty()) {
            Assert.state(
                    isNewEnough(new File(named)),
                    "keptlog.java-home (KEPTLOG_JAVA_HOME) must be the home of a Java " + NEEDED + " or later, but "
                            + named + " is not.");
            return Path.of(named).toAbsolutePath();
        }
        // GitHub's runners set the last two.
        Stream<File> configured = Stream.of(
                        "java.home", "JAVA_HOME", "JAVA_HOME_" + NEEDED + "_X64", "JAVA_HOME_" + NEEDED + "_ARM64")
                .map(settings::getProperty)
                .filter(Objects::nonNull)
                .map(File::new);
        Stream<File> onPath = Pattern.compile(File.pathSeparator)
                .splitAsStream(settings.getProperty("PATH", ""))
                .flatMap(directory -> Stream.of(new File(directory, "java"), new File(directory, "java.exe")))
                .filter(File::isFile)
                .map(ServerJava::homeOf);
        Stream<File> installed = PLACES.stream()
                .map(place -> new File(place.replace("~", settings.getProperty("user.home", ""))).listFiles())
                .filter(Objects::nonNull)
                .flatMap(homes -> Stream.of(homes).sorted())
                .flatMap(home -> Stream.of(home, new File(home, "Contents/Home")));
        return Stream.concat(Stream.concat(configured, onPath), installed)
                .filter(ServerJava::isNewEnough)
                .findFirst()
                .map(home -> home.toPath().toAbsolutePath())
                .orElseThrow(
                        () -> new IllegalStateException(
                                "@EmbeddedKeptlog needs Java " + NEEDED
                                        + " or later for the server, and found none. Install"
                                        + " one, or name its home in the property keptlog.java-home or the variable KEPTLOG_JAVA_HOME."));
    }

    private static File homeOf(File java) {
        try {
            return java.toPath().toRealPath().resolve("../..").normalize().toFile();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static boolean isNewEnough(File home) {
        var release = new File(home, "release");
        if (!release.isFile() || !release.canRead() || !new File(home, "bin").isDirectory()) {
            return false;
        }
        try {
            Matcher version = VERSION.matcher(Files.readString(release.toPath(), ISO_8859_1));
            return version.find() && Integer.parseInt(version.group(1)) >= NEEDED;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
