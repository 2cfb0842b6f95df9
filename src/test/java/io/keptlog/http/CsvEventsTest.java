// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A quoted cell of CSV may contain line breaks, so its records are not its lines. */
class CsvEventsTest extends EventsFixture {
    private static final String CSV = "id,note\r\n1,\"two\n\nlines, \"\"quoted\"\"\"\r\n\r\n2,a 5\" disk";
    private static final String[] RECORDS = {"id,note", "1,\"two\n\nlines, \"\"quoted\"\"\"", "2,a 5\" disk"};

    @ParameterizedTest
    @ValueSource(strings = {"text/csv", "text/plain", ""})
    void linesStayLinesButTheReplyWarns(String type) {
        assertThat(send("?split=lines", type, CSV).expect(201).header("Keptlog-Warning"))
                .startsWith("csv_line_break;")
                .contains("line 2", "split=csv");
        assertThat(payloads()).hasSize(4);
    }

    @Test
    void strayQuotesInALogGetNoWarning() {
        String log = "said, \"hello\nGET \"/a\" 200\n\"b\",\"c\"\n";
        assertThat(send("?split=lines", "text/plain", log).expect(201).header("Keptlog-Warning"))
                .isEmpty();
    }

    @Test
    void eachRecordIsOneEvent() {
        assertThat(send("?split=csv", "", CSV).has("/stored_lines", 3).header("Keptlog-Warning"))
                .isEmpty();
        assertThat(payloads()).containsExactly(RECORDS);
        assertThat(each(read(""), "content_type")).containsOnly("'text/csv'");
    }

    /** Excel writes this as "CSV (Macintosh)". */
    @Test
    void aCarriageReturnAloneEndsARecordToo() {
        assertThat(send("?split=csv", "text/csv", "a,b\r1,\"x\ry\"\r\n2,\"z\r")
                        .refused(400)
                        .text("/reason"))
                .contains("line 3");
        topic = root.newTopic(1);
        send("?split=csv", "text/csv", "a,b\r1,\"x\ry\"\r2,z\r").expect(201);
        assertThat(payloads()).containsExactly("a,b", "1,\"x\ry\"", "2,z");
    }

    @Test
    void anInboxSplitsWhatASpreadsheetSavedAsUnicode() {
        String inbox = root.post(topic + "/inboxes", "{'name': 'sheet', 'split': 'csv'}")
                .expect(200)
                .text("/path");
        root.as(null)
                .send("POST", inbox, "\"a\nb\"\tü\r\nc\t\"d\"\r\n".getBytes(UTF_16), "Content-Type", "text/csv")
                .expect(201);
        assertThat(payloads()).containsExactly("\"a\nb\"\tü", "c\t\"d\"");
    }

    @ParameterizedTest
    @ValueSource(strings = {"a\n1,\"open\n2,b\n", "a\n1,\"open\n2,\"b\"\n", "a\n1,\"by \\\"backslash\\\"\"\n"})
    void quotesThatDoNotMatchAreRefusedWithTheirLine(String body) {
        assertThat(send("?split=csv", "text/csv", body).refused(400).text("/reason"))
                .contains("line 2");
    }

    @ParameterizedTest
    @CsvSource({"504b03040a00", "fd377a585a000a", "d0cf11e0a1b11ae1", "255044462d310a"})
    void aFileThatIsNotTextIsRefusedUnlessItStaysWhole(String hex) {
        byte[] file = HexFormat.of().parseHex(hex);
        for (String split : List.of("csv", "lines", "array")) {
            assertThat(root.send("POST", topic + "/events?split=" + split, file)
                            .refused(400)
                            .text("/reason"))
                    .contains("is not text", "split=none");
        }
        assertThat(payloads()).isEmpty();
        root.send("POST", topic + "/events?split=none", file).expect(201);
    }

    @Test
    void utf16WithoutAMarkNeedsItsByteOrderInTheType() {
        String path = topic + "/events?split=csv";
        byte[] body = CSV.getBytes(UTF_16LE);
        assertThat(root.send("POST", path, body).refused(400).text("/reason")).contains("byte order mark");
        assertThat(root.send("POST", path, body, "Content-Type", "text/csv; charset=utf-16")
                        .refused(415)
                        .text("/reason"))
                .contains("UTF-16LE");
        root.send("POST", path, body, "Content-Type", "text/csv; charset=utf-16le")
                .expect(201);
        assertThat(payloads()).containsExactly(RECORDS);
    }

    @Test
    void aRecordHasNoJsonPointers() {
        send("?split=csv&key_from=/id", "text/csv", CSV).refused(400).has("/field", "key_from");
        send("?split=csv&id_from=/id", "text/csv", CSV).refused(400).has("/field", "id_from");
    }
}
