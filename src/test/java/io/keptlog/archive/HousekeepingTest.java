// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.doAnswer;
import static org.mockito.Mockito.mock;

import io.keptlog.archive.commit.RefusedException;
import io.keptlog.archive.commit.Throttle;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Commit;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DataObject;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.file.SimulatedFiles;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.mockito.AdditionalAnswers;

/** Repacking, clean-up and verification, over days. */
class HousekeepingTest {
    private final MemoryStore store = MemoryStore.initialised();
    private final Machine machine = new Machine(store);
    private final NavigableMap<Instant, Machine.Contents> moments = new TreeMap<>();

    @BeforeEach
    void createTwoPartitions() {
        machine.create();
        machine.create();
    }

    @AfterEach
    void close() throws IOException {
        machine.close();
    }

    /** Six hours. Partition 0 keeps only its newest segment, and partition 1 everything. */
    private void work() throws IOException {
        machine.pass(Duration.ofHours(6));
        machine.append(0, 3);
        machine.append(1, 1);
        machine.committer.repackAll();
        machine.log(0).deleteSegments(machine.archivedEnd(0), Gap.Reason.RETENTION);
        Machine.Contents contents = machine.commit();
        moments.put(machine.now.get(), contents);
    }

    private void commitWithoutAReply() {
        machine.append(1, 1);
        store.trouble = (request, done) -> {
            if (done && request.startsWith("PUT commits/")) {
                store.dieAt(0);
                throw new IOException("the reply is lost");
            }
        };
        assertThat(catchThrowable(machine::commit)).isInstanceOf(IOException.class);
        store.heal();
    }

    private void requireKeptMoments() throws IOException {
        for (var moment : moments.tailMap(moments.floorKey(machine.now.get().minus(Machine.KEEP)))
                .entrySet()) {
            assertThat(Machine.restored(store, Machine.until(moment.getKey()))).isEqualTo(moment.getValue());
        }
        assertThat(ArchiveCheck.run(store, Restore.Listener.NONE).findings()).isEmpty();
        requireOldestRestorable();
    }

    private void requireOldestRestorable() throws IOException {
        var commits = new Commits(store);
        long number = commits.span().oldest();
        while (!commits.read(number).header().hasFullManifest()) {
            number++;
        }
        Instant oldest = commits.read(number).header().time();
        assertThat(commits.oldestRestorable()).isEqualTo(oldest);
        assertThat(new Commits(listingNewestFirst()).oldestRestorable()).isEqualTo(oldest);
    }

    /** A directory lists its files in any order. */
    private ObjectStore listingNewestFirst() throws IOException {
        ObjectStore reversed = mock(ObjectStore.class, AdditionalAnswers.delegatesTo(store));
        List<String> keys = new ArrayList<>();
        store.list(Commit.PREFIX, keys::add);
        doAnswer(call -> keys.reversed().stream().allMatch(call.<Predicate<String>>getArgument(1)))
                .when(reversed)
                .list(any(), any());
        return reversed;
    }

    @Test
    void theOldestRestorableMomentIsFoundWhileCommitsAreBeingDeleted() throws IOException {
        assertThat(new Commits(store).oldestRestorable()).isNull();
        for (int i = 0; i < 80; i++) {
            machine.pass(Duration.ofMinutes(i % 20 == 19 ? 90 : 1));
            machine.append(1, 1);
            machine.commit();
        }
        for (int number = 1; number < 70; number++) {
            requireOldestRestorable();
            store.delete(Commit.key(number));
        }
    }

    private Manifest newest() throws IOException {
        return new Commits(store).state(new Commits(store).span().newest()).manifest();
    }

    @Test
    @Tag("long")
    void mixedObjectsBecomeOnePackADayAndOnlyWhatNoKeptCommitNeedsIsDeleted() throws IOException {
        for (int round = 0; round < 24; round++) {
            work();
            machine.committer.clean(Throttle.NONE);
            assertThat(machine.committer.problems()).isEmpty();
            assertThat(newest().mixed()).hasSizeLessThanOrEqualTo(4);
        }
        assertThat(newest().logs().get(new PartitionRef(0, 1, 0)).packs()).hasSize(5);
        assertThat(store.keys(Commit.PREFIX)).as("three days of them").hasSizeBetween(12, 13);
        requireKeptMoments();

        machine.pass(Duration.ofDays(1));
        machine.committer.repackAll();
        machine.commit();
        machine.pass(Duration.ofDays(400));
        machine.committer.clean(Throttle.NONE);
        assertThat(store.keys(Commit.PREFIX)).hasSize(1);
        assertThat(store.keys(DataObject.PREFIX))
                .containsExactlyInAnyOrderElementsOf(
                        newest().objects().map(DataObject::key).toList());
        assertThat(Machine.restored(store)).isEqualTo(moments.lastEntry().getValue());
    }

