// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.tasks;

import java.time.Duration;
import java.util.List;
import javax.sql.DataSource;
import org.jobrunr.configuration.JobRunr;
import org.jobrunr.configuration.JobRunrConfiguration;
import org.jobrunr.jobs.filters.RetryFilter;
import org.jobrunr.jobs.lambdas.JobRequest;
import org.jobrunr.jobs.lambdas.JobRequestHandler;
import org.jobrunr.scheduling.JobRequestScheduler;
import org.jobrunr.server.BackgroundJobServer;
import org.jobrunr.server.BackgroundJobServerConfiguration;
import org.jobrunr.server.JobActivator;
import org.jobrunr.storage.StorageProvider;
import org.jobrunr.storage.sql.postgres.PostgresStorageProvider;
import org.jobrunr.utils.mapper.jackson3.Jackson3JsonMapper;

/**
 * JobRunr with job requests, which spare it the analysis of a lambda, and without its dashboard. It polls every 5 s at
 * best, but fetches more as soon as a job ends.
 */
public final class JobRunrLibrary implements Library {
    private static final int BACKOFF_SECONDS = 300;

    public record Measure(int n, String text) implements JobRequest {
        @Override
        public Class<MeasureHandler> getJobRequestHandler() {
            return MeasureHandler.class;
        }
    }

    public record MeasureHandler(Handler handler) implements JobRequestHandler<Measure>, JobActivator {
        @Override
        public void run(Measure request) throws Exception {
            handler.handle(request.n());
        }

        @Override
        public <T> T activateJob(Class<T> type) {
            return type.cast(this);
        }
    }

    private final DataSource pool;
    private final StorageProvider storage;
    private final Jackson3JsonMapper mapper = new Jackson3JsonMapper();
    private final JobRequestScheduler scheduler;

    JobRunrLibrary(DataSource pool) {
        this.pool = pool;
        storage = new PostgresStorageProvider(pool);
        scheduler = configuration().useStorageProvider(storage).initialize().getJobRequestScheduler();
    }

    private JobRunrConfiguration configuration() {
        return JobRunr.configure().useJsonMapper(mapper);
    }

    @Override
    public void newQueue() {
        Database.execute(pool, "TRUNCATE jobrunr_jobs");
    }

    @Override
    public void send(int number) {
        scheduler.enqueue(new Measure(number, TEXT));
    }

    @Override
    public void sendMany(List<Integer> numbers) {
        scheduler.enqueue(numbers.stream().map(number -> new Measure(number, TEXT)));
    }

    @Override
    public Worker work(int concurrency, Handler handler) {
        Database.analyzeBacklog(pool, "jobrunr_jobs");
        BackgroundJobServer server = configuration()
                .useJobActivator(new MeasureHandler(handler))
                .useStorageProvider(storage)
                .withJobFilter(new RetryFilter(RetryFilter.DEFAULT_NBR_OF_RETRIES, BACKOFF_SECONDS))
                .useBackgroundJobServer(BackgroundJobServerConfiguration.usingStandardBackgroundJobServerConfiguration()
                        .andWorkerCount(concurrency)
                        .andPollInterval(Duration.ofSeconds(5)))
                .initialize()
                .getBackgroundJobServer();
        return new Worker() {
            @Override
            public boolean isBusy() {
                return server.getJobSteward().getOccupiedWorkerCount() > 0;
            }

            @Override
            public void close() {
                server.stop();
            }
        };
    }
}
