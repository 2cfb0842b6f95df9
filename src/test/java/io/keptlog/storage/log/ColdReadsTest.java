// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import static io.keptlog.storage.TestLogs.refused;
import static io.keptlog.storage.TestLogs.until;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.google.common.reflect.Reflection;
import io.keptlog.domain.ErrorCode;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.Mode;
import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.module.ModuleDescriptor.Version;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class ColdReadsTest {
    private static final int BYTES = 1 << 20;

    @TempDir
    Path directory;

    private final FileLayer files = FileLayer.system();
    private final Arena arena = Arena.ofShared();
    private final CountDownLatch mayRead = new CountDownLatch(1);

    private Mapping mapping() throws IOException {
        Path file = Files.write(directory.resolve("file"), new byte[BYTES]);
        try (StoreFile open = files.open(file, Mode.READ)) {
            return new Mapping(open.map(0, BYTES, arena), arena);
        }
    }

    private boolean isMapped() {
        return arena.scope().isAlive();
    }

    @Test
    void whatIsLoadedIsInMemoryAndLetGoOfAfterwards() throws IOException {
        try (ColdReads reads = new ColdReads(files, Thread::new)) {
            Mapping mapping = mapping();
            reads.load(mapping, 0, BYTES);
            assertThat(files.isInMemory(mapping.memory())).isTrue();
            mapping.release();
            assertThat(isMapped()).isFalse();
        }
    }

    private Mapping coldMapping() throws Exception {
        Mapping mapping = mapping();
        Path file = directory.resolve("file");
        String forget = "sync " + file + " && dd if=" + file + " iflag=nocache count=0 status=none";
        assumeThat(new ProcessBuilder("sh", "-c", forget).start().waitFor()).isZero();
        assumeThat(files.isInMemory(mapping.memory()))
                .as("this file system has a disk")
                .isFalse();
        return mapping;
    }

    @Test
    void theDiskIsAwaitedInASystemCallWhereTheJvmCanPauseWithoutThatThread() throws Exception {
        assumeThat(Version.parse(System.getProperty("os.version").replaceAll("[^0-9.].*", "")))
                .as("the version of Linux")
                .isGreaterThanOrEqualTo(Version.parse("5.14"));
        Mapping mapping = coldMapping();
        var inMemory = new ArrayList<Boolean>();
        FileLayer watched = Reflection.newProxy(FileLayer.class, (proxy, method, arguments) -> {
            inMemory.add(files.isInMemory(mapping.memory()));
            Object result = method.invoke(files, arguments);
            inMemory.add(files.isInMemory(mapping.memory()));
            return result;
        });
        try (ColdReads reads = new ColdReads(watched, Thread::new)) {
            reads.load(mapping, 1, BYTES);
        }
        assertThat(inMemory).as("before and after the call").containsExactly(false, true);
        mapping.release();
    }

    @Test
    void aReaderOfOldMessagesLeavesTheDiskToOtherThreads() throws Exception {
        Mapping mapping = coldMapping();
        var threads = new AtomicInteger();
        try (ColdReads reads = new ColdReads(files, work -> {
            threads.incrementAndGet();
            return new Thread(work);
        })) {
            ColdReads.Pages pages = reads.pages(mapping, BYTES);
            pages.require(0, BYTES);
            assertThat(threads).hasValue(1);
            assertThat(files.isInMemory(mapping.memory())).isTrue();
            reads.pages(mapping, BYTES).require(0, BYTES);
            assertThat(threads).as("nothing was left to read").hasValue(1);
        }
        mapping.release();
    }

    @Test
    void whoWaitsTooLongOrComesWhenTooManyWaitIsToldToComeAgain() throws Exception {
        try (ColdReads reads = new ColdReads(files, this::slow, 1, 1, 50)) {
            Mapping mapping = mapping();
            for (int i = 0; i < 3; i++) {
                refused(ErrorCode.TRANSIENT_NOT_ACCEPTED, () -> reads.load(mapping, 0, BYTES));
            }
            mapping.release();
            assertThat(isMapped())
                    .as("the first two are still going to be read")
                    .isTrue();
            mayRead.countDown();
            until("the file is unmapped", () -> !isMapped());
        }
    }

    /** A thread that begins its work when it may. */
    private Thread slow(Runnable work) {
        return new Thread(() -> {
            try {
                mayRead.await();
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
            work.run();
        });
    }

    @Test
    void anInterruptEndsNoWaitAndIsKept() throws IOException {
        try (ColdReads reads = new ColdReads(files, Thread::new)) {
            Mapping mapping = mapping();
            Thread.currentThread().interrupt();
            reads.load(mapping, 0, BYTES);
            assertThat(Thread.interrupted()).isTrue();
            mapping.release();
        }
    }

    @Test
    void aReadThatFailsIsAnIoException() throws IOException {
        try (ColdReads reads = new ColdReads(files, Thread::new)) {
            Mapping mapping = mapping();
            // Behind the new end of the file there is nothing that could be read.
            Files.write(directory.resolve("file"), new byte[0], StandardOpenOption.TRUNCATE_EXISTING);
            assertThatThrownBy(() -> reads.load(mapping, 0, BYTES)).isInstanceOf(IOException.class);
            mapping.release();
            assertThat(isMapped()).isFalse();
        }
    }
}
