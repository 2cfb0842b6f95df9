// SPDX-License-Identifier: Apache-2.0
package shop;

import io.keptlog.spring.KeptlogListener;
import io.keptlog.spring.KeptlogTemplate;
import io.keptlog.spring.KeptlogTopic;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Scanner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

/** An order service. It takes an order from each line of its input, such as "ada 3 plums", and ships orders until it is stopped. */
@SpringBootApplication
public class Orders {
    record Order(String customer, String items) {}

    public static void main(String[] args) {
        KeptlogTemplate keptlog = SpringApplication.run(Orders.class, args).getBean(KeptlogTemplate.class);
        var input = new Scanner(System.in, StandardCharsets.UTF_8);
        while (input.hasNext()) {
            var order = new Order(input.next(), input.hasNextLine() ? input.nextLine().strip() : "");
            keptlog.send("shop", "customer-orders", order.customer(), order)
                    .whenComplete((receipt, failure) ->
                            System.out.println(failure == null ? "accepted: " + order : "failed: " + order + ": " + failure));
        }
    }

    @Bean
    KeptlogTopic topic() {
        return KeptlogTopic.of("shop", "customer-orders").withPartitions(4).withGroup("shipping", Map.of("lease", "5s"));
    }

    /** Gets the orders of each customer in turn. After a crash, an order may come again. */
    @KeptlogListener(stream = "shop", topic = "customer-orders", group = "shipping", concurrency = "4")
    void ship(Order order) {
        System.out.println("shipped: " + order);
    }
}
