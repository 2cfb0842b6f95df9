// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import com.github.benmanes.caffeine.cache.Ticker;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.service.groups.JobService;
import io.keptlog.service.workers.FailureLog;
import io.keptlog.service.workers.FailureService;
import io.keptlog.service.workers.WorkerRegistry;
import io.keptlog.service.workers.WorkerService;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.ScratchFiles;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.journal.ScratchDirectory;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Optional;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** The list of workers, and the details of their failures. */
@Configuration(proxyBeanMethods = false)
class WorkersConfiguration {
    private static final long FAILURES_ON_DISK_MAX_BYTES = 64 << 20;
    private static final long FAILURES_IN_MEMORY_MAX_BYTES = 8 << 20;
    private static final Duration CLEAN_UP_EVERY = Duration.ofMinutes(1);

    @Bean
    WorkerRegistry workerRegistry(InstantSource clock) {
        return new WorkerRegistry(clock, Ticker.systemTicker());
    }

    @Bean
    WorkerService workerService(
            Catalog catalog, JobService jobs, WorkerRegistry registry, Optional<AllBrokers> brokers) {
        return new WorkerService(catalog, jobs, registry, brokers.orElse(AllBrokers.ONLY_THIS));
    }

    @Bean
    FailureService failureService(
            Catalog catalog, Optional<DataDirectory> data, Optional<AllBrokers> brokers, InstantSource clock) {
        FailureLog log = data.map(directory -> new FailureLog(
                        new ScratchDirectory(directory.files(), directory.resolve("failures")),
                        FAILURES_ON_DISK_MAX_BYTES))
                .orElseGet(() -> new FailureLog(ScratchFiles.inMemory(), FAILURES_IN_MEMORY_MAX_BYTES));
        return new FailureService(catalog, log, brokers.orElse(AllBrokers.ONLY_THIS), clock);
    }

    @Bean
    BackgroundWork failuresCleanUp(FailureService failures) {
        return BackgroundWork.every("failures-clean-up", CLEAN_UP_EVERY, failures::cleanUp);
    }
}
