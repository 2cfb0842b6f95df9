// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.tasks;

import com.github.kagkarlsson.scheduler.Scheduler;
import com.github.kagkarlsson.scheduler.SchedulerClient;
import com.github.kagkarlsson.scheduler.event.AbstractSchedulerListener;
import com.github.kagkarlsson.scheduler.task.ExecutionComplete;
import com.github.kagkarlsson.scheduler.task.TaskInstance;
import com.github.kagkarlsson.scheduler.task.helper.Tasks;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Semaphore;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.postgresql.ds.PGSimpleDataSource;

/**
 * db-scheduler with lock-and-fetch, which claims many jobs in one statement. Its table has only the one index that
 * claims need.
 */
final class DbSchedulerLibrary implements Library.Transactional {
    private static final String TASK = "measure";
    private static final ScopedValue<Connection> TRANSACTION = ScopedValue.newInstance();

    private final DataSource pool;
    private final boolean wakes;
    private final SchedulerClient client;
    private volatile @Nullable Scheduler running;

    /**
     * @param wakes whether a commit wakes the scheduler. Immediate execution does that too early in a transaction,
     *     before the job is visible.
     */
    DbSchedulerLibrary(DataSource pool, boolean wakes) {
        this.pool = pool;
        this.wakes = wakes;
        Database.execute(pool, """
                CREATE TABLE scheduled_tasks (
                    task_name text, task_instance text, PRIMARY KEY (task_name, task_instance),
                    task_data bytea, priority smallint, version bigint NOT NULL, execution_time timestamptz NOT NULL,
                    picked boolean NOT NULL, picked_by text, last_heartbeat timestamptz,
                    last_success timestamptz, last_failure timestamptz, consecutive_failures int);
                CREATE INDEX ON scheduled_tasks (execution_time)""");
        client = SchedulerClient.Builder.create(new JoiningDataSource()).build();
    }

    /** Lends the connection of the thread's transaction, as Spring's TransactionAwareDataSourceProxy does. */
    private final class JoiningDataSource extends PGSimpleDataSource {
        @Override
        public Connection getConnection() throws SQLException {
            if (!TRANSACTION.isBound()) {
                return pool.getConnection();
            }
            Connection open = TRANSACTION.get();
            return (Connection) Proxy.newProxyInstance(
                    getClass().getClassLoader(),
                    new Class<?>[] {Connection.class},
                    (proxy, method, arguments) ->
                            method.getName().equals("close") ? null : method.invoke(open, arguments));
        }
    }

    private static TaskInstance<String> job(int number) {
        return new TaskInstance<>(TASK, Integer.toString(number), TEXT);
    }

    @Override
    public void newQueue() {
        Database.execute(pool, "TRUNCATE scheduled_tasks");
    }

    /** A batch of one is a plain insert, whereas the other calls first look for a job with that id. */
    @Override
    public void send(int number) {
        sendMany(List.of(number));
    }

    @Override
    public void sendMany(List<Integer> numbers) {
        client.scheduleBatch(
                numbers.stream().<TaskInstance<?>>map(DbSchedulerLibrary::job).toList(), Instant.now());
    }

    @Override
    public void transaction(Statements statements) throws SQLException {
        try (Connection connection = pool.getConnection()) {
            connection.setAutoCommit(false);
            ScopedValue.where(TRANSACTION, connection).call(() -> {
                statements.run(connection);
                return null;
            });
            connection.commit();
        }
        Scheduler scheduler = running;
        if (wakes && scheduler != null) {
            scheduler.triggerCheckForDueExecutions();
        }
    }

    @Override
    public Worker work(int concurrency, Handler handler) {
        Database.analyzeBacklog(pool, "scheduled_tasks");
        var task = Tasks.oneTime(TASK, String.class).execute((job, context) -> {
            try {
                handler.handle(Integer.parseInt(job.getId()));
            } catch (Exception e) {
                throw e instanceof RuntimeException unchecked ? unchecked : new IllegalStateException(e);
            }
        });
        var outcomes = new Semaphore(0);
        Scheduler scheduler = Scheduler.create(pool, task)
                .threads(concurrency)
                .pollUsingLockAndFetch(4, 20)
                .pollingInterval(Duration.ofMillis(100))
                .enableImmediateExecution()
                .addSchedulerListener(new AbstractSchedulerListener() {
                    @Override
                    public void onExecutionComplete(ExecutionComplete outcome) {
                        outcomes.release();
                    }
                })
                .build();
        scheduler.start();
        running = scheduler;
        return new Worker() {
            @Override
            public boolean isBusy() {
                return !scheduler.getCurrentlyExecuting().isEmpty();
            }

            @Override
            public void sendAndAwait(int number) throws InterruptedException {
                scheduler.scheduleBatch(List.<TaskInstance<?>>of(job(number)), Instant.now());
                Loads.await(outcomes, 1);
            }

            @Override
            public void close() {
                running = null;
                scheduler.stop();
            }
        };
    }
}
