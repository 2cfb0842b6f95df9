// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.sql.BatchUpdateException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The statements of the outbox, on one connection. It neither commits nor closes that connection. For one thread. */
final class OutboxTable {
    static final int RELATED_MAX = 10_000;

    private static final int BODY_READ_AT_ONCE_MAX = 4_096;
    private static final int ERROR_MAX_CHARS = 1_000;
    private static final int TIMEOUT_SECONDS = 30;

    private final Connection connection;
    private final OutboxDialect dialect;

    /** A row as a sweep sees it. */
    record Entry(long seq, String tx, String queuePath) {}

    /** Where a connection finds the table. The URL may contain a password, so no message shows it. */
    record Location(String url, String schema) {}

    /** Some statements on one connection. */
    interface Work<T> {
        T run(OutboxTable table) throws SQLException;
    }

    /** Gives each piece of work a connection. It turns an SQLException into an {@link OutboxException}. */
    interface Access {
        <T> T run(Work<T> work);
    }

    private interface Reader<T> {
        T read(ResultSet row) throws SQLException;
    }

    OutboxTable(Connection connection, OutboxDialect dialect) {
        this.connection = connection;
        this.dialect = dialect;
    }

    /** Looks first, so that a user who may not create tables can use one from a migration. Needs auto-commit. */
    boolean createIfMissing() throws SQLException {
        if (exists()) {
            return false;
        }
        try (Statement statement = connection.createStatement()) {
            for (String sql : dialect.creation()) {
                statement.execute(sql);
            }
            return true;
        } catch (SQLException e) {
            // In PostgreSQL, IF NOT EXISTS fails while another process creates the same table.
            if (exists()) {
                return false;
            }
            throw e;
        }
    }

    private boolean exists() throws SQLException {
        try {
            var _ = page(0, 1);
            return true;
        } catch (SQLException e) {
            if (dialect.isMissingTable(e)) {
                return false;
            }
            throw e;
        }
    }

    /** Returns nothing if the table is known to be missing. */
    Optional<Location> location() throws SQLException {
        // The parameters may hold credentials that change.
        String url = String.valueOf(connection.getMetaData().getURL()).split("\\?", 2)[0];
        return query(dialect.schemaQuery(), List.of(), row -> new Location(url, row.getString(1))).stream()
                .findFirst();
    }

    int insert(List<OutboxRow> rows, String tx) throws SQLException {
        try (PreparedStatement insert = connection.prepareStatement("INSERT INTO keptlog_outbox (id, tx, stream, queue,"
                + " kind, subject, key_hash, idempotency_key, body) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)")) {
            for (OutboxRow row : rows) {
                insert.setString(1, row.id());
                insert.setString(2, tx);
                insert.setString(3, row.stream());
                insert.setString(4, row.queue());
                insert.setString(5, row.kind());
                insert.setString(6, row.subject());
                insert.setString(7, row.keyHash());
                insert.setString(8, row.idempotencyKey());
                insert.setString(9, row.body());
                if (rows.size() == 1) {
                    return insert.executeUpdate();
                }
                insert.addBatch();
            }
            try {
                return insert.executeBatch().length;
            } catch (BatchUpdateException e) {
                // The message of the batch's own exception quotes the statement, with the job's arguments.
                throw Objects.requireNonNullElse(e.getNextException(), e);
            }
        }
    }

    List<Entry> page(long afterSeq, int limit) throws SQLException {
        return query(
                "SELECT seq, tx, stream, queue FROM keptlog_outbox WHERE seq > ? ORDER BY seq LIMIT " + limit,
                List.of(afterSeq),
                row -> new Entry(
                        row.getLong(1), row.getString(2), OutboxRow.pathOf(row.getString(3), row.getString(4))));
    }

    List<OutboxRow> rowsOf(Collection<String> transactions, int limit) throws SQLException {
        return rows("tx IN " + list(transactions) + " ORDER BY seq LIMIT " + limit, transactions);
    }

    /** Returns the rows whose subject is among the subjects or the ids, and those whose id is among the subjects. */
    List<OutboxRow> related(Collection<String> subjects, Collection<String> ids) throws SQLException {
        List<String> both = Stream.concat(subjects.stream(), ids.stream()).toList();
        String condition = "subject IN " + list(both) + (subjects.isEmpty() ? "" : " OR id IN " + list(subjects));
        return rows(
                condition + " ORDER BY seq LIMIT " + RELATED_MAX,
                Stream.concat(both.stream(), subjects.stream()).toList());
    }

    /** Whether a row has one of these as its subject or its id. */
    boolean hasRelated(Collection<String> subjects) throws SQLException {
        String sql =
                "SELECT seq FROM keptlog_outbox WHERE subject IN ? OR id IN ? LIMIT 1".replace("?", list(subjects));
        List<String> twice = new ArrayList<>(subjects);
        twice.addAll(subjects);
        return !query(sql, twice, row -> row.getLong(1)).isEmpty();
    }

