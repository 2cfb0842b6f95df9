// SPDX-License-Identifier: Apache-2.0
package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.mockito.Mockito.never;
import static org.mockito.Mockito.timeout;
import static org.mockito.Mockito.verify;

import io.keptlog.client.Job;
import io.keptlog.client.JobFilter;
import io.keptlog.client.KeptlogClient;
import io.keptlog.spring.test.EmbeddedKeptlog;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.dao.DataIntegrityViolationException;
import org.springframework.test.context.bean.override.mockito.MockitoSpyBean;

@SpringBootTest(properties = {"spring.datasource.url=jdbc:h2:mem:orders;MODE=PostgreSQL", "remind-after=1s"})
@EmbeddedKeptlog
class OrdersTest {
    @Autowired
    Orders orders;

    @MockitoSpyBean
    Billing billing;

    @Test
    void onlyAnOrderThatCommitsIsChargedAndRemindedOf() {
        assertThatThrownBy(() -> orders.place(1, 11)).isInstanceOf(DataIntegrityViolationException.class);
        orders.place(1, 3);

        verify(billing, timeout(60_000)).remind(new Billing.Remind(1));
        verify(billing, never()).charge(new Orders.OrderPlaced(1, 11), "EUR");
        verify(billing).charge(new Orders.OrderPlaced(1, 3), "EUR");
    }

    @Test
    void anOrderWithoutItemsIsADeadLetter(@Autowired KeptlogClient client) {
        orders.place(2, 0);

        await().atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> assertThat(client.admin().jobs("shop", "customer-orders", "billing", JobFilter.in(Job.State.DEAD)))
                        .extracting(Job::reason)
                        .containsExactly("The event is not valid: quantity must be greater than 0."));
    }
}
