// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import java.io.IOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.bookkeeper.discover.BookieServiceInfo;
import org.junit.jupiter.api.Test;

class BookieSettingsCacheTest {
    private static final BookieSettings SYNCED = new BookieSettings(JournalSync.SYNCED, false);
    private static final Duration PATIENT = Duration.ofMinutes(1);

    private final AtomicReference<Optional<BookieServiceInfo>> registration =
            new AtomicReference<>(Optional.of(new BookieServiceInfo()));
    private final AtomicInteger questions = new AtomicInteger();

    private BookieSettingsCache cache(BookieSettingsCache.Source source) {
        return new BookieSettingsCache(id -> registration.get(), source, Duration.ZERO);
    }

    @Test
    void writersDoNotWaitWhileASilentBookieIsAskedAgain() {
        var late = new CompletableFuture<Optional<BookieSettings>>();
        BookieSettingsCache cache = cache(bookie -> questions.incrementAndGet() == 1 ? Optional.empty() : late.join());
        await().atMost(PATIENT).until(() -> cache.get("bookie").equals(BookieSettings.UNKNOWN) && questions.get() == 2);
        for (int writer = 0; writer < 1_000; writer++) {
            assertThat(cache.get("bookie")).isEqualTo(BookieSettings.UNKNOWN);
        }
        assertThat(questions).hasValue(2);
        late.complete(Optional.of(SYNCED));
        await().atMost(PATIENT).until(() -> cache.get("bookie").equals(SYNCED));
    }

    @Test
    void anAnswerHoldsUntilTheBookieRegistersAgain() {
        BookieSettingsCache cache = cache(bookie -> {
            return switch (questions.incrementAndGet()) {
                case 1 -> throw new ConnectException("not listening yet");
                case 2 -> Optional.of(SYNCED);
                default -> throw new IOException("no answer");
            };
        });
        await().atMost(PATIENT).until(() -> cache.get("bookie").equals(SYNCED));
        registration.set(Optional.empty());
        assertThat(cache.get("bookie")).isEqualTo(SYNCED);
        registration.set(Optional.of(new BookieServiceInfo()));
        assertThat(cache.get("bookie")).isEqualTo(BookieSettings.UNKNOWN);
    }
}
