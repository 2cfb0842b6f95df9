// SPDX-License-Identifier: Apache-2.0
package shop;

import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.SendOptions;
import io.keptlog.client.tasks.Task;
import io.keptlog.spring.KeptlogListener;
import io.keptlog.spring.KeptlogSchedule;
import io.keptlog.spring.KeptlogTask;
import jakarta.validation.Valid;
import java.time.Duration;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.stereotype.Service;
import shop.Orders.OrderPaid;
import shop.Orders.OrderPlaced;

/** Charges each order, and reminds of it unless it is paid in time. After a crash an event may come again, so each method is safe to repeat. */
@Service
class Billing {
    record Remind(long id) implements Task<Void> {}

    private final JdbcClient database;
    private final Jobs jobs;
    private final Duration remindAfter;

    Billing(JdbcClient database, Jobs jobs, @Value("${remind-after}") Duration remindAfter) {
        this.database = database;
        this.jobs = jobs;
        this.remindAfter = remindAfter;
    }

    /** An order without items is not valid, so it becomes a dead letter. */
    @KeptlogListener(stream = "shop", topic = "customer-orders", group = "billing", concurrency = "4", lease = "5s")
    void charge(@Valid OrderPlaced order, @Header String currency) {
        database.sql("insert into charges values (?) on conflict do nothing").param(order.id()).update();
        jobs.send(new Remind(order.id()), SendOptions.delay(remindAfter).withReplace("order-" + order.id()));
        System.out.println("charged: " + order.id() + " in " + currency);
    }

    @KeptlogListener(stream = "shop", topic = "customer-orders", group = "billing")
    void cancelReminder(OrderPaid order) {
        jobs.cancelWaiting(Remind.class, "order-" + order.id());
        System.out.println("settled: " + order.id());
    }

    /** A payment may come just when its reminder is due, so the database has the last word. */
    @KeptlogTask
    void remind(Remind reminder) {
        boolean paid = database.sql("select paid from orders where id = ?").param(reminder.id()).query(Boolean.class).single();
        System.out.println((paid ? "paid meanwhile: " : "reminded: ") + reminder.id());
    }

    /** Only one instance of the service runs this. */
    @KeptlogSchedule(cron = "0 0 3 * * *", zone = "UTC")
    void reportUnpaid() {
        System.out.println("unpaid: " + database.sql("select count(*) from orders where not paid").query(Long.class).single());
    }
}
