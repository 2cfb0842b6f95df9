// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.client.internal.ReloadedFile;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TokenFileTest {
    @ParameterizedTest
    @CsvSource({"UTF-8,false", "UTF-8,true", "UTF-16LE,true", "UTF-16BE,true"})
    void theWayInWhichItIsSavedDoesNotMatter(Charset charset, boolean marked, @TempDir Path directory)
            throws IOException {
        Path file =
                Files.writeString(directory.resolve("token"), (marked ? "\uFEFF" : "") + "a.token\r\nmore", charset);
        assertThat(ReloadedFile.token(file)).isEqualTo("a.token");
    }

    @ParameterizedTest
    @CsvSource({"UTF-16LE", "UTF-16BE", "X-UTF-32LE-BOM", "X-UTF-32BE-BOM"})
    void anotherEncodingIsRefusedWithTheCause(Charset charset, @TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("token"), "a.token\r\n", charset);
        assertThatThrownBy(() -> ReloadedFile.token(file)).hasMessageContaining("byte order mark");
    }
}
