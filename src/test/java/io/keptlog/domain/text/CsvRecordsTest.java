// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.text;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.message.BufferPool;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.StringJoiner;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CsvRecordsTest {
    private static CsvRecords open(InputStream in, String type) {
        return new CsvRecords(in, type, 1 << 20, BufferPool.UNPOOLED, bytes -> {});
    }

    private static List<String> split(String text, String type, int readBytes) throws IOException {
        var in = new ByteArrayInputStream(text.getBytes(UTF_8)) {
            @Override
            public synchronized int read(byte[] into, int offset, int length) {
                return super.read(into, offset, Math.min(length, readBytes));
            }
        };
        List<String> found = new ArrayList<>();
        try (CsvRecords records = open(in, type)) {
            while (records.next()) {
                found.add(new String(records.bytes(), 0, records.length(), UTF_8));
            }
        }
        return found;
    }

    private static void assertSplit(List<String> records, String type) throws IOException {
        for (String end : List.of("\n", "\r\n", "\r")) {
            assertThat(split(String.join(end, records), type, 1)).isEqualTo(records);
            assertThat(split(String.join(end, records) + end, type, 50_000)).isEqualTo(records);
        }
    }

    /** A pilcrow stands between two records. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "1\ta,\"b¶2\t5\"",
                "id\tnote¶1\ta,\"b¶2¶3\t5\"",
                "1;a,\"b¶2;5\"",
                "1,a|\"b¶2,5\"",
                "id,note¶1,a\t\"b¶2,5\"",
                "1\t{\"a\":1,\"b\":[\"x\",\"y\"]}¶2\t{}",
                "{\"a\":1,\"b\":2}\t1¶{}\t2",
                "a,b,c\t{\"a\":1,\"b\":2}¶d,e\t{\"a\":1,\"b\":2}",
                "1,\"a\tb\nc\td\"",
                "1,5;\"x\ny\"¶2,5;z",
                "1,50;\"Main St 1\nTown, Land\"",
                "Smith, John;\"Main St 1\nTown, Land\"",
                "1, \"a;b\nc;d\"",
                "Sales, 2026¶By month, net¶sum;note¶1,5;\"x\ny,z\"¶2,5;z¶Total",
                "Sales¶\"a\"|\"b\"¶\"1\"|\"x\ny\"",
                "id, note¶1, \"x\ny\" ¶2, z",
                "id,\tnote¶1,\t\"x\ny\"¶2,\tz",
                "note¶\"a,b\nc\"¶d;e",
                "id,note¶1,a¶id;note¶1;\"x\ny\"",
                "Export | 2026¶id,note¶1,\"a|b\nc\"¶2,d",
                "Report;2026¶id|note¶1|\"a;b\nc;d\"",
                "sep=;¶1,5;\"x\ny,z\"",
                "sep=^¶1^\"x\ny\""
            })
    void anInputHasOneDelimiter(String records) throws IOException {
        assertSplit(List.of(records.split("¶")), null);
    }

    @ParameterizedTest
    @ValueSource(strings = {"1,50;\"Main St 1\nTown, Land\"", "a,b\t\"c\nd,e\"", "a;b|\"c\nd;e\"", "a|b,\"c\nd|e\""})
    void rowsWithoutAHeaderKeepTheirQuotedCells(String row) throws IOException {
        assertSplit(Collections.nCopies(100, row), null);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "# export¶# of today",
                "# export, all shops¶# of today, net",
                "\uFEFF# export¶# shop|day, net",
                "Sales¶By month",
                "Sales, 2026¶By month, net"
            })
    void linesAboveRowsWithoutAHeaderDoNotCutAQuotedCell(String above) throws IOException {
        var cut = new ArrayList<List<String>>();
        for (String row : List.of("1;%s", "1,50;%s", "%s;1,50", "Smith, John;%s;1,50", "1,5\t%s", "1,%s")) {
            for (String cell : List.of("\"a\nb\"", "\"Main St 1\nTown, Land\"", "\"a, b\nc, d\ne, f\"")) {
                for (int place = 0; place < 3; place++) {
                    var records = new ArrayList<>(Collections.nCopies(3, row.replace("%s", "plain")));
                    records.set(place, row.replace("%s", cell));
                    records.addAll(0, List.of(above.split("¶")));
                    List<String> found = split(String.join("\r\n", records), null, 7);
                    if (found.size() != records.size()) {
                        cut.add(found);
                    }
                }
            }
        }
        assertThat(cut).isEmpty();
    }

    @Test
    void theTypeOfTsvDecides() throws IOException {
        assertSplit(List.of("a,\"b\t1", "2\t5\""), "Text/Tab-Separated-Values; charset=utf-8");
    }

    @Test
    void aCellMayBeLongerThanTheSample() throws IOException {
        assertSplit(List.of("id;text;more", "1;\"" + "a, b\n".repeat(100) + "\";x", "2;y;z"), null);
        assertSplit(List.of("1;\"a\n" + "x".repeat(200_000) + "\"", "2;y"), null);
    }

    @Test
    void tablesWithAHeaderComeBackWhateverTheirCellsContain() throws IOException {
        var random = new Random(65);
        List<String> parts = List.of("a", "word ", "1", ",", ";", "\t", "|", "\"", "\n", "ä");
        for (int table = 0; table < 3_000; table++) {
            String delimiter = parts.get(3 + table % 4);
            int columns = 2 + random.nextInt(3);
            List<String> records = new ArrayList<>(List.of("id" + (delimiter + "name").repeat(columns - 1)));
            for (int rows = 1 + random.nextInt(8); rows > 0; rows--) {
                var row = new StringJoiner(delimiter);
                for (int column = 0; column < columns; column++) {
                    String cell = String.join(
                            "",
                            random.ints(random.nextInt(5), 0, parts.size())
                                    .mapToObj(parts::get)
                                    .toList());
                    boolean isQuoted = cell.contains(delimiter)
                            || cell.contains("\n")
                            || cell.strip().startsWith("\"");
                    row.add(isQuoted ? '"' + cell.replace("\"", "\"\"") + '"' : cell);
                }
                records.add(row.toString());
            }
            assertSplit(records, null);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 500})
    void anErrorNamesItsLineBeforeAndAfterTheChoice(int rows) {
        for (String bad : List.of("1;\"open\r\n2;b\r\n", "1;\"a\"b\r\n")) {
            assertThatThrownBy(() -> split("a;b\r\n".repeat(rows) + bad, null, 7))
                    .hasMessageContaining("line " + (rows + 1) + " ");
        }
    }

    @Test
    void aCompleteLineDoesNotWaitForTheNext() throws IOException {
        InputStream silent = InputStream.nullInputStream();
        silent.close();
        try (CsvRecords records = open(
                new SequenceInputStream(new ByteArrayInputStream("\"a\",\"b\"\n".getBytes(UTF_8)), silent), null)) {
            assertThat(records.next()).isTrue();
        }
    }
}
