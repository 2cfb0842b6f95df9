// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.tasks;

import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import javax.sql.DataSource;

/** The PostgreSQL that the PG* variables name. */
final class Database {
    private Database() {}

    static DataSource pool(int connections) {
        var pool = new HikariDataSource();
        pool.setJdbcUrl("jdbc:postgresql://%s:%s/%s?sslmode=disable&reWriteBatchedInserts=true"
                .formatted(System.getenv("PGHOST"), System.getenv("PGPORT"), System.getenv("PGDATABASE")));
        pool.setUsername(System.getenv("PGUSER"));
        pool.setMaximumPoolSize(connections);
        return pool;
    }

    /**
     * Gives the planner statistics about a backlog, as autovacuum would within a minute. An empty table is left alone,
     * because its statistics would lead to sequential scans.
     */
    static void analyzeBacklog(DataSource pool, String table) {
        execute(pool, "DO 'BEGIN IF EXISTS (SELECT FROM %1$s) THEN ANALYZE %1$s; END IF; END'".formatted(table));
    }

    static void execute(DataSource pool, String sql) {
        try (Connection connection = pool.getConnection();
                Statement statement = connection.createStatement()) {
            statement.execute(sql);
        } catch (SQLException e) {
            throw new IllegalStateException("This statement has failed: " + sql, e);
        }
    }
}
