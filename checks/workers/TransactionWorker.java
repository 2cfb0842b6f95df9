// SPDX-License-Identifier: Apache-2.0
import com.fasterxml.jackson.annotation.JsonTypeName;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.Outbox;
import io.keptlog.client.tasks.Task;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.postgresql.ds.PGSimpleDataSource;

/** The Java sender and worker of transactions.py, which describes them. The argument is "send" or "work". */
final class TransactionWorker {
    @JsonTypeName("record")
    record Order(int n) implements Task<Void> {}

    private final PGSimpleDataSource database = new PGSimpleDataSource();
    private final Outbox outbox = Outbox.builder(database).build();
    private final Jobs jobs;

    private TransactionWorker(Jobs.Builder settings) {
        database.setUrl("jdbc:postgresql://%s:%s/%s?sslmode=disable"
                .formatted(System.getenv("PGHOST"), System.getenv("PGPORT"), System.getenv("PGDATABASE")));
        database.setUser(System.getenv("PGUSER"));
        jobs = settings.outbox(outbox).build();
    }

    public static void main(String[] arguments) {
        KeptlogClient client = KeptlogClient.builder()
                .urls(System.getenv("KEPTLOG_CLIENT_URL"))
                .token(System.getenv("KEPTLOG_CLIENT_TOKEN"))
                .build();
        Jobs.Builder settings = client.newJobs().stream(System.getenv("KEPTLOG_CLIENT_STREAM"))
                .defaultQueue("orders");
        if (arguments[0].equals("work")) {
            settings.build()
                    .newWorker()
                    .action(Order.class, (task, job) -> say("@ran " + task.n() + " " + job.id()))
                    .start();
            return;
        }
        var sender = new TransactionWorker(settings);
        // The client stays open, so that the last rows depend on the JVM's exit.
        try (ExecutorService threads = Executors.newFixedThreadPool(4)) {
            new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))
                    .lines()
                    .map(line -> line.split(" ", 2))
                    .forEach(words -> threads.execute(() -> sender.run(Integer.parseInt(words[0]), words[1])));
        }
    }

    private void run(int n, String kind) {
        try {
            if (n % 3 == 0) {
                inOwnTransaction(n, kind);
            } else {
                inLibrarysTransaction(n, kind);
            }
            say("@ended " + n);
        } catch (SQLException | RuntimeException e) {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    private void inLibrarysTransaction(int n, String kind) throws SQLException {
        try {
            outbox.transaction(connection -> {
                int rows = order(connection, n, kind);
                if (kind.equals("rollback")) {
                    throw new CancellationException();
                }
                return rows;
            });
        } catch (CancellationException rolledBack) {
            // The check finds out whether its job has run.
        }
    }

    private void inOwnTransaction(int n, String kind) throws SQLException {
        try (Connection connection = database.getConnection()) {
            connection.setAutoCommit(false);
            outbox.join(connection, same -> order(same, n, kind));
            if (kind.equals("rollback")) {
                connection.rollback();
            } else {
                connection.commit();
            }
        }
    }

    private int order(Connection connection, int n, String kind) throws SQLException {
        if (kind.equals("savepoint")) {
            Savepoint before = connection.setSavepoint();
            jobs.send(new Order(-n));
            connection.rollback(before);
        }
        try (PreparedStatement insert = connection.prepareStatement("INSERT INTO orders VALUES (?, ?)")) {
            insert.setInt(1, n);
            insert.setString(2, jobs.send(new Order(n)).id().toString());
            return insert.executeUpdate();
        }
    }

    /** Several processes share the log, so each line must be one write. */
    private static void say(String line) {
        System.out.print(line + "\n");
    }
}
