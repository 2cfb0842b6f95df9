// SPDX-License-Identifier: Apache-2.0
package shop;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Worker;
import java.util.Map;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;

/** Keptlog's Java client as plain beans, for Spring Boot 3.5. Spring closes each of them at the shutdown, the client last. */
@SpringBootApplication
public class Shipping {
    record Order(long id) {}

    public static void main(String[] args) {
        SpringApplication.run(Shipping.class, args);
    }

    @Bean
    KeptlogClient keptlog(Environment settings) {
        KeptlogClient client = KeptlogClient.builder()
                .urls(settings.getProperty("keptlog.client.url", "http://127.0.0.1:3000"))
                .password(settings.getRequiredProperty("keptlog.client.username"), settings.getRequiredProperty("keptlog.client.password"))
                .build();
        client.admin().createStream("warehouse");
        client.admin().createTopic("warehouse", "parcels", 4, Map.of());
        return client;
    }

    @Bean
    Producer producer(KeptlogClient client) {
        return client.newProducer().build();
    }

    /** A worker runs from here on, so take all that it needs as parameters. */
    @Bean
    Worker shipper(KeptlogClient client, ObjectMapper json) {
        return client.newWorker("warehouse", "parcels", "shipping")
                .concurrency(4)
                .start(event -> System.out.println("shipped: " + json.readValue(event.payload(), Order.class).id()));
    }

    @Bean
    ApplicationRunner firstOrder(Producer producer, ObjectMapper json) {
        return arguments -> producer.send("warehouse", "parcels", Message.json(json.writeValueAsString(new Order(17))).withKey("17")).join();
    }
}
