// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.tasks;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What the loads ask of a task library. Each job has a number, and a text that fills it up to about 100 bytes. */
interface Library {
    String TEXT = "x".repeat(80);

    interface Handler {
        /** Returns the job's result. Only Keptlog stores it. */
        @Nullable
        Integer handle(int number) throws Exception;
    }

    interface Worker extends AutoCloseable {
        /** Whether a job is running, or its outcome is not stored yet. */
        boolean isBusy();

        /** Sends a job, and returns when its outcome is stored. */
        default void sendAndAwait(int number) throws Exception {
            throw new UnsupportedOperationException("This library does not run a job at once.");
        }

        @Override
        void close();
    }

    interface Statements {
        void run(Connection connection) throws SQLException;
    }

    /** A library whose sends join a transaction. */
    interface Transactional extends Library {
        /** Runs the statements in one transaction. Their sends join it. */
        void transaction(Statements statements) throws SQLException;
    }

    /** Begins an empty queue, which all later calls use. */
    void newQueue();

    void send(int number);

    void sendMany(List<Integer> numbers);

    Worker work(int concurrency, Handler handler);

    /** Returns the milliseconds for one of the loads that only Keptlog's tasks have, and NaN in other libraries. */
    default double feature(String load, int count) throws InterruptedException {
        return Double.NaN;
    }
}
