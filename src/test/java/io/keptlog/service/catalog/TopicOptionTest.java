// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.catalog;

import static io.keptlog.service.ServiceFixture.settings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions.Compression;
import io.keptlog.service.Refusal;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.catalog.TopicOption.OptionSpec;
import io.keptlog.service.catalog.TopicOption.OptionValue;
import io.keptlog.service.catalog.TopicOption.TopicSettings;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class TopicOptionTest {
    private static TopicOptions create(Map<String, String> options) {
        return TopicOption.forCreation(settings(options), 1);
    }

    private static void refused(ThrowingCallable action, ErrorCode code, String field) {
        KeptlogException refusal = Refusal.expect(code, action);
        assertThat(refusal.field()).isEqualTo(field);
        assertThat(refusal.reason()).contains(field);
    }

    @Test
    void theTwoDurabilitiesAreIndependentAndReplicatedByDefault() {
        TopicOptions none = create(Map.of());
        assertThat(none.durability()).isEqualTo(Durability.REPLICATED);
        assertThat(none.consumerOffsetDurability()).isEqualTo(Durability.REPLICATED);
        TopicOptions messages = create(Map.of("durability", "persisted"));
        assertThat(messages.durability()).isEqualTo(Durability.PERSISTED);
        assertThat(messages.consumerOffsetDurability()).isEqualTo(Durability.REPLICATED);
        TopicOptions offsets = create(Map.of("consumer_offset_durability", "persisted"));
        assertThat(offsets.durability()).isEqualTo(Durability.REPLICATED);
        assertThat(offsets.consumerOffsetDurability()).isEqualTo(Durability.PERSISTED);
    }

    @Test
    void anOptionThatIsSetToItsDefaultIsExplicit() {
        assertThat(create(Map.of()).explicit()).containsExactly("compression_algorithm");
        assertThat(create(Map.of("durability", "replicated", "segment_size", "0"))
                        .explicit())
                .containsExactly("compression_algorithm", "durability", "segment_size");
    }

    @Test
    void allOptionsAreReportedInTheOrderInWhichTheyAreListed() {
        List<OptionValue> values = OptionValue.of(create(Map.of()), 1);
        assertThat(values)
                .extracting(OptionValue::key)
                .containsExactlyElementsOf(
                        OptionSpec.TOPIC.stream().map(OptionSpec::key).toList());
        assertThat(values)
                .extracting(OptionValue::value)
                .containsExactly(
                        "none",
                        "18446744073709551615",
                        "18446744073709551615",
                        "1073741824",
                        "replicated",
                        "replicated",
                        "1024",
                        "1048576",
                        "false",
                        "mutable",
                        "1",
                        "3600000000",
                        "none");
    }

    @ParameterizedTest
    @CsvSource({
        "message_expiry, 7 days, 604800000000",
        "message_expiry, 1h 30min, 5400000000",
        "message_expiry, 1000, 1000",
        "message_expiry, 2 months, 5259600000000",
        "message_expiry, 2m, 120000000",
        "message_expiry, 0, 18446744073709551615",
        "message_expiry, never, 18446744073709551615",
        "message_expiry, 18446744073709551615, 18446744073709551615",
        "max_topic_size, 10 GiB, 10737418240",
        "max_topic_size, 2000000000, 2000000000",
        "max_topic_size, unlimited, 18446744073709551615",
        "segment_size, 128 MiB, 134217728",
        "segment_size, 128MiB, 134217728",
        "segment_size, 1.5 MiB, 1572864",
        "segment_size, 0, 1073741824",
        "segment_size, 128Mi, 134217728",
        "max_topic_size, 10G, 10000000000",
        "message_expiry, P7D, 604800000000",
        "message_expiry, Unlimited, 18446744073709551615",
        "durability, Persisted, persisted",
        "messages_required_to_save, 1, 1",
        "messages_required_to_save, 16777216, 16777216",
        "size_of_messages_required_to_save, 1 GiB, 1073741824",
        "size_of_messages_required_to_save, 0, 1048576",
        "preallocate_segments, true, true",
        "compression_algorithm, gzip, gzip",
        "partition_resize_policy, fixed, fixed",
        "partition_resize_policy, mutable, mutable"
    })
    void valuesBecomeCanonical(String key, String text, String canonical) {
        assertThat(OptionValue.of(create(Map.of(key, text)), 1))
                .filteredOn(option -> option.key().equals(key))
                .singleElement()
                .returns(canonical, OptionValue::value)
                .returns(true, OptionValue::explicit);
    }

    @ParameterizedTest
    @CsvSource({
        "message_expiry, 7 dayz",
        "message_expiry, 2M",
        "idempotency_window, 3600000",
        "message_expiry, -1",
        "message_expiry, 18446744073709551616",
        "message_expiry, 1e3",
        "message_expiry, ''",
        "max_topic_size, many",
        "max_topic_size, 18446744073709551616",
        "segment_size, 1048575",
        "segment_size, 1048577",
        "segment_size, 524288",
        "segment_size, 1073742336",
        "segment_size, ' 1048576'",
        "segment_size, 0x100000",
        "durability, fsync",
        "durability, ''",
        "consumer_offset_durability, none",
        "messages_required_to_save, 0",
        "messages_required_to_save, 16777217",
        "messages_required_to_save, 1 KiB",
        "size_of_messages_required_to_save, 1073741825",
        "preallocate_segments, always",
        "preallocate_segments, T",
        "compression_algorithm, lz4",
        "partition_resize_policy, frozen"
    })
    void invalidValuesAreRefusedWithTheKey(String key, String text) {
        refused(() -> create(Map.of(key, text)), ErrorCode.INVALID_OPTION_VALUE, key);
    }

    @ParameterizedTest
    @ValueSource(strings = {"enforce_fsync", "durabilty", "Durability", "replication_factors", "ensemble_size"})
    void unknownKeysAreRefused(String key) {
        refused(() -> create(Map.of("durability", "persisted", key, "1")), ErrorCode.UNSUPPORTED_OPTION_KEY, key);
    }

    @Test
    void anUnknownKeyIsAnsweredWithTheKnownOnes() {
        assertThatThrownBy(() -> create(Map.of("retention.ms", "1"))).hasMessageContaining("message_expiry");
    }

    @Test
    void emptyAndOverlongKeysAreRefusedAndShortenedInTheMessage() {
        Refusal.expect(ErrorCode.UNSUPPORTED_OPTION_KEY, () -> create(Map.of("", "1")));
        refused(() -> create(Map.of("k".repeat(256), "1")), ErrorCode.UNSUPPORTED_OPTION_KEY, "k".repeat(64));
    }

    @Test
    void tooManyBytesOfOptionsAreRefused() {
        Map<String, String> many = new HashMap<>();
        many.put("durability", "x".repeat(100_000));
        Refusal.expect(ErrorCode.OPTIONS_BLOCK_TOO_LARGE, () -> create(many));
    }

    @Test
    void aTopicSizeBelowTheSegmentSizeIsRefused() {
        refused(
                () -> create(Map.of("max_topic_size", "1048576", "segment_size", "2 MiB")),
                ErrorCode.INVALID_TOPIC_SIZE,
                "max_topic_size");
        assertThat(create(Map.of("max_topic_size", "1 MiB", "segment_size", "1 MiB"))
                        .maxTopicSizeBytes())
                .isEqualTo(1 << 20);
    }

    @Test
    void preallocationIsLimitedForAllPartitionsTogether() {
        var settings = settings(Map.of("preallocate_segments", "true"));
        assertThat(TopicOption.forCreation(settings, 64).preallocateSegments()).isTrue();
        refused(() -> TopicOption.forCreation(settings, 65), ErrorCode.INVALID_OPTION_VALUE, "preallocate_segments");
    }

    @Test
    void anUpdateChangesOnlyTheOptionsThatItNames() {
        TopicOptions before = create(Map.of("message_expiry", "7 days", "durability", "persisted"));
        TopicOptions after = TopicOption.forUpdate(
                before, new TopicSettings(Map.of("compression_algorithm", "gzip"), Map.of("max_topic_size", "4 GiB")));
        assertThat(after.compression()).isEqualTo(Compression.GZIP);
        assertThat(after.maxTopicSizeBytes()).isEqualTo(4L << 30);
        assertThat(after.messageExpiryMicros()).isEqualTo(before.messageExpiryMicros());
        assertThat(after.durability()).isEqualTo(Durability.PERSISTED);
        assertThat(after.explicit())
                .containsExactly("compression_algorithm", "durability", "max_topic_size", "message_expiry");
    }

    @Test
    void zeroInAnUpdateSelectsTheServersDefault() {
        TopicOptions before = create(Map.of("message_expiry", "7 days"));
        TopicOptions after = TopicOption.forUpdate(before, new TopicSettings(Map.of("message_expiry", "0"), Map.of()));
        assertThat(after.messageExpiryMicros()).isEqualTo(TopicOptions.NEVER);
        assertThat(after.explicit()).doesNotContain("message_expiry");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "segment_size",
                "durability",
                "consumer_offset_durability",
                "messages_required_to_save",
                "size_of_messages_required_to_save",
                "preallocate_segments",
                "partition_resize_policy",
                "replication_factor"
            })
    void optionsForCreationAreRefusedInAnUpdateEvenWithTheSameValue(String key) {
        TopicOptions before = create(Map.of());
        String same = OptionValue.of(before, 1).stream()
                .filter(o -> o.key().equals(key))
                .findFirst()
                .orElseThrow()
                .value();
        refused(
                () -> TopicOption.forUpdate(before, new TopicSettings(Map.of(), Map.of(key, same))),
                ErrorCode.UNSUPPORTED_OPTION_KEY,
                key);
    }

    @Test
    void defaultsAreListedAsLittleEndianBytes() {
        try (var services = new ServiceFixture()) {
            List<OptionSpec> specs = services.catalog.options("topic");
            assertThat(specs.get(6).key()).isEqualTo("messages_required_to_save");
            assertThat(specs.get(6).defaultValue()).containsExactly(0, 4, 0, 0);
            assertThat(specs.get(3).defaultValue()).containsExactly(0, 0, 0, 64, 0, 0, 0, 0);
            assertThat(services.catalog.options("user")).isEmpty();
            Refusal.expect(ErrorCode.INVALID_COMMAND, () -> services.catalog.options("planet"));
        }
    }
}
