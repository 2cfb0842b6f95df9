// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.awaitility.Awaitility.await;

import io.keptlog.service.WaitingClients;
import java.time.Duration;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/** For tests that count the shared server's readers. A wait whose client has gone in an earlier test can last for a minute. */
final class NoLiveReaders implements BeforeEachCallback {
    @Override
    public void beforeEach(ExtensionContext context) {
        WaitingClients readers = SpringExtension.getApplicationContext(context).getBean(WaitingClients.class);
        await().pollDelay(Duration.ZERO).atMost(Duration.ofSeconds(90)).until(() -> readers.count() == 0);
    }
}
