// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring.test;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.mock.env.MockEnvironment;

class FindingTheServerTest {
    @TempDir
    Path directory;

    @Test
    void aMissingOrWrongJarIsExplained() throws IOException {
        MockEnvironment settings = new MockEnvironment().withProperty("user.home", directory.toString());
        assertThatThrownBy(() -> ServerJar.find(settings))
                .hasMessageContainingAll("mvn -DskipTests install", "KEPTLOG_JAR", directory + "/.m2");
        assertThatThrownBy(() -> ServerJar.find(settings.withProperty("keptlog.jar", "gone.jar")))
                .hasMessageContainingAll("no file", "gone.jar");

        Path other = Files.writeString(directory.resolve("other.jar"), "text");
        assertThatThrownBy(() -> ServerProcess.start(directory, other, List.of()))
                .hasMessageContaining("could not be started from " + other);
    }
}
