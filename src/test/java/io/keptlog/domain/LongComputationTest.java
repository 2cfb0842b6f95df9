// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.system.harness.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Computations of several users that share one place. */
class LongComputationTest {
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    private ComputePlaces places = new ComputePlaces(1, PATIENCE);
    private final List<String> order = new CopyOnWriteArrayList<>();
    private final List<CompletableFuture<Void>> all = new ArrayList<>();
    private final CompletableFuture<Void> released = new CompletableFuture<>();

    @AfterEach
    void release() {
        released.complete(null);
    }

    private CompletableFuture<Void> start(int user, boolean toEnd, String name, Runnable inThePlace) {
        Supplier<Boolean> work = () -> {
            LongComputation.awaitTimeSlice();
            order.add(name);
            inThePlace.run();
            return true;
        };
        CompletableFuture<Void> done = CompletableFuture.runAsync(
                () -> LongComputation.forUser(places, user)
                        .call(() -> toEnd ? LongComputation.runToEnd(work) : LongComputation.run(work)),
                task -> Thread.ofPlatform().daemon().start(task));
        all.add(done);
        return done;
    }

    private void occupy(int user, boolean toEnd, Runnable inThePlace) {
        var _ = start(user, toEnd, "first", inThePlace);
        Await.until("the place is taken", PATIENCE, () -> order.contains("first"));
    }

    private void lineUp(int user, String name) {
        int before = places.waiting();
        var _ = start(user, false, name, () -> {});
        Await.until(name + " waits", PATIENCE, () -> places.waiting() > before);
    }

    private void computeUntilReleased() {
        while (!released.isDone()) {
            Thread.onSpinWait();
        }
    }

    private void finishAll() {
        released.complete(null);
        assertThat(all).allSatisfy(done -> assertThat(done).succeedsWithin(PATIENCE));
    }

    @Test
    void usersTakeTurnsHoweverManyComputationsEachHas() {
        occupy(0, false, this::computeUntilReleased);
        List.of("a1", "a2", "a3", "a4").forEach(name -> lineUp(1, name));
        List.of("b1", "b2").forEach(name -> lineUp(2, name));

        finishAll();

        assertThat(order).containsExactly("first", "a1", "b1", "a2", "b2", "a3", "a4");
    }

    /** Keeps the place until the release, and then takes steps until the named computation has had its turn. */
    private Runnable stepsUntil(String name) {
        return () -> {
            computeUntilReleased();
            while (!order.contains(name)) {
                LongComputation.awaitTimeSlice();
            }
            order.add("end of first");
        };
    }

    @Test
    void aComputationPausesForTheOthersOfItsUser() {
        occupy(1, false, stepsUntil("own"));
        lineUp(1, "own");

        finishAll();

        assertThat(order).containsExactly("first", "own", "end of first");
    }

    @Test
    void aComputationThatRunsToItsEndPausesOnlyForOtherUsers() {
        occupy(1, true, stepsUntil("other"));
        lineUp(1, "own");
        lineUp(2, "other");

        finishAll();

        assertThat(order).containsExactly("first", "other", "end of first", "own");
    }

    @Test
    void aBlockedComputationLosesItsPlace() {
        occupy(1, false, released::join);

        assertThat(start(2, false, "other", () -> {})).succeedsWithin(PATIENCE);
        finishAll();
    }

    @Test
    void aComputationThatHasLeftItsPlaceKeepsNobodyWaitingAndWaitsForItsNextOne() {
        var answered = new CompletableFuture<Void>();
        occupy(1, false, () -> {
            LongComputation.leavePlace();
            // A thread that spins never loses its place for being blocked.
            while (!answered.isDone()) {
                Thread.onSpinWait();
            }
            LongComputation.awaitTimeSlice();
        });
        var _ = start(1, false, "other", this::computeUntilReleased);
        Await.until("the other one runs", PATIENCE, () -> order.contains("other"));

        answered.complete(null);

        Await.until("the first one waits", PATIENCE, () -> places.waiting() == 1);
        finishAll();
    }

    @Test
    void aWaitThatTakesTooLongIsRefusedAndAFailureFreesThePlace() {
        places = new ComputePlaces(1, Duration.ZERO);
        occupy(1, false, () -> {
            computeUntilReleased();
            throw new IllegalStateException("The computation has failed.");
        });

        assertThatThrownBy(start(2, false, "refused", () -> {})::join)
                .cause()
                .isInstanceOfSatisfying(
                        KeptlogException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.SERVER_BUSY));
        released.complete(null);
        assertThatThrownBy(all.getFirst()::join).hasMessageContaining("has failed");

        assertThat(start(3, false, "next", () -> {})).succeedsWithin(PATIENCE);
        assertThat(order).containsExactly("first", "next");
    }
}
