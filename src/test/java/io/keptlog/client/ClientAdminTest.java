// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

class ClientAdminTest extends ClientFixture {
    @Test
    void createsOnceAlsoAfterALostReplyAndExplains() {
        Admin admin = client.admin();
        proxy.next("/topics", proxy::pass, proxy.loseReply());
        TopicInfo created = admin.createTopic(stream, "a b?", 3, Map.of("durability", "persisted"));
        assertThat(created.durability()).isEqualTo(Durability.PERSISTED);
        assertThat(admin.createTopic(stream, "a b?", 1, Map.of()).partitions()).isEqualTo(3);
        admin.updateTopic(stream, "a b?", Map.of("message_expiry", "1 day"));
        assertThat(admin.topic(stream, "a b?").orElseThrow().options()).isNotEqualTo(created.options());
        assertThat(admin.streams()).contains(stream);
        assertThat(admin.explain(stream, "a b?").failures())
                .extracting(Explanation.Failure::name)
                .contains("power_loss");

        admin.deleteTopic(stream, "a b?");
        admin.deleteTopic(stream, "a b?");
        assertThat(admin.topics(stream)).containsExactly(TOPIC);
        assertThat(admin.topic("no-" + stream, TOPIC)).isEmpty();
    }

    @Test
    void doesNotAddPartitionsTwice() {
        proxy.next("/partitions", proxy.loseReply());
        assertThatThrownBy(() -> client.admin().addPartitions(stream, TOPIC, 1))
                .hasFieldOrPropertyWithValue("code", "no_reply");
        assertThat(client.admin().topic(stream, TOPIC).orElseThrow().partitions())
                .isEqualTo(2);
    }

    @Test
    void aReplyThatNeverEndsIsGivenUp() {
        proxy.next("/users/me", (exchange, body) -> {
            exchange.sendResponseHeaders(200, 2);
            exchange.getResponseBody().write('{');
            exchange.getResponseBody().flush();
            new CountDownLatch(1).await();
        });
        try (KeptlogClient hasty = KeptlogClient.builder()
                .urls(proxy.url())
                .token("x")
                .requestTimeout(Duration.ofSeconds(1))
                .build()) {
            assertThatThrownBy(hasty.admin()::ping).hasMessageContaining("it took longer than 1 s");
        }
    }

    @Test
    void asksForTheTokenEachTimeAndNamesNoSecret() throws Exception {
        String valid = call("POST", "/personal-access-tokens", "{\"name\":\"" + stream.substring(0, 20) + "\"}")
                .path("token")
                .asString();
        var token = new AtomicReference<>("secret-1");
        try (KeptlogClient rotating =
                KeptlogClient.builder().urls(proxy.url()).token(token::get).build()) {
            assertThatThrownBy(rotating.admin()::streams)
                    .hasFieldOrPropertyWithValue("status", 401)
                    .hasMessageNotContaining("secret");
            token.set(valid + "\r\n");
            assertThat(rotating.admin().streams()).contains(stream);
        } finally {
            call("DELETE", "/personal-access-tokens/" + stream.substring(0, 20), "");
        }
        for (String url : List.of(
                "http://me:secret@host",
                "http://me:secret,1@host",
                "http://host?token=secret",
                "http://host/ #secret")) {
            assertThatThrownBy(() -> KeptlogClient.builder().urls(url)).hasMessageNotContaining("secret");
        }
        assertThatThrownBy(() -> KeptlogClient.builder().urls("host:3000")).hasMessageContaining("http://host:3000");
        assertThatThrownBy(() -> KeptlogClient.builder().urls("http://shop_keptlog_1:3000"))
                .hasMessageContaining("name contains '_'");
    }
}