    @Test
    @Tag("long")
    void aKillAtAnyRequestOfARepackingOrACleanUpLosesNothing() throws IOException {
        for (int round = 0; round < 14; round++) {
            work();
        }
        for (int step = 0; ; step += 3) {
            machine.pass(Duration.ofHours(21));
            store.dieAt(step);
            try {
                machine.committer.repackAll();
                machine.commit();
                machine.committer.clean(Throttle.NONE);
                assertThat(step).isGreaterThan(20);
                break;
            } catch (IOException expected) {
                store.heal();
            }
            assertThat(Machine.restored(store)).isEqualTo(moments.lastEntry().getValue());
            machine.restart();
            work();
            machine.committer.clean(Throttle.NONE);
        }
        store.heal();
        requireKeptMoments();
    }

    @Test
    void aClockThatWasFarBehindDoesNotExpireYoungCommits() throws IOException {
        work();
        work();
        machine.pass(Duration.ofDays(-900));
        machine.append(0, 1);
        machine.commit();
        machine.pass(Duration.ofDays(900));
        work();
        work();
        assertThat(machine.committer.clean(Throttle.NONE)).isZero();
    }

    @Test
    void whatVerificationFindsDamagedIsUploadedAgain() throws IOException {
        for (int round = 0; round < 6; round++) {
            work();
        }
        machine.append(1, 1);
        Machine.Contents contents = machine.commit();
        assertThat(machine.committer.verify(Throttle.NONE)).isTrue();
        assertThat(machine.committer.verifiedMillis()).isEqualTo(machine.clock.millis());

        store.damage(newest().logs()
                .get(new PartitionRef(0, 1, 0))
                .packs()
                .getFirst()
                .object()
                .key());
        store.objects.remove(newest().mixed().getLast().key());
        store.damage(Commit.key(6));
        assertThat(machine.committer.verify(Throttle.NONE)).isFalse();
        assertThat(machine.committer.damagedObjects()).isEqualTo(3);

        machine.committer.repackAll();
        machine.commit();
        assertThat(machine.committer.damagedObjects()).isZero();
        assertThat(machine.committer.verify(Throttle.NONE)).isTrue();
        assertThat(Machine.restored(store)).isEqualTo(contents);
    }

    @ParameterizedTest
    @ValueSource(strings = {DataObject.PREFIX, Commit.PREFIX})
    void anObjectThatCannotBeReadIsDamage(String kind) throws IOException {
        work();
        work();
        String key = store.keys(kind).getLast();
        store.trouble = (request, done) -> {
            if (request.equals("GET " + key)) {
                throw new ObjectStore.UnreadableObjectException(key, "Input/output error", null);
            }
        };
        assertThat(ArchiveCheck.run(store, Restore.Listener.NONE).findings())
                .anyMatch(finding -> finding.contains(key + " cannot be read: Input/output error"));
        assertThatThrownBy(() -> Machine.restored(store)).isInstanceOf(Restore.LossException.class);
        assertThat(Machine.restored(store, new RestoreRequest(Machine.DATA, null, null, true, false))
                        .messages())
                .isEqualTo(moments.firstEntry().getValue().messages());

        assertThat(machine.committer.verify(Throttle.NONE)).isFalse();
        assertThat(machine.committer.damagedObjects()).isOne();
        machine.committer.repackAll();
        machine.commit();
        assertThat(machine.committer.verify(Throttle.NONE)).isTrue();
        assertThat(Machine.restored(store)).isEqualTo(moments.lastEntry().getValue());
    }

    @Test
    void aStoreThatCannotBeReadForAWhileIsNotDamage() throws IOException {
        work();
        var failuresLeft = new AtomicInteger();
        var armed = new AtomicBoolean();
        store.trouble = (request, done) -> {
            armed.compareAndSet(false, request.startsWith("GET " + DataObject.PREFIX));
            if (armed.get() && failuresLeft.getAndDecrement() > 0) {
                throw new ObjectStore.UnreadableObjectException(request, "Input/output error", null);
            }
        };
        var acceptingLoss = new RestoreRequest(Machine.DATA, null, null, true, false);
        failuresLeft.set(1_000);
        assertThatThrownBy(() -> Machine.restored(store, acceptingLoss)).hasMessageContaining("Input/output error");

        armed.set(false);
        failuresLeft.set(1);
        assertThat(Machine.restored(store, acceptingLoss))
                .isEqualTo(moments.lastEntry().getValue());
    }

    @Test
    void aVerificationThatOutlastsItsLineageChangesNothing() throws IOException {
        work();
        var once = new AtomicBoolean();
        boolean intact = machine.committer.verify(bytes -> {
            if (!once.getAndSet(true)) {
                machine.committer.close();
                work();
            }
        });
        machine.restart();
        work();
        assertThat(intact).isFalse();
        assertThat(Machine.restored(store)).isEqualTo(moments.lastEntry().getValue());
    }

