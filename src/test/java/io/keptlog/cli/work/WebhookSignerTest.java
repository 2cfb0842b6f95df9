// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The values are the published test vector of Standard Webhooks. */
class WebhookSignerTest {
    private static final String KEY = "MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
    private static final String SIGNATURE = "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=";

    private static String signed(String secret) throws IOException {
        return WebhookSigner.load(null, Map.of(WebhookSigner.VARIABLE, secret))
                .sign("msg_p5jXN8AQM9LWM0D4loKWxJek", 1614265330, "{\"test\": 2432232314}".getBytes(UTF_8));
    }

    @Test
    void signsAsTheSpecificationSaysWithEachSecret() throws IOException {
        assertThat(signed("whsec_" + KEY)).isEqualTo(SIGNATURE);
        assertThat(signed(KEY + "\r")).isEqualTo(SIGNATURE);
        assertThat(signed("whsec_" + "A".repeat(32) + " whsec_" + KEY))
                .startsWith("v1,")
                .endsWith(" " + SIGNATURE);
    }

    @Test
    void refusesOtherSecretsWithoutShowingThem() {
        for (String secret : List.of("whsec_", "hunter-2", "whsk_" + KEY)) {
            assertThatIOException()
                    .isThrownBy(() -> signed(secret))
                    .withMessageContaining("followed by base64")
                    .withMessageNotContaining("hunter")
                    .withMessageNotContaining(KEY);
        }
    }
}