    /** Returns the rows with their bodies, however large those are. */
    List<OutboxRow> wholeRows(Collection<String> ids) throws SQLException {
        return rows("body", "id IN " + list(ids), ids);
    }

    /** Returns the newest row that has a job of this name, with its body. */
    @Nullable
    OutboxRow newestJob(String subject, @Nullable String keyHash) throws SQLException {
        List<OutboxRow> found = rows(
                "body",
                "subject = ? AND COALESCE(key_hash, '-') = ? AND kind IN ('job', 'replace', 'withdrawn')"
                        + " ORDER BY seq DESC LIMIT 1",
                List.of(subject, keyHash == null ? "-" : keyHash));
        return found.isEmpty() ? null : found.getFirst();
    }

    /** The withdrawals come first, because a row that has become a {@code job} no longer withdraws any. */
    int settle(Collection<String> withdrawn, Collection<String> replacing) throws SQLException {
        return changeAll("UPDATE keptlog_outbox SET kind = 'withdrawn' WHERE kind IN ('job', 'replace') AND", withdrawn)
                + changeAll("UPDATE keptlog_outbox SET kind = 'job' WHERE kind = 'replace' AND", replacing);
    }

    /** Returns false if another relay has been faster. */
    boolean storeBound(String id, String body) throws SQLException {
        String sql =
                "UPDATE keptlog_outbox SET kind = 'cancel_bounded', body = ? WHERE id = ? AND kind = 'cancel_name'";
        return change(sql, List.of(body, id)) > 0;
    }

    int storeError(String id, String error) throws SQLException {
        return change("UPDATE keptlog_outbox SET error = ? WHERE id = ?", List.of(error, id));
    }

    /** Returns the text as the column {@code error} can hold it. */
    static String errorText(String error) {
        return error.substring(0, Math.min(error.length(), ERROR_MAX_CHARS)).replaceAll("\\p{Cntrl}", " ");
    }

    int delete(Collection<String> ids) throws SQLException {
        return changeAll("DELETE FROM keptlog_outbox WHERE", ids);
    }

    OutboxStatus status() throws SQLException {
        return query("SELECT COUNT(*), COUNT(error), MIN(id), MIN(error) FROM keptlog_outbox", List.of(), row -> {
                    String oldest = row.getString(3);
                    return new OutboxStatus(
                            row.getLong(1),
                            row.getLong(2),
                            oldest == null ? null : JobIds.timeOf(UUID.fromString(oldest)),
                            row.getString(4));
                })
                .getFirst();
    }

    private List<OutboxRow> rows(String condition, Collection<?> values) throws SQLException {
        String smallBody =
                "CASE WHEN " + dialect.lengthFunction() + "(body) <= " + BODY_READ_AT_ONCE_MAX + " THEN body END";
        return rows(smallBody, condition, values);
    }

    private List<OutboxRow> rows(String body, String condition, Collection<?> values) throws SQLException {
        return query(
                "SELECT seq, id, tx, stream, queue, kind, subject, key_hash, idempotency_key, " + body
                        + ", error FROM keptlog_outbox WHERE " + condition,
                values,
                row -> new OutboxRow(
                        row.getLong(1),
                        row.getString(2),
                        row.getString(3),
                        row.getString(4),
                        row.getString(5),
                        row.getString(6),
                        row.getString(7),
                        row.getString(8),
                        row.getString(9),
                        row.getString(10),
                        row.getString(11)));
    }

    private static String list(Collection<?> values) {
        return "(" + String.join(", ", Collections.nCopies(values.size(), "?")) + ")";
    }

    private int changeAll(String beginning, Collection<String> ids) throws SQLException {
        return ids.isEmpty() ? 0 : change(beginning + " id IN " + list(ids), ids);
    }

    private int change(String sql, Collection<?> values) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            bind(statement, values);
            return statement.executeUpdate();
        }
    }

    private <T> List<T> query(String sql, Collection<?> values, Reader<T> reader) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            bind(statement, values);
            try (ResultSet rows = statement.executeQuery()) {
                List<T> all = new ArrayList<>();
                while (rows.next()) {
                    all.add(reader.read(rows));
                }
                return all;
            }
        }
    }

    private void bind(PreparedStatement statement, Collection<?> values) throws SQLException {
        // H2 would keep the timeout for all later statements of the application on this connection.
        if (dialect != OutboxDialect.H2) {
            statement.setQueryTimeout(TIMEOUT_SECONDS);
        }
        int index = 1;
        for (Object value : values) {
            statement.setObject(index++, value);
        }
    }
}
