// SPDX-License-Identifier: Apache-2.0
package shop;

import static org.mockito.Mockito.timeout;
import static org.mockito.Mockito.verify;

import io.keptlog.spring.KeptlogTemplate;
import io.keptlog.spring.test.EmbeddedKeptlog;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.context.bean.override.mockito.MockitoSpyBean;

@SpringBootTest
@EmbeddedKeptlog
class OrdersTest {
    @Autowired
    KeptlogTemplate keptlog;

    @MockitoSpyBean
    Orders orders;

    @Test
    void anOrderIsShipped() {
        var order = new Orders.Order("ada", "3 plums");

        keptlog.send("shop", "customer-orders", order.customer(), order).join();

        verify(orders, timeout(60_000)).ship(order);
    }
}
