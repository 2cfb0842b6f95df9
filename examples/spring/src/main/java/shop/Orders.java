// SPDX-License-Identifier: Apache-2.0
package shop;

import jakarta.validation.constraints.Positive;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.modulith.events.Externalized;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

/** An event commits or rolls back together with its row. Spring Modulith keeps it in the database until Keptlog has confirmed it. */
@Service
class Orders {
    @Externalized("shop/customer-orders::#{id}")
    record OrderPlaced(long id, @Positive int quantity) {}

    @Externalized("shop/customer-orders::#{id}")
    record OrderPaid(long id) {}

    private final JdbcClient database;
    private final ApplicationEventPublisher events;

    Orders(JdbcClient database, ApplicationEventPublisher events) {
        this.database = database;
        this.events = events;
    }

    /** The database refuses a quantity above 10, which takes the event back too. */
    @Transactional
    void place(long id, int quantity) {
        events.publishEvent(new OrderPlaced(id, quantity));
        database.sql("insert into orders (id, quantity) values (?, ?)").params(id, quantity).update();
    }

    @Transactional
    void pay(long id) {
        if (database.sql("update orders set paid = true where id = ? and not paid").param(id).update() == 0) {
            throw new IllegalArgumentException("There is no unpaid order " + id + ".");
        }
        events.publishEvent(new OrderPaid(id));
    }
}
