// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import org.apache.bookkeeper.discover.BookieServiceInfo;
import org.apache.bookkeeper.net.BookieId;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The settings of each bookie, for writers. Settings change only with a restart, after which a bookie registers again, so an answer holds for one
 * registration. Bookies are asked on other threads. A caller waits only for the first answer of a registration, and no longer than
 * {@link BookieAdminClient#ANSWER} after the question. Thread-safe.
 */
final class BookieSettingsCache {
    private static final Logger LOG = LoggerFactory.getLogger(BookieSettingsCache.class);
    private static final Duration AGAIN_AFTER_ANSWER = Duration.ofMinutes(1);
    private static final long RECONNECT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final Function<BookieId, Optional<BookieServiceInfo>> registrations;
    private final Source source;
    private final Duration againWithoutAnswer;
    private final Map<String, Inquiry> inquiries = new ConcurrentHashMap<>();

    interface Source {
        /** Empty if the bookie does not tell. */
        Optional<BookieSettings> read(BookieServiceInfo bookie) throws IOException;
    }

    /**
     * The latest question to a bookie.
     *
     * @param registration null if the bookie was never seen registered
     * @param earlier the outcome of the question before, for the same registration
     * @param answer never fails
     * @param wanted until when callers wait for a first answer
     */
    private record Inquiry(
            BookieId id,
            @Nullable BookieServiceInfo registration,
            @Nullable BookieSettings earlier,
            CompletableFuture<Answer> answer,
            Deadline wanted) {
        @Nullable
        BookieSettings known() {
            return answer.isDone() ? answer.join().settings() : earlier;
        }
    }

    private record Answer(BookieSettings settings, Deadline askAgain) {}

    /**
     * @param registrations see {@link Bookies#registration}
     * @param againWithoutAnswer how soon a bookie that has not answered is asked again
     */
    BookieSettingsCache(
            Function<BookieId, Optional<BookieServiceInfo>> registrations, Source source, Duration againWithoutAnswer) {
        this.registrations = registrations;
        this.source = source;
        this.againWithoutAnswer = againWithoutAnswer;
    }

    /** Neither asks nor waits; empty before the bookie's first answer. */
    Optional<BookieSettings> known(String bookie) {
        return Optional.ofNullable(inquiries.get(bookie)).map(Inquiry::known);
    }

    BookieSettings get(String bookie) {
        Inquiry inquiry = inquiries.get(bookie);
        if (inquiry == null || !isCurrent(inquiry)) {
            inquiry = inquiries.compute(
                    bookie, (b, latest) -> latest != null && isCurrent(latest) ? latest : inquire(b, latest));
        }
        BookieSettings known = inquiry.known();
        if (known != null) {
            return known;
        }
        try {
            return inquiry.wanted().get(inquiry.answer()).settings();
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug("bookie {} has not told its settings yet: {}", bookie, e.toString());
            return BookieSettings.UNKNOWN;
        }
    }

    private boolean isCurrent(Inquiry inquiry) {
        return !isNew(registrations.apply(inquiry.id()).orElse(null), inquiry)
                && !(inquiry.answer().isDone()
                        && inquiry.answer().join().askAgain().passed());
    }

    /** A bookie that has left is still judged by its last registration, under which it has stored what it has. */
    @SuppressWarnings("ReferenceEquality")
    private static boolean isNew(@Nullable BookieServiceInfo registration, Inquiry inquiry) {
        return registration != null && registration != inquiry.registration();
    }

    private Inquiry inquire(String bookie, @Nullable Inquiry latest) {
        BookieId id = BookieId.parse(bookie);
        BookieServiceInfo now = registrations.apply(id).orElse(null);
        Inquiry before = latest == null || isNew(now, latest) ? null : latest;
        BookieSettings earlier = before == null ? null : before.known();
        var wanted = Deadline.in(BookieAdminClient.ANSWER);
        CompletableFuture<Answer> answer = now == null
                ? CompletableFuture.completedFuture(noAnswer(earlier))
                : CompletableFuture.supplyAsync(() -> ask(bookie, now, earlier, wanted), Thread::startVirtualThread);
        return new Inquiry(id, before == null ? now : before.registration(), earlier, answer, wanted);
    }

    private Answer ask(
            String bookie, BookieServiceInfo registration, @Nullable BookieSettings earlier, Deadline wanted) {
        while (true) {
            try {
                return source.read(registration)
                        .map(settings -> new Answer(settings, Deadline.in(AGAIN_AFTER_ANSWER)))
                        .orElseGet(() -> noAnswer(earlier));
            } catch (IOException | RuntimeException e) {
                // A bookie registers a moment before its admin server listens.
                if (!(e instanceof ConnectException) || earlier != null || wanted.passed()) {
                    LOG.debug("the settings of bookie {} cannot be read: {}", bookie, e.toString());
                    return noAnswer(earlier);
                }
                LockSupport.parkNanos(this, RECONNECT_NANOS);
            }
        }
    }

    private Answer noAnswer(@Nullable BookieSettings earlier) {
        return new Answer(Objects.requireNonNullElse(earlier, BookieSettings.UNKNOWN), Deadline.in(againWithoutAnswer));
    }
}