    @Test
    void aCleanUpThatOutlastsItsLineageDeletesNoMore() throws IOException {
        for (int round = 0; round < 16; round++) {
            work();
        }
        assertThatThrownBy(() -> machine.committer.clean(bytes -> machine.committer.close()))
                .hasMessageContaining("closed");
        assertThat(store.keys(Commit.PREFIX)).hasSize(16);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aCleanUpThatIsOvertakenWhileItWaitsDeletesNothingThatTheHeirNeeds(boolean afterALostReply) throws IOException {
        for (int round = 0; round < 22; round++) {
            work();
        }
        var takeOver = new RestoreRequest(Machine.DATA, moments.firstKey(), null, false, true);
        var once = new AtomicBoolean();

        Throwable refusal = catchThrowable(() -> machine.committer.clean(bytes -> {
            if (!once.getAndSet(true)) {
                if (afterALostReply) {
                    commitWithoutAReply();
                }
                new Restore(store, new SimulatedFiles(7), machine.clock, takeOver, Restore.Listener.NONE).run();
            }
        }));

        assertThat(Machine.restored(store)).isEqualTo(moments.firstEntry().getValue());
        assertThat(refusal).isInstanceOf(RefusedException.class);
    }

    @Test
    void commitsFromANumberOnAreFoundWithoutTheEarlierOnes() throws IOException {
        work();
        work();
        work();
        assertThat(new Commits(store).spanFrom(2)).isEqualTo(new Commits.Span(2, 3));
        assertThat(new Commits(store).spanFrom(4)).isEqualTo(new Commits.Span(0, 0));
    }

    @Test
    void anArchiveThatWasEmptiedGetsEverythingAgain() throws IOException {
        work();
        work();
        store.objects.keySet().retainAll(Set.of(ArchiveMarker.KEY));
        work();
        assertThat(Machine.restored(store)).isEqualTo(moments.lastEntry().getValue());
    }

    @Test
    void aTakeOverOfAnEarlierMomentSurvivesCleanUpAndFencesAServerThatSleptThroughIt() throws IOException {
        for (int round = 0; round < 9; round++) {
            work();
        }
        var files = new SimulatedFiles(7);
        new Restore(
                        store,
                        files,
                        machine.clock,
                        new RestoreRequest(Machine.DATA, moments.firstKey(), null, false, true),
                        Restore.Listener.NONE)
                .run();
        try (var heir = new Machine(store, files)) {
            heir.now.set(machine.now.get().plus(Duration.ofDays(2)));
            assertThat(heir.commit()).isEqualTo(moments.firstEntry().getValue());
            assertThat(heir.committer.clean(Throttle.NONE)).isPositive();
            assertThat(Machine.restored(store)).isEqualTo(moments.firstEntry().getValue());

            heir.pass(Duration.ofDays(9));
            heir.committer.clean(Throttle.NONE);
            assertThat(store.keys(Commit.PREFIX))
                    .as("the old server's next number is free again")
                    .doesNotContain(Commit.key(10));
            machine.now.set(heir.now.get());
            assertThat(machine.committer.clean(Throttle.NONE)).isZero();
            assertThatThrownBy(this::work).isInstanceOf(RefusedException.class);
            assertThat(Machine.restored(store)).isEqualTo(moments.firstEntry().getValue());
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 2})
    void aCommitThatWaitedThroughAnotherOwnersCleanUpIsNotSentAgain(int earlierCommits) throws IOException {
        for (int round = 0; round < earlierCommits; round++) {
            work();
        }
        String waiting = Commit.key(earlierCommits + 1);
        machine.append(1, 1);
        store.trouble = (request, done) -> {
            if (request.equals("PUT " + waiting)) {
                throw new IOException("the store is away");
            }
        };
        assertThatThrownBy(machine::commit).hasMessage("the store is away");
        store.heal();

        var files = new SimulatedFiles(7);
        if (earlierCommits > 0) {
            var takeOver = new RestoreRequest(Machine.DATA, null, null, false, true);
            new Restore(store, files, machine.clock, takeOver, Restore.Listener.NONE).run();
        }
        try (var owner = new Machine(store, files)) {
            owner.now.set(machine.now.get());
            owner.commit();
            owner.pass(Duration.ofDays(1));
            owner.node.catalog.change(state -> new CatalogChange.StreamCreated(state.nextStreamId(), 1, "x", Map.of()));
            owner.commit();
            owner.pass(Duration.ofDays(9));
            owner.committer.clean(Throttle.NONE);
            machine.now.set(owner.now.get());
        }
        assertThat(store.objects).doesNotContainKey(waiting);

        assertThatThrownBy(machine::commit).isInstanceOf(RefusedException.class);
        assertThat(store.objects).doesNotContainKey(waiting);
    }
}
