// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.format.Commits;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.Deadline;
import io.keptlog.storage.ArchiveHistory;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Finds the oldest moment that can still be restored, for {@code GET /archive}. Requests share one background read of the store, whose result is cached. */
public final class StoredHistory implements ArchiveHistory {
    private static final Duration FOUND_COUNTS = Duration.ofMinutes(1);
    private static final Duration FAILURE_COUNTS = Duration.ofSeconds(5);
    private static final Duration WAIT = Duration.ofSeconds(3);

    private final ArchiveSettings settings;
    private @Nullable FutureTask<Optional<Instant>> search;
    private volatile Deadline current = Deadline.inMillis(0);

    public StoredHistory(ArchiveSettings settings) {
        this.settings = settings;
    }

    @Override
    public String location() {
        return switch (settings.url()) {
            case ArchiveUrl.Directory directory -> "file://" + directory.path();
            case ArchiveUrl.Bucket bucket -> "s3://" + bucket.name() + "/" + bucket.prefix();
        };
    }

    @Override
    public @Nullable String systemUser() {
        return settings.url() instanceof ArchiveUrl.Directory ? SystemUser.name() : null;
    }

    @Override
    public Duration keep() {
        return settings.keep();
    }

    @Override
    public @Nullable Instant oldestRestorable() throws IOException {
        try {
            return Deadline.in(WAIT).get(latestSearch()).orElse(null);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
        } catch (TimeoutException e) {
            throw new IOException("It has not answered yet.", e);
        }
    }

    private synchronized FutureTask<Optional<Instant>> latestSearch() {
        if (search == null || (search.isDone() && current.passed())) {
            search = new FutureTask<>(this::read);
            Thread.ofPlatform().daemon().name("archive-history").start(search);
        }
        return search;
    }

    private Optional<Instant> read() throws IOException {
        Instant oldest = null;
        try (ObjectStore store = settings.url().open()) {
            oldest = new Commits(store).oldestRestorable();
            return Optional.ofNullable(oldest);
        } finally {
            current = Deadline.in(oldest == null ? FAILURE_COUNTS : FOUND_COUNTS);
        }
    }
}
