// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring.test;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.springframework.core.env.PropertyResolver;
import org.springframework.util.Assert;

/** Finds the server's jar. */
final class ServerJar {
    private ServerJar() {}

    static Path find(PropertyResolver settings) {
        String named = settings.getProperty("keptlog.jar", "").strip();
        if (!named.isEmpty()) {
            Path jar = Path.of(named).toAbsolutePath();
            Assert.state(
                    Files.isRegularFile(jar),
                    "keptlog.jar (KEPTLOG_JAR) must name the server's jar, but there is no file " + jar + ".");
            return jar;
        }
        String version = ServerJar.class.getPackage().getImplementationVersion();
        // Surefire sets localRepository, which also follows Maven's settings.xml.
        List<Path> candidates = Stream.of(
                        settings.getProperty("maven.repo.local"),
                        settings.getProperty("localRepository"),
                        settings.getProperty("user.home") + "/.m2/repository")
                .filter(Objects::nonNull)
                .map(repository -> Path.of(repository, "io/keptlog/keptlog/" + version, "keptlog-" + version + ".jar")
                        .toAbsolutePath())
                .distinct()
                .toList();
        return candidates.stream()
                .filter(Files::isRegularFile)
                .findFirst()
                .orElseThrow(() -> new IllegalStateException(
                        "@EmbeddedKeptlog needs the server's jar. Run 'mvn -DskipTests install' in Keptlog's"
                                + " checkout, or name the jar in the property keptlog.jar or the variable KEPTLOG_JAR. It is not at "
                                + candidates + "."));
    }
}
