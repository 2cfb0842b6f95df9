// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Durability;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.util.unit.DataSize;

/**
 * The descriptions become the metadata that IDEs show.
 *
 * @param url URL of the server, or of several brokers of one cluster. With "inline", there is no server, and each send runs its job at once.
 * @param username User to log in as. Defaults to KEPTLOG_ROOT_USERNAME, then to "iggy".
 * @param password Password of the user. Defaults to KEPTLOG_ROOT_PASSWORD.
 * @param token Personal access token. Takes precedence over a password.
 * @param tokenFile File with a personal access token or the token of an outside issuer, which is read again when it changes. Takes precedence over a token.
 * @param actAs User to act as, if the token of an outside issuer matches several.
 * @param caFile PEM file with the certificates to trust, which is read again when it changes. An SSL bundle takes precedence.
 * @param requestTimeout Time to wait for one response.
 * @param retryTimeout Time for which administrative calls, such as declaring topics, retry while the server is away.
 * @param shutdownTimeout Time that a shutdown waits for running tasks and listeners, and then again for the receipts of sent messages.
 * @param declareTopics Whether to create and check the topics of KeptlogTopic beans at the start.
 * @param stream Stream that has the queues of tasks.
 * @param defaultQueue Queue of the tasks and schedules that name none. Defaults to spring.application.name, then to "default".
 * @param queues Options and concurrency of each queue, by its name.
 */
@ConfigurationProperties("keptlog.client")
record KeptlogClientProperties(
        @DefaultValue("http://127.0.0.1:3000") List<String> url,
        @Nullable String username,
        @Nullable String password,
        @Nullable String token,
        @Nullable String tokenFile,
        @Nullable String actAs,
        @Nullable String caFile,
        @DefaultValue("30s") Duration requestTimeout,
        @DefaultValue("60s") Duration retryTimeout,
        @DefaultValue("20s") Duration shutdownTimeout,
        @DefaultValue("true") boolean declareTopics,
        @DefaultValue("tasks") String stream,
        @Nullable String defaultQueue,
        @DefaultValue Map<String, QueueProperties> queues,
        @DefaultValue Worker worker,
        @DefaultValue Outbox outbox,
        @DefaultValue Ssl ssl,
        @DefaultValue Producer producer,
        @DefaultValue Listener listener,
        @DefaultValue Modulith modulith) {

    /**
     * The worker, which runs tasks and scheduled methods.
     *
     * @param autoStartup Whether the worker starts with the application. Without it, this instance only sends jobs.
     * @param concurrency Number of jobs of each queue that this instance runs at once, unless the queue sets its own.
     * @param queues Queues whose jobs this instance runs. By default, it runs those of all its methods.
     * @param logJobs Whether to log one line at the end of each try of a job.
     */
    record Worker(
            @DefaultValue("true") boolean autoStartup,
            @DefaultValue("8") int concurrency,
            @DefaultValue Set<String> queues,
            @DefaultValue("false") boolean logJobs) {}

    /**
     * The outbox, through which jobs join the transactions of the application's DataSource.
     *
     * @param enabled Whether jobs commit with their transaction. Without the outbox, each job is sent at once.
     * @param createTable Whether to create the table keptlog_outbox if it is missing.
     */
    record Outbox(
            @DefaultValue("true") boolean enabled,
            @DefaultValue("true") boolean createTable) {}

    /**
     * TLS.
     *
     * @param bundle Name of the SSL bundle with the certificates to trust and to present.
     */
    record Ssl(@Nullable String bundle) {}

    /**
     * The producer of the template.
     *
     * @param bufferSize Memory for messages without a receipt.
     * @param batchSize Size of the longest request. A larger message goes alone.
     * @param maxBlock Time for which a send may block, for example while the buffer is full.
     * @param deliveryTimeout Time for which a message is retried.
     * @param durability Least durability of a write. It always has that of its topic.
     */
    record Producer(
            @DefaultValue("32MB") DataSize bufferSize,
            @DefaultValue("1MB") DataSize batchSize,
            @DefaultValue("60s") Duration maxBlock,
            @DefaultValue("2m") Duration deliveryTimeout,
            @DefaultValue("replicated") Durability durability) {}

    /**
     * All listeners.
     *
     * @param autoStartup Whether listeners start with the application.
     * @param concurrency Number of threads of a listener that does not set its own.
     * @param maxMessages Number of events that a thread claims at once. By default it takes one, and more while they are handled very fast.
     * @param handlerTimeout Time that a listener may take for one event or batch before it is interrupted.
     */
    record Listener(
            @DefaultValue("true") boolean autoStartup,
            @DefaultValue("1") int concurrency,
            @Nullable Integer maxMessages,
            @DefaultValue("1h") Duration handlerTimeout) {}

    /**
     * Spring Modulith's externalized events.
     *
     * @param resubmit Whether to resubmit and count the events that a failure or a crash has left unsent.
     * @param resubmitInterval Time between two looks for unsent events. One that keeps failing waits up to 32 times as long.
     * @param unhealthyAfter Age of the oldest unsent event at which health is down.
     */
    record Modulith(
            @DefaultValue("true") boolean resubmit,
            @DefaultValue("10s") Duration resubmitInterval,
            @DefaultValue("1m") Duration unhealthyAfter) {}

    /** Without the secrets. */
    @Override
    public String toString() {
        return "KeptlogClientProperties[username=" + username + "]";
    }
}
