// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.Event;
import io.keptlog.client.KeptlogException;
import io.keptlog.client.Message;
import java.time.LocalDate;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

/** Several instances send one job for each period by its idempotency key. The shared application traces its sends, and the second one does not. */
class RecurringTest extends WithTopic {
    record DailyReport(LocalDate day) {}

    private void tick(KeptlogTemplate keptlog, LocalDate day) {
        Message job = keptlog.toMessage(new DailyReport(day)).withIdempotencyKey("report-" + day);
        try {
            keptlog.send("shop", topic, job).join();
        } catch (CompletionException e) {
            if (!(e.getCause() instanceof KeptlogException refusal
                    && refusal.code().equals("idempotency_key_reused"))) {
                throw e;
            }
        }
    }

    @Test
    void allInstancesTogetherSendOneJobForEachDay() {
        application().run(context -> {
            KeptlogTemplate other = context.getBean(KeptlogTemplate.class);
            for (LocalDate day : LocalDate.of(2027, 1, 8)
                    .datesUntil(LocalDate.of(2027, 1, 10))
                    .toList()) {
                tick(template, day);
                tick(other, day);
                tick(template, day);
            }
        });

        assertThat(stored(topic, 2))
                .extracting(Event::text)
                .containsExactly("{\"day\":\"2027-01-08\"}", "{\"day\":\"2027-01-09\"}");
    }
}
