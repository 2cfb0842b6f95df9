// SPDX-License-Identifier: Apache-2.0
package shop;

import io.keptlog.spring.KeptlogTopic;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Scanner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.modulith.events.EventExternalizationConfiguration;

/** An order service. Each line of its input is a command: "order 17 3" orders three items under the id 17, and "pay 17" pays for them. */
@SpringBootApplication
public class Shop {
    public static void main(String[] args) {
        Orders orders = SpringApplication.run(Shop.class, args).getBean(Orders.class);
        var input = new Scanner(System.in, StandardCharsets.UTF_8);
        while (input.hasNextLine()) {
            String line = input.nextLine().strip();
            try (var words = new Scanner(line)) {
                switch (words.next()) {
                    case "order" -> orders.place(words.nextLong(), words.nextInt());
                    case "pay" -> orders.pay(words.nextLong());
                    default -> throw new IllegalArgumentException("Type 'order ID QUANTITY' or 'pay ID'.");
                }
                System.out.println("committed: " + line);
            } catch (RuntimeException e) {
                System.out.println("refused: " + line + ": " + e);
            }
        }
    }

    @Bean
    KeptlogTopic ordersTopic() {
        return KeptlogTopic.of("shop", "customer-orders").withPartitions(4);
    }

    /** Only an application that adds headers to its events needs this bean. */
    @Bean
    static EventExternalizationConfiguration externalization() {
        return EventExternalizationConfiguration.externalizing()
                .select(EventExternalizationConfiguration.annotatedAsExternalized())
                .headers(Orders.OrderPlaced.class, order -> Map.of("currency", "EUR"))
                .build();
    }
}
