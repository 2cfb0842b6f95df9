// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.mock.env.MockEnvironment;

class AheadOfTimeTest {
    @ParameterizedTest
    @CsvSource({
        "server.port, true",
        "SERVER_ADDRESS, true",
        "keptlog.data-dir, true",
        "spring.ssl.bundle.pem.https.keystore.certificate, true",
        "PATH, true",
        "springdoc.swagger-ui.enabled, false",
        "MANAGEMENT_SERVER_PORT, false",
        "spring.aot.enabled, false",
        "server.forward-headers-strategy, false",
        "keptlog.cluster.metadata-uri, false"
    })
    void generatedBeansAreUsedOnlyIfNoSettingCouldChangeThem(String setting, boolean used) {
        assertThat(AheadOfTime.fits(new MockEnvironment().withProperty(setting, "any")))
                .isEqualTo(used);
    }
}
