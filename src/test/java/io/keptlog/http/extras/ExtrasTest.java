// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.extras;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.http.headers.Warning;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.mock.web.MockHttpServletResponse;

class ExtrasTest {
    private static final Extras.Known KNOWN =
            new Extras.Known(Set.of("key_from", "split"), List.of("Keptlog-Durability", "Keptlog-Header-"));

    private static MockHttpServletRequest request(String parameter, String header) {
        var request = new MockHttpServletRequest();
        request.setQueryString(parameter + "=1");
        request.addParameter(parameter, "1");
        request.addHeader(header, "1");
        return request;
    }

    @Test
    void aStrictRouteRefusesWhatItDoesNotReadAndSaysWhatItReads() {
        Extras.refuseAll(request("split", "keptlog-header-color"), KNOWN);
        assertThatThrownBy(() -> Extras.refuseAll(request("keyFrom", "Host"), KNOWN))
                .hasMessageEndingWith("Use the query parameter 'key_from'.");
        assertThatThrownBy(() -> Extras.refuseAll(request("color", "Host"), KNOWN))
                .hasMessageEndingWith("Allowed: key_from, split.");
        assertThatThrownBy(() -> Extras.refuseAll(request("split", "Keptlog-Durabilty"), KNOWN))
                .hasMessageEndingWith("Use the header 'Keptlog-Durability'.");
    }

    @Test
    void warningsAreFewShortAndPlainText() {
        var response = new MockHttpServletResponse();
        Warning.IGNORED.add(response, "a\r\n\"ü");
        for (int i = 0; i < 100; i++) {
            Warning.IGNORED.add(response, i / 2 + "x".repeat(1000));
        }
        assertThat(response.getHeaders("Keptlog-Warning"))
                .hasSize(8)
                .doesNotHaveDuplicates()
                .startsWith("ignored; reason=\"a????\"")
                .allMatch(warning -> warning.length() < 300);
    }
}
