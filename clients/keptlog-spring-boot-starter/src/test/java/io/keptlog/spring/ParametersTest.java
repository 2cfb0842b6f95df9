// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.Event;
import io.keptlog.client.Message;
import jakarta.validation.Valid;
import jakarta.validation.constraints.NotBlank;
import jakarta.validation.constraints.NotNull;
import jakarta.validation.constraints.Pattern;
import jakarta.validation.constraints.Positive;
import jakarta.validation.constraints.Size;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.Test;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.messaging.MessageHeaders;
import org.springframework.messaging.handler.annotation.DestinationVariable;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.messaging.handler.annotation.Headers;
import org.springframework.messaging.handler.annotation.Payload;
import org.springframework.messaging.handler.annotation.SendTo;
import org.springframework.messaging.support.MessageBuilder;
import org.springframework.messaging.support.MessageHeaderAccessor;
import org.springframework.util.MimeType;
import org.springframework.validation.annotation.Validated;

/** What a listener's parameters get: headers, payloads, and only valid ones. */
class ParametersTest extends WithTopic {
    interface Export {}

    record Order(
            @NotBlank String customer,
            @Positive int quantity,
            @NotBlank(groups = Export.class) String country) {}

    private static final Order VALID = new Order("ada", 1, "");

    class OnlyAHeader {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void on(@Header("tenant") String tenant, Event event) {
            seen.add(tenant);
        }
    }

    @Test
    void aHeaderIsNotThePayload() {
        send(Message.text("payload").withHeader("Tenant", "acme"));

        with(new OnlyAHeader()).run(context -> assertThat(take(seen, 1)).containsExactly("acme"));
    }

    class WithHeaders {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void on(
                @Header int priority,
                @Payload(required = false) Order order,
                @Header(name = "${name}", defaultValue = "eu") String region,
                @Header("due") Optional<Instant> due,
                @Header(required = false) byte[] raw,
                @Headers Map<String, Object> all) {
            seen.add(Arrays.asList(priority, order, region, due, Arrays.toString(raw), all.get("PRIORITY")));
        }
    }

    @Test
    void headersAreConvertedAndAMissingOrWrongOneMakesADeadLetter() {
        createGroup(Map.of());
        Message order = template.toMessage(VALID);
        send(
                order,
                order.withHeader("priority", "high"),
                order.withHeader("priority", "1").withHeader("region", new byte[] {-1}),
                order.withHeader("priority", " 2 ")
                        .withHeader("region", "us")
                        .withHeader("due", "2027-01-01T00:00:00Z")
                        .withHeader("raw", new byte[] {-1}),
                Message.of(new byte[0]).withHeader("priority", "3").withHeader("region", ""));

        with(new WithHeaders()).withPropertyValues("name=region").run(context -> {
            assertThat(take(seen, 2))
                    .containsExactly(
                            List.of(2, VALID, "us", Optional.of(Instant.parse("2027-01-01T00:00:00Z")), "[-1]", " 2 "),
                            Arrays.asList(3, null, "eu", Optional.empty(), "null", "3"));
            assertThat(reasons(3))
                    .containsExactly(
                            "The header priority is missing.",
                            "The header priority cannot be read as int.",
                            "The header region is not text in UTF-8.");
        });
    }

    class SpringMessages {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void on(@Valid org.springframework.messaging.Message<Order> message, @Headers MessageHeaders headers) {
            seen.add(List.of(message.getPayload(), String.valueOf(headers.get("tenant")), "" + headers.getId()));
        }
    }

    @Test
    void aMessageOfSpringHasThePayloadAndTheHeaders() {
        createGroup(Map.of());
        String id = "f0e1d2c3-b4a5-4697-8879-6a5b4c3d2e1f";
        send(new Order("ada", 0, ""), template.toMessage(VALID).withId(id).withHeader("tenant", "acme"));

        with(new SpringMessages())
                .run(context -> assertThat(take(seen, 1)).containsExactly(List.of(VALID, "acme", id)));
    }

