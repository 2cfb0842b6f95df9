// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.storage.file.FileLayer.Mode;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.system.harness.Await;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.reflect.Method;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CarrierSafeFilesTest {
    private static final Duration SOON = Duration.ofSeconds(30);
    private static final int WRITES = 500;

    private final FileLayer files = FileLayer.system();

    @Test
    void readsPassAnyNumberOfStalledWritesAndKeepTheirResults(@TempDir Path directory) throws Exception {
        var thaw = new Semaphore(0);
        var onPlatformThreads = new AtomicInteger();
        try (StoreFile file = files.open(directory.resolve("file"), Mode.CREATE_NEW);
                var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            file.write(MemorySegment.ofArray(new byte[] {'o', 'k'}), 0);
            try {
                for (int i = 0; i < WRITES; i++) {
                    var _ = threads.submit(() -> DiskCalls.create(() -> {
                        onPlatformThreads.addAndGet(Thread.currentThread().isVirtual() ? 0 : 1);
                        thaw.acquireUninterruptibly();
                        return true;
                    }));
                }
                Await.until("all writers are taken", SOON, () -> onPlatformThreads.get() == 64);

                Future<String> read = threads.submit(() -> {
                    Thread.currentThread().interrupt();
                    assertThatThrownBy(() -> files.open(directory.resolve("missing"), Mode.READ))
                            .isInstanceOf(NoSuchFileException.class);
                    try (Arena confined = Arena.ofConfined()) {
                        MemorySegment into = confined.allocate(3);
                        assertThat(file.read(into, 0)).isEqualTo(2);
                        assertThat(Thread.interrupted()).isTrue();
                        return into.getString(0);
                    }
                });
                assertThat(read).succeedsWithin(SOON).isEqualTo("ok");
                assertThat(onPlatformThreads).hasValue(64);
            } finally {
                thaw.release(WRITES);
            }
        }
    }

    @Test
    void noDefaultMethodHidesThatOfTheRealLayer() {
        assertThat(Stream.of(CarrierSafeFiles.class.getNestMembers()).flatMap(type -> Stream.of(type.getMethods())))
                .noneMatch(Method::isDefault);
    }
}
