// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HexFormat;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TextStartTest {
    @ParameterizedTest
    @CsvSource(textBlock = """
            gzip,                          1f8b08,                           true
            zstd,                          28b52ffd0458,                     true
            bzip2,                         425a6839314159265359c1c080e20000, true
            zip,                           504b03040a00,                     true
            Avro,                          4f626a010216c20a,                 true
            PDF,                           255044462d312e340a,               true
            UTF-16 without a mark,         61006200,                         true
            Latin-1 with a tab and Ctrl-Z, 4772fcdf65090d0a1a,               false
            Latin-1 with a colour,         1b5b316dfc0a,                     false
            UTF-8 with separators,         383d46495801c3bc01,               false
            UTF-8 cut inside a character,  383d46495801c3,                   false
            """)
    void theFirstBytesTellTextFromOtherFiles(String what, String hex, boolean isBinary) {
        byte[] head = HexFormat.of().parseHex(hex);
        assertThat(TextStart.isBinary(head, head.length)).as(what).isEqualTo(isBinary);
    }
}
