// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.inboxes;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class InboxRouteTest {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "token",
                "access%5Ftoken",
                "private_token",
                "hub.verify_token",
                "webhookSecret",
                "secret_key",
                "X-Api-Key",
                "passwd",
                "auth"
            })
    void aCredentialInTheQueryIsNotStored(String name) {
        assertThat(InboxRoute.withoutCredentials(name + "=hush&a=1&" + name + "=hush=="))
                .isEqualTo(name + "=***&a=1&" + name + "=***");
    }

    @Test
    void otherParametersStay() {
        String query = "key=k&author=a&token_type=bearer&next=token=1&secret=";
        assertThat(InboxRoute.withoutCredentials(query)).isEqualTo(query);
    }
}
