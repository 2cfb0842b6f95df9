// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import static io.keptlog.service.ServiceFixture.id;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.DeadLetterHeaders;
import io.keptlog.domain.claims.Progress.DeadLetter;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.EventAttributes.Header;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.LostAppend;
import io.keptlog.service.Refusal;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.send.ProduceService;
import io.keptlog.storage.PartitionLog;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.mockito.ArgumentCaptor;
import org.mockito.Mockito;

/** Dead letters that cannot be copied as usual must not hold up the later ones. */
class DeadLetterServiceTest {
    @AutoClose
    private final ServiceFixture fixture = new ServiceFixture();

    private final ProduceService produce = Mockito.spy(fixture.produce);
    private final BufferPool pool = new BufferPool();

    @BeforeEach
    void topics() {
        fixture.catalogStore.change(state -> new CatalogChange.UserCreated(
                new UserEntry(0, 1, "root", "hash", true, 0, null, Permissions.ROOT, new TreeMap<>())));
        fixture.aTopic(1, Map.of());
        fixture.catalog.createTopic(id(0), "dead", 1, ServiceFixture.settings(Map.of("idempotency_window", "7d")));
    }

    /** @return the attributes of the copies */
    private List<EventAttributes> move(long... offsets) {
        GroupView group = fixture.groups.create(id(0), id(0), "billing", Map.of("dead_letter_topic", "dead"), 0);
        var service = new DeadLetterService(fixture.catalogStore, fixture.openLogs, produce, pool);
        for (long offset : offsets) {
            List<DeadLetter> letter = List.of(new DeadLetter(offset, 1, "rejected", null, 2));
            assertThat(service.copyDeadLetters(group.topic(), group.entry(), fixture.log(0), letter))
                    .hasSize(1);
        }
        PartitionLog dead = fixture.logs.find(new PartitionRef(0, 1, 0));
        var copies = new ArrayList<EventAttributes>();
        new ChosenMessages(dead, LongStream.range(0, dead.status().endOffset()).toArray())
                .forEach((index, message) -> copies.add(message.attributes()));
        return copies;
    }

    @Test
    void oneWhoseMessageWasDeletedIsPassed() {
        fixture.produce("gone");
        fixture.log(0).sealActive(soon());
        fixture.produce("kept");
        fixture.log(0).deleteSegments(1, Gap.Reason.DELETION);
        assertThat(move(0, 1)).singleElement().matches(copy -> DeadLetterHeaders.comeFrom(copy, "events"));
    }

    @Test
    void theCopiesOfAKeyKeepTheirOrderIfAFailoverLosesOneOfThem() {
        try (var batch = new BatchBuilder(pool, 1_000)) {
            for (int id = 1; id <= 2; id++) {
                batch.attributes(EventAttributes.NONE.withKey(new byte[] {'k'}));
                batch.begin();
                batch.payload(new byte[1], 0, 1);
                batch.end(0, id, 0);
            }
            fixture.log(0).append(batch.build(), soon());
        }
        GroupView group = fixture.groups.create(id(0), id(0), "billing", Map.of("dead_letter_topic", "dead"), 0);
        var service =
                new DeadLetterService(fixture.catalogStore, fixture.openLogs, LostAppend.first(fixture.produce), pool);
        List<DeadLetter> letters =
                List.of(new DeadLetter(0, 1, "rejected", null, 2), new DeadLetter(1, 1, "rejected", null, 2));

        Refusal.expect(
                ErrorCode.PRODUCE_TIMEOUT,
                () -> service.copyDeadLetters(group.topic(), group.entry(), fixture.log(0), letters));

        assertThat(service.copyDeadLetters(group.topic(), group.entry(), fixture.log(0), letters))
                .extracting(copy -> copy.orElseThrow().offset())
                .containsExactly(0L, 1L);
    }

    @Test
    void aCopyDoesNotShortenTheIdempotencyWindowOfItsTopic() {
        fixture.produce("a");

        assertThat(move(0)).hasSize(1);

        var batch = ArgumentCaptor.forClass(MessageBatch.class);
        Mockito.verify(produce).append(Mockito.any(), batch.capture());
        assertThat(batch.getValue().idempotencyKey())
                .extracting(IdempotencyKey::windowSeconds)
                .isEqualTo(7 * 24 * 3_600);
    }

    @Test
    void oneWhoseHeadersLeaveNoRoomIsCopiedWithoutItsOrigin() {
        var headers = new ArrayList<Header>();
        for (byte name = 'a'; name < 'a' + 15; name++) {
            headers.add(new Header(new byte[] {name}, new byte[EventAttributes.VALUE_MAX_BYTES]));
        }
        int room = EventAttributes.MAX_BYTES - new EventAttributes(null, null, headers).storedLength();
        headers.add(new Header(new byte[] {'z'}, new byte[room - 32]));
        try (var batch = new BatchBuilder(pool, 2 * EventAttributes.MAX_BYTES)) {
            batch.attributes(new EventAttributes(null, null, headers));
            batch.begin();
            batch.payload(new byte[1], 0, 1);
            batch.end(0, 1, 0);
            fixture.log(0).append(batch.build(), Deadline.inMillis(60_000));
        }
        assertThat(move(0).getFirst().headers()).usingRecursiveComparison().isEqualTo(headers);
    }
}