    @Test
    void aMessageOfSpringIsSentAsItsPayloadWithItsHeaders() {
        var message = MessageBuilder.withPayload(VALID)
                .setHeader("tenant", "acme")
                .setHeader("keptlog-type", "Copied")
                .setHeader(MessageHeaders.CONTENT_TYPE, "text/xml")
                .setReplyChannelName("replies")
                .build();
        send(message);

        with(new SpringMessages())
                .run(context -> assertThat(take(seen, 1))
                        .containsExactly(
                                List.of(VALID, "acme", "" + message.getHeaders().getId())));
        Event event = stored(topic, 1).get(0);
        assertThat(event.contentType()).isEqualTo("application/json");
        assertThat(EventHeaders.toMap(event, String.class))
                .containsEntry("keptlog-type", "Order")
                .doesNotContainKeys("id", "timestamp", "replyChannel");
        assertThat(template.toMessage(event).payload()).isEqualTo(event.payload());
        assertThat(template.toMessage(MessageBuilder.withPayload("é")
                                .setHeader(MessageHeaders.CONTENT_TYPE, "text/csv;charset=ISO-8859-1"))
                        .contentType())
                .isEqualTo("text/csv;charset=UTF-8");
    }

    class StandardHeaders {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void on(
                @Header(MessageHeaders.ID) UUID id,
                @Header(MessageHeaders.ID) String text,
                @Header("id") Optional<Long> ofTheSender,
                @Header(MessageHeaders.TIMESTAMP) long timestamp,
                @Header(MessageHeaders.CONTENT_TYPE) MimeType type,
                Event event) {
            seen.add(List.of(id, text, ofTheSender, timestamp - event.time().toEpochMilli(), type.getSubtype()));
        }
    }

    @Test
    void theStandardHeadersOfSpringAreThoseOfTheEvent() {
        var id = UUID.randomUUID();
        send(template.toMessage(VALID).withId(id.toString()));

        with(new StandardHeaders())
                .run(context -> assertThat(take(seen, 1))
                        .containsExactly(List.of(id, id.toString(), Optional.empty(), 0L, "json")));
    }

    class TwoPatterns {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void on(@Pattern(regexp = "a.*") @Pattern(regexp = ".*z") String text) {
            seen.add(text);
        }
    }

    @Test
    void eachOfARepeatedConstraintCounts() {
        createGroup(Map.of());
        send("ab", "yz", "az");

        with(new TwoPatterns()).run(context -> assertThat(take(seen, 1)).containsExactly("az"));
        assertThat(reasons(2))
                .containsExactly(
                        "The event is not valid: text must match \".*z\".",
                        "The event is not valid: text must match \"a.*\".");
    }

    /** Bean Validation itself refuses {@code @Valid} on a method that implements another. */
    class Validating implements Consumer<Order> {
        @Override
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        public void accept(@Valid Order order) {
            seen.add(order);
        }
    }

    @Test
    void anInvalidPayloadIsADeadLetterWithItsViolations() {
        createGroup(Map.of());
        send(new Order(" ", -1, ""), VALID);

        with(new Validating()).run(context -> {
            assertThat(take(seen, 1)).containsExactly(VALID);
            assertThat(reasons(1))
                    .containsExactly(
                            "The event is not valid: customer must not be blank; quantity must be greater than 0.");
        });
    }

    class Exporting {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g")
        void on(@Validated(Export.class) List<Order> orders, @Header @Size(max = 4) String tenant) {
            seen.add(orders);
        }
    }

    @Test
    void groupsElementsAndConstraintsOfAParameterCount() {
        createGroup(Map.of());
        var exported = new Order("ada", 1, "fr");
        send(
                template.toMessage(List.of(exported, VALID)).withHeader("tenant", "too long"),
                template.toMessage(List.of(exported)).withHeader("tenant", "acme"));

        with(new Exporting()).run(context -> {
            assertThat(take(seen, 1)).containsExactly(List.of(exported));
            assertThat(reasons(1))
                    .containsExactly(
                            "The event is not valid: [1].country must not be blank; tenant size must be between 0 and 4.");
        });
    }

