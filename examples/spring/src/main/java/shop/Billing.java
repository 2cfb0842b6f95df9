// SPDX-License-Identifier: Apache-2.0
package shop;

import io.keptlog.client.Job;
import io.keptlog.client.JobFilter;
import io.keptlog.client.KeptlogClient;
import io.keptlog.spring.KeptlogListener;
import io.keptlog.spring.KeptlogTemplate;
import jakarta.validation.Valid;
import java.time.Duration;
import java.time.Instant;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.stereotype.Service;
import shop.Orders.OrderPaid;
import shop.Orders.OrderPlaced;

/** Charges each order, and reminds of it unless it is paid in time. After a crash an event may come again, so each method is safe to repeat. */
@Service
class Billing {
    record Reminder(long id) {}

    private final JdbcClient database;
    private final KeptlogTemplate keptlog;
    private final KeptlogClient client;
    private final Duration remindAfter;

    Billing(JdbcClient database, KeptlogTemplate keptlog, KeptlogClient client, @Value("${remind-after}") Duration remindAfter) {
        this.database = database;
        this.keptlog = keptlog;
        this.client = client;
        this.remindAfter = remindAfter;
    }

    /** An order without items is not valid, so it becomes a dead letter. */
    @KeptlogListener(stream = "shop", topic = "customer-orders", group = "billing", concurrency = "4", lease = "5s")
    void charge(@Valid OrderPlaced order, @Header String currency) {
        database.sql("insert into charges values (?) on conflict do nothing").param(order.id()).update();
        var reminder = keptlog.toMessage(new Reminder(order.id())).withDeliverAt(Instant.now().plus(remindAfter));
        keptlog.send("shop", "reminders", Long.toString(order.id()), reminder).join();
        System.out.println("charged: " + order.id() + " in " + currency);
    }

    @KeptlogListener(stream = "shop", topic = "customer-orders", group = "billing")
    void cancelReminder(OrderPaid order) {
        client.admin().skipJobs("shop", "reminders", "mail", JobFilter.in(Job.State.SCHEDULED).withKey(Long.toString(order.id())));
        System.out.println("settled: " + order.id());
    }

    /** A payment may come just when its reminder is due, so the database has the last word. */
    @KeptlogListener(stream = "shop", topic = "reminders", group = "mail", lease = "5s")
    void remind(Reminder reminder) {
        boolean paid = database.sql("select paid from orders where id = ?").param(reminder.id()).query(Boolean.class).single();
        System.out.println((paid ? "paid meanwhile: " : "reminded: ") + reminder.id());
    }
}
