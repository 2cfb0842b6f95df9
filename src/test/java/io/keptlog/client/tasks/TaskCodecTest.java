// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonTypeName;
import com.fasterxml.jackson.annotation.JsonValue;
import io.keptlog.client.tasks.TaskCodec.UnfitJobException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TimeZone;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.json.JsonMapper;

class TaskCodecTest {
    private final TaskCodec codec = new TaskCodec(JsonMapper.builder()
            .enable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .build());

    record Line(Instant at, @JsonProperty("größe") int size) {}

    @OnQueue("billing")
    interface Billing<R> extends Task<R> {}

    @JsonTypeName("render")
    record Render(long order, List<Line> lines, Map<String, Line> byName) implements Billing<List<Long>> {}

    @JsonInclude(JsonInclude.Include.NON_DEFAULT)
    record Refund(long order, boolean dryRun, @Nullable Line line) implements Task<Void> {}

    record Empty() implements Task<Void> {}

    record Text(@JsonValue String text) implements Task<Void> {}

    @JsonTypeInfo(use = JsonTypeInfo.Id.SIMPLE_NAME, property = "kind")
    sealed interface Payment {}

    record Card(String number) implements Payment {}

    record Pay(Payment payment, Map<String, Object> extra) implements Task<Void> {}

    @Test
    void aClassHasItsNameQueueAndResult() {
        TaskType render = TaskType.of(Render.class);
        assertThat(render.name()).isEqualTo("render");
        assertThat(render.queueOr("default")).isEqualTo("billing");
        assertThat(codec.<List<Long>>read("[1]", render.resultType())).containsExactly(1L);
        assertThat(TaskType.of(Refund.class).name()).isEqualTo("Refund");
        assertThat(TaskType.of(Refund.class).queueOr("default")).isEqualTo("default");
        assertThatThrownBy(() -> TaskType.of(Billing.class)).hasMessageContaining("abstract");
        assertThatThrownBy(() -> TaskType.of(Line.class)).hasMessageContaining("does not implement Task");
    }

    record Book(OffsetDateTime paid, ZonedDateTime due) implements Task<OffsetDateTime> {}

    @Test
    void aTimeKeepsItsOffsetAndSoItsDate() throws UnfitJobException {
        ZonedDateTime newYear = ZonedDateTime.parse("2027-01-01T00:30+01:00[Europe/Vienna]");
        var inNewYork = new TaskCodec(JsonMapper.builder()
                .defaultTimeZone(TimeZone.getTimeZone("America/New_York"))
                .build());
        for (TaskCodec any : List.of(codec, inNewYork)) {
            TaskCodec.Payload sent = any.encode(new Book(newYear.toOffsetDateTime(), newYear), false);
            Book got = any.decode(Book.class, sent.json(), sent.members(), List.of())
                    .task();
            OffsetDateTime result =
                    any.read(any.write(got.paid()), TaskType.of(Book.class).resultType());

            assertThat(got.paid()).hasToString("2027-01-01T00:30+01:00");
            assertThat(got.due()).hasToString("2027-01-01T00:30+01:00");
            assertThat(result).hasToString("2027-01-01T00:30+01:00");
        }
    }

    @Test
    void aSenderListsItsMembersButNotTheKeysOfMaps() {
        var line = new Line(Instant.EPOCH, 2);
        assertThat(codec.encode(new Render(7, List.of(line, line), Map.of("secret", line)), false)
                        .members())
                .isEqualTo("{\"byName\":{\"*\":L},\"lines\":{\"*\":L},\"order\":{}}"
                        .replace("L", "{\"at\":{},\"gr\\u00f6\\u00dfe\":{}}"));
        assertThat(codec.encode(new Pay(new Card("4"), Map.of("a", List.of(Map.of("b", 1)))), false)
                        .members())
                .isEqualTo("{\"extra\":{},\"payment\":{\"kind\":{},\"number\":{}}}");
        TaskCodec.Payload empty = codec.encode(new Empty(), false);
        assertThat(empty.json()).asString(UTF_8).isEqualTo("{}");
        assertThat(empty.members()).isNull();
    }

