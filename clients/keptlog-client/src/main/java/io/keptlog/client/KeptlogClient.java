// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.ActingAs;
import io.keptlog.client.internal.Authenticator;
import io.keptlog.client.internal.ClientAccess;
import io.keptlog.client.internal.HostNames;
import io.keptlog.client.internal.ReloadedFile;
import io.keptlog.client.tasks.Jobs;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * The connection to a server or a cluster. An application needs one. Thread-safe.
 *
 * <pre>{@code
 * try (var client = KeptlogClient.builder().urls("http://127.0.0.1:3000").token(token).build();
 *         var producer = client.newProducer().build()) {
 *     Receipt receipt = producer.send("shop", "orders", Message.json("{\"order\": 1}").withKey("c4")).join();
 * }
 * }</pre>
 */
public final class KeptlogClient implements AutoCloseable {
    private final ClientContext context;
    private final ClientAccess access;
    private @Nullable Jobs jobs;

    private KeptlogClient(ClientContext context, Duration retryTimeout) {
        this.context = context;
        this.access = new ContextForTasks(context, retryTimeout);
    }

    public static Builder builder() {
        return new Builder();
    }

    /** Sends and manages the jobs of tasks, with the default settings. Each call returns the same object. */
    public synchronized Jobs jobs() {
        if (jobs == null) {
            jobs = newJobs().build();
        }
        return jobs;
    }

    /** Prepares a {@link Jobs} with settings of its own, which lasts as long as this client. */
    public Jobs.Builder newJobs() {
        return new Jobs.Builder(this, access);
    }

    /**
     * Whether the URL is {@code inline}, as in a test. Sending a job then runs its handler at once, and each call that needs a
     * server throws an {@link IllegalStateException}.
     */
    public boolean isInline() {
        return context.isInline();
    }

    /** Prepares a producer, which sends to any topic. */
    public Producer.Builder newProducer() {
        return new Producer.Builder(context);
    }

    /** Prepares a reader, which gets all events of a topic and keeps its own position. */
    public Reader.Builder newReader(String stream, String topic) {
        return new Reader.Builder(context, ClientContext.topicPath(stream, topic));
    }

    /** Prepares a worker, which shares the events of a topic with the other workers of its group. */
    public Worker.Builder newWorker(String stream, String topic, String group) {
        return new Worker.Builder(context, stream, topic, group);
    }

    /** Manages streams, topics, groups and their jobs. */
    public Admin admin() {
        return new Admin(context, context::retries);
    }

    /** Closes the workers of this client, then its producers, then its connections. */
    @Override
    public void close() {
        context.close();
    }

    /** The settings of a client. It needs a token or a password, unless its server is {@code keptlog dev}. */
    public static final class Builder {
        private List<URI> urls = List.of(URI.create("http://127.0.0.1:3000"));
        private Supplier<Authenticator> authenticator = NoLogin::new;
        private @Nullable String actAs;
        private @Nullable Supplier<SSLContext> sslContext;
        private Duration requestTimeout = Duration.ofSeconds(30);
        private Duration retryTimeout = Duration.ofSeconds(60);

        private Duration busyTime = WorkerCalls.BUSY_TIME;

        private Builder() {}

        /**
         * The server, or several brokers of one cluster; a string may list them with commas. The default is http://127.0.0.1:3000.
         * The URL {@code inline} makes a client {@linkplain KeptlogClient#isInline without a server}.
         */
        public Builder urls(String... urls) {
            // Before the split, because a password may contain a comma. Other errors quote the URL.
            String all = String.join(",", urls);
            if (all.strip().equals("inline")) {
                this.urls = List.of();
                return this;
            }
            Require.that(!all.contains("@"), "A URL must not contain credentials. Use token or password.");
            Require.that(!all.contains("?") && !all.contains("#"), "A URL must not have a query or a fragment.");
            List<URI> parsed = Arrays.stream(urls)
                    .flatMap(list -> Arrays.stream(list.split(",")))
                    .map(String::strip)
                    .filter(url -> !url.isEmpty())
                    .map(Builder::url)
                    .toList();
            Require.that(!parsed.isEmpty(), "A client needs at least one URL.");
            this.urls = parsed;
            return this;
        }

