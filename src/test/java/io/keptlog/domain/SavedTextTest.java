// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SavedTextTest {
    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE"})
    void aByteOrderMarkNamesTheEncodingAndIsNoPartOfTheText(String charset) {
        assertThat(SavedText.decode("\uFEFFgehäim\r\n".getBytes(Charset.forName(charset))))
                .contains("gehäim\r\n");
    }

    @Test
    void onlyUtf8NeedsNoMark() {
        assertThat(SavedText.decode("gehäim".getBytes(StandardCharsets.UTF_8))).contains("gehäim");
    }

    @ParameterizedTest
    @CsvSource({"ISO-8859-1, gehäim", "UTF-16LE, secret", "UTF-16BE, secret", "UTF-32LE, secret"})
    void anotherEncodingIsNotGuessed(Charset charset, String text) {
        assertThat(SavedText.decode(text.getBytes(charset))).isEmpty();
    }

    @Test
    void aValueLosesItsMarkAndLineEndsButKeepsItsSpaces() {
        assertThat(SavedText.value("\uFEFF a b \r\n\n")).isEqualTo(" a b ");
    }
}
