// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.Keptlog;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.web.util.UriUtils;

/**
 * No name, number or comparison depends on the locale. db3c11a wrote the directories in {@code src/test/resources/locales}: two messages and an
 * offset in a Persian locale, and for two of them a second start, in which nobody could log in.
 */
@Tag("long")
class LocaleTest {
    private static final String TOPIC = "/streams/orders/topics/events";

    private final Locale before = Locale.getDefault();

    @TempDir
    Path directory;

    @AfterEach
    void restoreLocale() {
        Locale.setDefault(before);
    }

    @Test
    void aDirectoryWithPersianNamesOpensInPersianAndThenInTurkish() throws IOException {
        unpack("persian");
        run("fa-IR", root -> {
            root.offset(TOPIC, 0, "7").expect(200).has("/stored_offset", 1);
            root.get("/actuator/health").expect(200).has("/components/recovery/details/open_reports", 0);
            root.produce(TOPIC, 0, "three");
        });
        try (Stream<Path> files = Files.walk(directory)) {
            assertThat(files.map(directory::relativize).toList().toString()).isASCII();
        }
        run("tr-TR", root -> {
            assertThat(root.readAll(TOPIC, 0)).containsExactly("one", "two", "three");
            root.createTopic("orders", "INVOICES", 1, "persisted", "message_expiry", "5 min");
            root.get("/streams/orders/topics/INVOICES").expect(200).has("/options/durability/value", "persisted");
        });
    }

    /** A second start in Persian has overwritten the offsets, and reported it. */
    @ParameterizedTest
    @CsvSource({"persian-twice, 404", "persian-then-english, 200"})
    void aDirectoryThatHadLockedEverybodyOutOpens(String name, int offsetStatus) throws IOException {
        unpack(name);
        run("en-US", root -> {
            assertThat(root.readAll(TOPIC, 0)).containsExactly("one", "two");
            root.offset(TOPIC, 0, "7").expect(offsetStatus);
            root.createStream("new");
        });
    }

    /** By URI, because a JVM without LANG cannot make these paths from text. */
    private void unpack(String name) throws IOException {
        for (Map.Entry<String, byte[]> entry : Archive.read(Path.of("src/test/resources/locales", name + ".zip"))
                .entrySet()) {
            Path file = Path.of(
                    URI.create(directory.toUri() + UriUtils.encodePath(entry.getKey(), StandardCharsets.UTF_8)));
            Files.createDirectories(file.getParent());
            Files.write(file, entry.getValue());
        }
    }

    private void run(String locale, Consumer<Client> test) {
        Locale.setDefault(Locale.forLanguageTag(locale));
        try (ConfigurableApplicationContext server = Keptlog.application()
                .run("--server.port=0", CompatibilitySetMaker.PATIENT, "--keptlog.data-dir=" + directory)) {
            test.accept(new Client("http://127.0.0.1:" + server.getEnvironment().getProperty("local.server.port"))
                    .as("root", "secret-word"));
        }
    }
}
