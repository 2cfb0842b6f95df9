// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import com.github.benmanes.caffeine.cache.Ticker;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.Stage;
import io.keptlog.service.groups.JobService;
import io.keptlog.service.workers.DetailFiles;
import io.keptlog.service.workers.EndingLog;
import io.keptlog.service.workers.FailureService;
import io.keptlog.service.workers.JobDetails;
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
import org.springframework.context.annotation.Import;

/** The list of workers, and the details of failures and of finished jobs. */
@Configuration(proxyBeanMethods = false)
@Import(JobDetails.class)
class WorkersConfiguration {
    private static final long DETAILS_ON_DISK_MAX_BYTES = 64 << 20;
    private static final long DETAILS_IN_MEMORY_MAX_BYTES = 8 << 20;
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
        return new FailureService(catalog, detailFiles(data, "failures"), brokers.orElse(AllBrokers.ONLY_THIS), clock);
    }

    @Bean
    EndingLog endingLog(Catalog catalog, Optional<DataDirectory> data, InstantSource clock) {
        return new EndingLog(catalog, detailFiles(data, "endings"), clock);
    }

    private static DetailFiles detailFiles(Optional<DataDirectory> data, String name) {
        return data.map(directory -> new DetailFiles(
                        new ScratchDirectory(directory.files(), directory.resolve(name)), DETAILS_ON_DISK_MAX_BYTES))
                .orElseGet(() -> new DetailFiles(ScratchFiles.inMemory(), DETAILS_IN_MEMORY_MAX_BYTES));
    }

    @Bean
    BackgroundWork endingsWriter(EndingLog endings) {
        return new BackgroundWork("job-endings", Stage.CLAIMS, endings::start, endings::stop);
    }

    @Bean
    BackgroundWork detailsCleanUp(FailureService failures, EndingLog endings) {
        return BackgroundWork.every("details-clean-up", CLEAN_UP_EVERY, () -> {
            failures.cleanUp();
            endings.cleanUp();
        });
    }
}
