// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.primitives.Bytes;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.message.EventAttributes.Header;
import io.keptlog.http.codec.StoredMessage;
import io.keptlog.service.Refusal;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EventAttributesTest {
    private static Header header(String name, String value) {
        return new Header(name.getBytes(UTF_8), value.getBytes(UTF_8));
    }

    private static List<String> texts(List<Header> headers) {
        return headers.stream()
                .map(h -> new String(h.name(), UTF_8) + "=" + new String(h.value(), UTF_8))
                .toList();
    }

    private static RecordReader first(BatchBuilder builder) {
        var reader = new RecordReader(StoredMessage.runOf(builder.build(), 0, 0));
        assertThat(reader.next()).isTrue();
        return reader;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 256, EventAttributes.VALUE_MAX_BYTES})
    void anEmptyMessageKeepsValuesOfEveryLength(int length) {
        String value = "v".repeat(length);
        var builder = new BatchBuilder(new BufferPool(), 0);
        builder.attributes(
                new EventAttributes(value.getBytes(UTF_8), value, List.of(header("a", value), header("a", "2"))));
        builder.begin();
        builder.end(0, 1, 0);

        RecordReader reader = first(builder);
        assertThat(StoredMessage.crcMatches(reader)).isTrue();
        assertThat(reader.payloadLength()).isZero();
        assertThat(reader.key()).isEqualTo(value.getBytes(UTF_8));
        assertThat(reader.attributes().contentType()).isEqualTo(value);
        assertThat(texts(reader.attributes().headers())).containsExactly("a=" + value, "a=2");
    }

    @ParameterizedTest
    @ValueSource(longs = {EventAttributes.AT_ONCE, 1, 1_800_000_000_123L})
    void theTimeOfDeliveryIsFoundWithAndWithoutOtherAttributes(long millis) {
        var rest = new EventAttributes(null, "text/plain", List.of(header("a", "b")));
        for (EventAttributes others : List.of(
                EventAttributes.NONE, EventAttributes.NONE.withKey(new byte[0]), rest, rest.withKey(new byte[] {5, 8, 0
                }))) {
            var builder = new BatchBuilder(new BufferPool(), 0);
            builder.attributes(others.withDeliverAt(millis));
            builder.begin();
            builder.end(0, 1, 0);

            RecordReader reader = first(builder);
            assertThat(reader.deliverAtMillis()).isEqualTo(millis);
            assertThat(reader.attributes().deliverAtMillis()).isEqualTo(millis);
            assertThat(reader.key()).isEqualTo(others.key());
            assertThat(reader.attributes().contentType()).isEqualTo(others.contentType());
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 256, EventAttributes.VALUE_MAX_BYTES})
    void aSentKeyIsReadAloneAndBeforeOtherAttributesButNotCutOff(int length) {
        var onlyKey = EventAttributes.NONE.withKey("k".repeat(length).getBytes(UTF_8));
        for (EventAttributes sent : List.of(onlyKey, onlyKey.withContentType("text/plain"))) {
            byte[] body = Bytes.concat(new byte[5], sent.encode(), new byte[5]);
            assertThat(EventAttributes.ofSent(body, 5, body.length - 5).encode())
                    .isEqualTo(sent.encode());
            Refusal.expect(ErrorCode.INVALID_FORMAT, () -> EventAttributes.ofSent(body, 5, body.length - 6));
        }
    }

    @Test
    void onlyTheServerWritesJobOptionsAndACopyLosesThem() {
        var named = JobOptions.NONE.withName(new JobOptions.Name("größe", JobOptions.Mode.REPLACE));
        var others = new EventAttributes(new byte[] {8}, "text/plain", List.of(header("a", "b")), 5_000);
        for (JobOptions options : List.of(named, named.withExpires(70), JobOptions.NONE.asLastOf(0))) {
            for (EventAttributes rest : List.of(EventAttributes.NONE, others)) {
                EventAttributes all = rest.withJobOptions(options);
                var builder = new BatchBuilder(new BufferPool(), 0);
                builder.begin();
                builder.end(0, 1, 0);
                builder.replaceLastAttributes(0, all);

                RecordReader reader = first(builder);
                assertThat(StoredMessage.crcMatches(reader)).isTrue();
                assertThat(reader.jobOptions()).isEqualTo(options);
                assertThat(reader.attributes().encode()).isEqualTo(all.encode());
                assertThat(reader.isFor(3)).isTrue();
                Refusal.expect(
                        ErrorCode.INVALID_FORMAT, () -> EventAttributes.ofSent(all.encode(), 0, all.storedLength()));
                assertThat(all.withRouting(new Routing.Recipient(1)).jobOptions())
                        .isEqualTo(JobOptions.NONE);
            }
        }
    }

    @Test
    void longerValuesAreRefused() {
        byte[] most = new byte[EventAttributes.VALUE_MAX_BYTES];
        Refusal.expect(
                ErrorCode.INVALID_KEY_VALUE_LENGTH, () -> EventAttributes.NONE.withKey(new byte[most.length + 1]));
        Refusal.expect(
                ErrorCode.TOO_BIG_USER_HEADERS,
                () -> new EventAttributes(null, null, Collections.nCopies(8, new Header(most, most))));
    }

    @Test
    void typedUserHeadersBecomeText() {
        var builder = new BatchBuilder(new BufferPool(), 0);
        builder.begin();
        for (HeaderKind kind : List.of(HeaderKind.INT16, HeaderKind.UINT16, HeaderKind.BOOL)) {
            builder.headerPart(HeaderKind.STRING, new byte[] {'n'}, 0, 1);
            builder.headerPart(kind, new byte[] {-2, -1}, 0, kind == HeaderKind.BOOL ? 1 : 2);
        }
        builder.end(0, 1, 0);
        assertThat(texts(first(builder).userHeadersAsText())).containsExactly("n=-2", "n=65534", "n=true");
    }

    @Test
    void onlyHeadersThatFitBecomeUserHeaders() {
        byte[] shown = UserHeaderForms.asUserHeaders(
                List.of(header("empty", ""), header("long", "x".repeat(256)), header("fits", "y".repeat(255))));
        assertThat(texts(UserHeaderForms.asEventHeaders(shown))).containsExactly("fits=" + "y".repeat(255));
    }
}