        private static URI url(String text) {
            URI url = URI.create(text);
            String scheme = String.valueOf(url.getScheme()).toLowerCase(Locale.ROOT);
            Require.that(
                    Set.of("http", "https").contains(scheme) && url.getHost() != null,
                    "A URL must look like http://host:3000 or https://host/prefix, not " + text + "."
                            + HostNames.advice(text));
            return URI.create(scheme + text.substring(scheme.length()));
        }

        /** Uses a personal access token. */
        public Builder token(String token) {
            String checked = TokenLogin.checked(token);
            authenticator = () -> new TokenLogin(() -> checked, true);
            return this;
        }

        /** Uses a token that changes. The supplier is asked for each request, from any thread, so it should be quick. */
        public Builder token(Supplier<String> token) {
            Objects.requireNonNull(token);
            authenticator = () -> new TokenLogin(token, false);
            return this;
        }

        /**
         * Uses the token in the first line of a file, such as that of a Kubernetes service account. The file is read again when it changes.
         *
         * @throws UncheckedIOException the file has no token now
         */
        public Builder tokenFile(Path file) {
            System.Logger log = System.getLogger(KeptlogClient.class.getName());
            try {
                return token(new ReloadedFile<>(
                        file, ReloadedFile::token, text -> log.log(System.Logger.Level.WARNING, text)));
            } catch (IOException e) {
                throw new UncheckedIOException(file + " cannot be read as a file with a token.", e);
            }
        }

        /** Chooses the user, if the token comes from an outside issuer and matches several. */
        public Builder actAs(String username) {
            actAs = Objects.requireNonNull(username);
            return this;
        }

        /** Logs in with a password, and again whenever the session is about to expire or has ended. */
        public Builder password(String username, String password) {
            Objects.requireNonNull(password);
            return password(username, () -> password);
        }

        /** Uses a password that changes. The supplier is asked for each login, from any thread. */
        public Builder password(String username, Supplier<String> password) {
            Objects.requireNonNull(username);
            Objects.requireNonNull(password);
            authenticator = () -> new PasswordLogin(username, password);
            return this;
        }

        /** The certificates to trust and to present. The default is that of the Java runtime. */
        public Builder sslContext(SSLContext sslContext) {
            this.sslContext = sslContext == null ? null : () -> sslContext;
            return this;
        }

        /** Uses certificates that change. The supplier is asked for each new connection, from any thread, so it should be quick. */
        public Builder sslContext(Supplier<SSLContext> sslContext) {
            this.sslContext = Objects.requireNonNull(sslContext);
            return this;
        }

        /** How long to wait for one response, besides the time for which a request waits for events. The default is 30 s. */
        public Builder requestTimeout(Duration timeout) {
            requestTimeout = Require.positive(timeout, "requestTimeout");
            return this;
        }

        /** How long calls of {@link Jobs}, {@link Admin} and {@link Reader} retry while the server is busy or away. The default is 60 s. */
        public Builder retryTimeout(Duration timeout) {
            retryTimeout = Require.notNegative(timeout, "retryTimeout");
            return this;
        }

        /** See {@link WorkerCalls#BUSY_TIME}. */
        Builder busyTime(Duration time) {
            busyTime = time;
            return this;
        }

        /** Does not connect yet. */
        public KeptlogClient build() {
            Authenticator login = actAs == null ? authenticator.get() : new ActingAs(actAs, authenticator.get());
            return new KeptlogClient(
                    new ClientContext(urls, sslContext, login, requestTimeout, retryTimeout, busyTime), retryTimeout);
        }
    }
}
