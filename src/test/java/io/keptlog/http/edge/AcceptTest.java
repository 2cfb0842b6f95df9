// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.http.MediaType;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.web.HttpMediaTypeNotAcceptableException;

class AcceptTest {
    private static final List<MediaType> OFFERED =
            List.of(MediaType.APPLICATION_JSON, MediaType.APPLICATION_OCTET_STREAM, MediaType.TEXT_EVENT_STREAM);

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''                                                     | json
            text/event-stream, application/json                    | event-stream
            */*, text/event-stream                                 | event-stream
            text/event-stream;q=0, */*                             | json
            application/json;Q=0, */*                              | octet-stream
            application/json;q=0.1, application/*                  | octet-stream
            application/*;q=0, */*;q=0.1                           | event-stream
            application/json;v=2;q=0, application/json;q=0.5       | json
            APPLICATION/Octet-Stream ; q=0.9,, text/*;q=0.8        | octet-stream
            nonsense, text/x;a="b,c", application/json;q=9, text/* | event-stream
            text/html, image/gif, *; q=.2, */*; q=.2               | json
            """)
    void theMostSpecificRangeGivesEachFormItsWeight(String header, String subtype) throws Exception {
        assertThat(Accept.parse(header).choose(OFFERED).getSubtype()).isEqualTo(subtype);
    }

    @ParameterizedTest
    @ValueSource(strings = {"application/json;q=0", "*/*;q=0", "text/html", "nonsense"})
    void whenNoFormIsLeftNoneIsChosen(String header) {
        assertThatThrownBy(() -> Accept.parse(header).choose(OFFERED))
                .isInstanceOf(HttpMediaTypeNotAcceptableException.class);
    }

    @Test
    void aListCanBeLongAndSpanSeveralLines() throws Exception {
        var request = new MockHttpServletRequest();
        request.addHeader("Accept", "image/png,".repeat(200));
        request.addHeader("Accept", "text/event-stream;q=0.1");
        assertThat(Accept.of(request).choose(OFFERED)).isEqualTo(MediaType.TEXT_EVENT_STREAM);
    }
}
