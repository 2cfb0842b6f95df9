// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.service.Refusal;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.function.IntPredicate;
import org.junit.jupiter.api.Test;

class RequestBudgetTest {
    private static final int TOTAL = 1600;
    private static final int BODY = 40;
    private static final int RESERVE = TOTAL / 8;

    private final RequestBudget budget = new RequestBudget(TOTAL, BODY, 1, 100);

    private RequestBudget.Share take(int user, long bytes) {
        return budget.take(user, bytes, false);
    }

    /** Takes bodies until none is given any more. */
    private List<RequestBudget.Share> takeAll(int user) {
        List<RequestBudget.Share> shares = new ArrayList<>();
        try {
            while (true) {
                shares.add(take(user, BODY));
            }
        } catch (KeptlogException e) {
            assertThat(e.code()).isEqualTo(ErrorCode.SERVER_BUSY);
            assertThat(e.retryAfterSeconds()).isPositive();
            return shares;
        }
    }

    private static int enterUntilRefused(RequestBudget budget, int user) {
        int entered = 0;
        while (budget.enter(user)) {
            entered++;
        }
        budget.leave(user);
        return entered;
    }

    @Test
    void aUserGetsHalfOfTheRequestsThatTheOthersLeaveFreeAndAlwaysAFew() {
        var budget = new RequestBudget(TOTAL, BODY, 128, 1);
        assertThat(enterUntilRefused(budget, 1)).isEqualTo(64);
        assertThat(enterUntilRefused(budget, 2)).isEqualTo(32);
        for (int user = 3; user < 50; user++) {
            assertThat(enterUntilRefused(budget, user)).isGreaterThanOrEqualTo(2);
        }
        for (int i = 0; i < 64; i++) {
            budget.leave(1);
        }
        assertThat(budget.enter(1)).isTrue();
    }

    /** For each of 100 inboxes in turn, how often the attempt succeeds. */
    private static List<Integer> exhaust(IntPredicate attempt) {
        List<Integer> counts = new ArrayList<>();
        for (int inbox = 1; inbox <= 100; inbox++) {
            int count = 0;
            while (attempt.test(inbox)) {
                count++;
            }
            counts.add(count);
        }
        return counts.stream().filter(count -> count > 0).toList();
    }

    private static boolean takes(RequestBudget budget, int inbox, long bytes) {
        return catchThrowableOfType(KeptlogException.class, () -> budget.take(-1, inbox, bytes, true)) == null;
    }

    @Test
    void theInboxesOfAUserDivideOneShareAsUsersDivideTheWhole() {
        var requests = new RequestBudget(TOTAL, BODY, 128, 1);
        assertThat(exhaust(inbox -> {
                    boolean entered = requests.enter(-1, inbox);
                    if (!entered) {
                        requests.leave(-1, inbox);
                    }
                    return entered;
                }))
                .containsExactly(32, 16, 8, 4, 2, 1, 1);
        assertThat(exhaust(inbox -> takes(budget, inbox, BODY))).containsExactly(10, 5, 2, 1, 1, 1);
        var writes = new RequestBudget(TOTAL, BODY, 1, 16);
        assertThat(exhaust(inbox -> takes(writes, inbox, 1))).containsExactly(8, 4, 2, 1, 1);
    }

    @Test
    void theOnlyRequestOfAnInboxCanGrowAsFarAsThatOfAUser() {
        try (RequestBudget.Share share = budget.take(-1, 7, BODY, true)) {
            share.growTo(budget.largestShare());
            assertThat(takes(budget, 7, 1)).isFalse();
        }
        assertThat(exhaust(inbox -> takes(budget, inbox, BODY))).startsWith(10);
    }

    @Test
    void aUserGetsHalfOfWhatTheOthersLeaveFree() {
        assertThat(takeAll(1)).hasSize(TOTAL / 2 / BODY);
        assertThat(takeAll(2)).hasSize(TOTAL / 4 / BODY);
        assertThat(takeAll(3)).hasSize(TOTAL / 8 / BODY);
    }

    @Test
    void whoHoldsNothingGetsAFullBodyFromTheReserveUntilThatIsUsedUp() {
        for (int user = 1; user <= 3; user++) {
            assertThat(takeAll(user)).isNotEmpty();
        }
        for (int user = 4; user < 4 + RESERVE / BODY; user++) {
            assertThat(take(user, BODY)).isNotNull();
        }
        Refusal.expect(ErrorCode.SERVER_BUSY, () -> take(99, BODY));
    }

    @Test
    void severalSmallBodiesMayTakeThePlaceOfAFullOne() {
        takeAll(1);
        takeAll(2);
        takeAll(3);
        for (int i = 0; i < BODY / 10; i++) {
            assertThat(take(4, 10)).isNotNull();
        }
        Refusal.expect(ErrorCode.SERVER_BUSY, () -> take(4, 10));
    }

    @Test
    void oneBodyFitsABudgetOfItsSize() {
        var small = new RequestBudget(BODY, BODY, 1, 1);
        try (var share = small.take(1, BODY, true)) {
            Refusal.expect(ErrorCode.SERVER_BUSY, () -> small.take(2, 1, true));
        }
        assertThat(small.take(2, BODY, true)).isNotNull();
    }

    @Test
    void writesAreCountedByUserAndGivenBack() {
        var budget = new RequestBudget(TOTAL, BODY, 1, 1);
        try (var first = budget.take(1, 1, true)) {
            assertThat(budget.take(1, 1, false)).as("not a write").isNotNull();
            assertThat(budget.take(2, 1, true)).as("another user").isNotNull();
            Refusal.expect(ErrorCode.TOO_MANY_IN_FLIGHT_WRITES, () -> budget.take(1, 1, true));
        }
        assertThat(budget.take(1, 1, true)).isNotNull();
    }

    @Test
    void everythingIsGivenBackAndNoUserIsRememberedAfterwards() {
        var random = new Random(16);
        Deque<RequestBudget.Share> held = new ArrayDeque<>();
        for (int i = 0; i < 10_000; i++) {
            if (random.nextBoolean() && !held.isEmpty()) {
                held.remove().close();
            } else {
                try {
                    held.add(budget.take(random.nextInt(50), 1 + random.nextInt(BODY), random.nextBoolean()));
                } catch (KeptlogException e) {
                    assertThat(held).isNotEmpty();
                }
            }
        }
        held.forEach(RequestBudget.Share::close);
        assertThat(budget.users()).isZero();
        assertThat(takeAll(1)).hasSize(TOTAL / 2 / BODY);
    }

    @Test
    void aShareGrowsWhenThereIsRoomAndGivesAllBack() {
        RequestBudget.Share lines = take(1, 10);
        lines.growTo(BODY);
        lines.growTo(10);
        RequestBudget.Share others = take(2, TOTAL - BODY);
        Refusal.expect(ErrorCode.SERVER_BUSY, () -> lines.growTo(BODY + 1));
        others.close();
        lines.close();
        assertThat(budget.users()).isZero();
        assertThat(take(3, TOTAL)).isNotNull();
    }
}
