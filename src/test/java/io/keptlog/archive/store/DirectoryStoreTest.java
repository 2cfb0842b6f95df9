// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.Uninterruptibles;
import io.keptlog.storage.file.FaultyFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.InterceptedFiles.Call;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Directories on file systems that lack something, fail, or hang. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class DirectoryStoreTest {
    private static final byte[] BYTES = {1, 2, 3};
    private static final Duration SHORT = Duration.ofMillis(5);

    @TempDir
    Path root;

    private ObjectStore store;

    @BeforeEach
    void prepare() throws IOException {
        store = new DirectoryStore(root);
        store.prepare(List.of("data/"));
        store.put("data/taken", ByteBuffer.wrap(BYTES));
    }

    @ParameterizedTest
    @ValueSource(strings = {"Operation not permitted", "Function not implemented", "Vorgang nicht zulässig"})
    void withoutHardLinksEvenATakenNameHasNoConditionalWrite(String reason) {
        var without = new DirectoryStore(root, TimedCalls.SILENCE, (from, to) -> {
            throw Files.exists(to)
                    ? new FileAlreadyExistsException(to.toString())
                    : new FileSystemException(to.toString(), null, reason);
        });
        assertThatThrownBy(() -> without.create("data/taken", BYTES))
                .isInstanceOf(ObjectStore.ConditionRefusedException.class);
        assertThat(root.resolve("tmp")).isEmptyDirectory();
    }

    @Test
    void aLinkThatFailsOnceDoesNotCostTheConditionalWrites() throws IOException {
        var failed = new AtomicBoolean();
        var flaky = new DirectoryStore(root, TimedCalls.SILENCE, (from, to) -> {
            if (!failed.getAndSet(true)) {
                throw new FileSystemException(to.toString(), null, "Input/output error");
            }
            Files.createLink(to, from);
        });
        assertThat(flaky.create("data/taken", BYTES)).isFalse();
        assertThat(flaky.create("data/free", BYTES)).isTrue();
        assertThat(store.get("data/free")).isEqualTo(BYTES);
    }

    /** A commit whose write has failed counts as archived when it can be read. */
    @Test
    void anObjectIsNotReturnedWhileItsNameCannotBeSynced() throws IOException {
        var faults = new FaultyFiles(FileLayer.system());
        var failing = new DirectoryStore(root, TimedCalls.SILENCE, (from, to) -> Files.createLink(to, from), faults);
        faults.failFrom(Call.SYNC_DIRECTORY, path -> true, 1, () -> new IOException("EIO"));
        assertThatThrownBy(() -> failing.create("data/new", BYTES)).hasMessageContaining("EIO");

        assertThatThrownBy(() -> failing.get("data/new"))
                .isExactlyInstanceOf(IOException.class)
                .hasMessageContaining("EIO");
        assertThat(failing.get("data/taken")).isEqualTo(BYTES);
        faults.heal();
        assertThat(failing.get("data/new")).isEqualTo(BYTES);
    }

    @Test
    void onlyAnObjectThatIsThereCountsAsUnreadable() throws IOException {
        Files.createSymbolicLink(root.resolve("data/loop"), Path.of("loop"));
        assertThatThrownBy(() -> store.get("data/loop"))
                .isInstanceOf(ObjectStore.UnreadableObjectException.class)
                .hasMessageNotContaining(root.toString());

        Files.createSymbolicLink(root.resolve("broken"), Path.of("broken"));
        assertThatThrownBy(() -> store.get("broken/any")).isExactlyInstanceOf(IOException.class);
        assertThat(store.get("data/missing")).isNull();
    }

    @Test
    void aReadThatHangsInTheKernelIsGivenUp() throws IOException {
        Path pipe = root.resolve("data/pipe");
        Shell.run("mkfifo", pipe.toString());
        var impatient = new DirectoryStore(root, SHORT, (from, to) -> Files.createLink(to, from));
        assertThatThrownBy(() -> impatient.get("data/pipe"))
                .isExactlyInstanceOf(IOException.class)
                .hasMessageContaining("cannot read data/pipe: it has not answered");
        // Lets the abandoned thread go.
        Files.newOutputStream(pipe).close();
    }

    @Test
    void callsThatHangAreLimitedAndDoNothingMoreWhenTheyWake() {
        var calls = TimedCalls.toFiles(SHORT);
        var wake = new CountDownLatch(1);
        var started = new AtomicInteger();
        var visited = new AtomicInteger();
        for (int i = 0; i < TimedCalls.HANGING_MAX; i++) {
            assertThatThrownBy(() -> calls.call("list", progress -> {
                        started.incrementAndGet();
                        Uninterruptibles.awaitUninterruptibly(wake);
                        try {
                            return progress.visit(key -> visited.incrementAndGet() > 0, "key");
                        } finally {
                            started.decrementAndGet();
                        }
                    }))
                    .hasMessageContaining("has not answered");
        }
        assertThatThrownBy(() -> calls.call("list", progress -> true)).hasMessageContaining("still hang");
        Await.until("all have begun", Duration.ofMinutes(1), () -> started.get() == TimedCalls.HANGING_MAX);

        wake.countDown();
        Await.until("all have ended", Duration.ofMinutes(1), () -> started.get() == 0);
        assertThat(visited).hasValue(0);
        Await.until("calls work again", Duration.ofMinutes(1), () -> calls.call("list", progress -> true));
    }
}