    static class Proxied {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g", batch = "true")
        void on(@Payload(required = false) @Valid @NotNull List<Order> orders, @Header List<@NotBlank String> tenant) {}
    }

    @Test
    void aListenerBehindAProxyIsValidatedAndABatchMayHaveEmptyPayloads() {
        createGroup(Map.of());
        var proxy = new ProxyFactory(new Proxied());
        proxy.addAdvice((MethodInterceptor) call -> seen.add(call.getArguments()[0]));
        send(
                template.toMessage(VALID).withHeader("tenant", " "),
                Message.of(new byte[0]).withHeader("tenant", "a"));

        with(proxy.getProxy()).run(context -> {
            assertThat(take(seen, 1)).containsExactly(Collections.singletonList(null));
            assertThat(reasons(1)).containsExactly("The event is not valid: tenant must not be blank.");
        });
    }

    class Batches {
        @KeptlogListener(stream = "shop", topic = "${topic}", group = "g", batch = "true")
        void on(List<@Valid Order> orders, @Header(name = "tenant", defaultValue = "none") List<String> tenants) {
            for (int i = 0; i < orders.size(); i++) {
                seen.add(orders.get(i).quantity() + " " + tenants.get(i));
            }
        }
    }

    @Test
    void inABatchEachEventHasItsOwnHeaderAndIsValidatedAlone() {
        createGroup(Map.of());
        send(template.toMessage(VALID).withHeader("tenant", "acme"), new Order("bob", 0, ""), new Order("eve", 2, ""));

        with(new Batches()).run(context -> {
            assertThat(take(seen, 2)).containsExactly("1 acme", "2 none");
            assertThat(reasons(1)).containsExactly("The event is not valid: quantity must be greater than 0.");
        });
    }

    @Test
    @SuppressWarnings("unused")
    void whatCannotBeHonouredFailsTheStart() {
        Map.of(
                        "cannot honour @DestinationVariable",
                        new Object() {
                            @KeptlogListener(stream = "s", topic = "t", group = "g")
                            void on(@DestinationVariable String text) {}
                        },
                        "cannot honour @Value",
                        new Object() {
                            @KeptlogListener(stream = "s", topic = "t", group = "g")
                            void on(@Value("${topic}") String text, Event event) {}
                        },
                        "cannot honour @SendTo",
                        new Object() {
                            @SendTo("replies")
                            @KeptlogListener(stream = "s", topic = "t", group = "g")
                            CompletableFuture<String> on(String text) {
                                return CompletableFuture.completedFuture(text);
                            }
                        },
                        "cannot honour the expression of @Payload",
                        new Object() {
                            @KeptlogListener(stream = "s", topic = "t", group = "g")
                            void on(@Payload("customer") String text) {}
                        },
                        "cannot be converted to " + Order.class.getName(),
                        new Object() {
                            @KeptlogListener(stream = "s", topic = "t", group = "g")
                            void on(@Header Order order) {}
                        },
                        "needs a defaultValue",
                        new Object() {
                            @KeptlogListener(stream = "s", topic = "t", group = "g")
                            void on(@Header(required = false) int priority) {}
                        },
                        "@Headers needs a Map",
                        new Object() {
                            @KeptlogListener(stream = "s", topic = "t", group = "g")
                            void on(@Headers Map<String, Integer> all) {}
                        },
                        "cannot take a " + MessageHeaderAccessor.class.getName(),
                        new Object() {
                            @KeptlogListener(stream = "s", topic = "t", group = "g")
                            void on(MessageHeaderAccessor headers) {}
                        },
                        "only one of @Header, @Headers and @Payload",
                        new Object() {
                            @KeptlogListener(stream = "s", topic = "t", group = "g")
                            void on(@Header @Payload String text) {}
                        })
                .forEach((reason, listener) -> with(listener)
                        .run(context -> assertThat(context).getFailure().hasMessageContaining(reason)));
    }
}
