// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInfo;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** Gives each test its own topic, and an application for its listeners. */
abstract class WithTopic extends WithServer {
    final BlockingQueue<Object> seen = new LinkedBlockingQueue<>();
    String topic = "";

    @BeforeEach
    void createTopics(TestInfo test) {
        topic = test.getTestMethod().orElseThrow().getName();
        client.admin().createTopic("shop", topic, 1, Map.of());
        client.admin().createTopic("shop", topic + "-dead", 1, Map.of());
    }

    void createGroup(Map<String, String> options) {
        Map<String, String> all = new HashMap<>(options);
        all.put("dead_letter_topic", topic + "-dead");
        client.admin().createGroup("shop", topic, "g", all);
    }

    ApplicationContextRunner with(Object listeners) {
        return application()
                .withPropertyValues("topic=" + topic)
                .withInitializer(context -> context.getBeanFactory().registerSingleton("listeners", listeners));
    }

    void send(Object... payloads) {
        for (Object payload : payloads) {
            template.send("shop", topic, "key", payload).join();
        }
    }

    List<String> reasons(int count) {
        return stored(topic + "-dead", count).stream()
                .map(letter -> String.valueOf(letter.header("keptlog-reason")))
                .toList();
    }
}
