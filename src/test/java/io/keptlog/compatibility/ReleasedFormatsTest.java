// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.cluster.metadata.CatalogValues;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.core.io.ClassPathResource;
import org.springframework.core.io.support.PropertiesLoaderUtils;
import org.springframework.test.util.ReflectionTestUtils;

/** A release's number stands for its stored formats, so users can tell which builds open their data. */
class ReleasedFormatsTest {
    @Test
    void noFormatIsRaisedUnderAReleasedNumber() throws Exception {
        List<String> present =
                formats(PropertiesLoaderUtils.loadProperties(new ClassPathResource("META-INF/build-info.properties"))
                        .getProperty("build.version"));
        Files.write(Files.createDirectories(Path.of("target/release")).resolve("formats.txt"), present);
        List<String> released = Files.readAllLines(Path.of("src/test/resources/releases/formats.txt"));
        assertThat(present)
                .as("the formats of this build; if they are new, raise the version in the POMs")
                .satisfiesAnyOf(
                        build -> assertThat(build).isEqualTo(released),
                        build -> assertThat(build.getFirst()).isNotEqualTo(released.getFirst()));
    }

    private static List<String> formats(String number) throws ClassNotFoundException {
        return List.of(
                "release " + number,
                "data-directory "
                        + ReflectionTestUtils.getField(Class.forName("io.keptlog.storage.file.FormatFile"), "VERSION"),
                "cluster-catalog " + CatalogValues.FORMAT,
                "archive " + ReflectionTestUtils.getField(ArchiveMarker.class, "VERSION"));
    }
}