    @Test
    void aLongListKeepsItsOutermostNames() {
        var members = new Members();
        for (int outer = 0; outer < 3; outer++) {
            for (int inner = 0; inner < 200; inner++) {
                members.branch("outer" + outer).branch("inner" + inner).branch("id");
            }
        }
        assertThat(members.header())
                .isEqualTo("{\"outer0\":I,\"outer1\":I,\"outer2\":I}".replace("I", "{\"*\":{\"id\":{}}}"));
    }

    @Test
    void aRepeatableSendSortsItsMaps() {
        Map<String, Object> extra = new LinkedHashMap<>();
        extra.put("b", 1);
        extra.put("a", 2);
        var pay = new Pay(new Card("4"), extra);
        assertThat(codec.encode(pay, true).json()).asString(UTF_8).contains("{\"a\":2,\"b\":1}");
        assertThat(codec.encode(pay, false).json()).asString(UTF_8).contains("{\"b\":1,\"a\":2}");
    }

    @Test
    void aPayloadMustBeAnObjectOfAtMostOneMebibyte() {
        assertThatThrownBy(() -> codec.encode(new Text("a"), false)).hasMessageContaining("JSON object");
        assertThatThrownBy(() -> codec.encode(new Pay(new Card("4".repeat(1 << 20)), Map.of()), false))
                .hasMessageContaining("at most 1 MiB");
    }

    @Test
    void aMemberThatAJobLacksGetsJavasDefault() throws Exception {
        assertThat(codec.decode(Refund.class, "{\"other\":1}".getBytes(UTF_8), null, List.of()))
                .isEqualTo(new TaskCodec.Decoded<>(new Refund(0, false, null), List.of()));
    }

    @Test
    void aWorkerNamesTheListedMembersThatItsTaskLacks() throws Exception {
        String known = "{\"order\":{},\"dryRun\":{},\"line\":{\"at\":{}}}";
        assertThat(surplus(Refund.class, "{\"dryRun\":false}", known)).isEmpty();
        assertThat(surplus(Refund.class, "{}", "{\"dpi\":{}}")).containsExactly("dpi");
        assertThat(surplus(Refund.class, "{}", "{\"dpi\":{\"x\":{}}}", "dpi")).isEmpty();
        String lines = "{\"lines\":[{}],\"byName\":{\"a\":{}}}";
        String gifts = "{\"lines\":{\"*\":{\"gift\":{}}},\"byName\":{\"a\":{\"gift\":{}}}}";
        assertThat(surplus(Render.class, lines, gifts)).containsExactly("lines.*.gift", "byName.a.gift");
        assertThat(surplus(Render.class, lines, gifts, "lines.gift", "byName.*.gift"))
                .isEmpty();
        assertThat(surplus(Pay.class, "{\"extra\":{\"a\":{\"b\":1}}}", "{\"extra\":{\"a\":{\"b\":{}}}}"))
                .isEmpty();
    }

    @Test
    void aPayloadThatIsNoObjectDiffersFromOneThatDoesNotFit() {
        for (String payload : List.of("", "null", "[]", "{\"order\":", "{\"order\":\"x\"", "{} x", "text")) {
            assertThatThrownBy(() -> surplus(Refund.class, payload, null))
                    .isInstanceOfSatisfying(
                            UnfitJobException.class,
                            e -> assertThat(e.isObject()).isFalse());
        }
        assertThatThrownBy(() -> surplus(Refund.class, " {\"order\":\"x\"}", null))
                .isInstanceOfSatisfying(
                        UnfitJobException.class, e -> assertThat(e.isObject()).isTrue());
        assertThatThrownBy(() -> surplus(Refund.class, "{}", "{"))
                .isInstanceOfSatisfying(
                        UnfitJobException.class, e -> assertThat(e.isObject()).isTrue());
    }

    private List<String> surplus(Class<?> type, String payload, @Nullable String members, String... ignores)
            throws UnfitJobException {
        return codec.decode(type, payload.getBytes(UTF_8), members, List.of(ignores))
                .surplus();
    }
}
