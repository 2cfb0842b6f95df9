// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Producer;
import io.keptlog.client.tasks.Jobs;
import java.util.Objects;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.core.env.Environment;
import org.springframework.util.Assert;
import org.springframework.util.StringUtils;
import org.springframework.util.unit.DataSize;

/** Makes the client, its producers and its {@link Jobs} from their properties. */
final class ClientFactory {
    private static final int QUEUE_MAX_CHARS = 80;

    private ClientFactory() {}

    static KeptlogClient create(KeptlogConnectionDetails connection, KeptlogClientProperties properties) {
        KeptlogClient.Builder client = KeptlogClient.builder()
                .requestTimeout(properties.requestTimeout())
                .retryTimeout(properties.retryTimeout());
        if (!connection.getUrls().isEmpty()) {
            client.urls(String.join(",", connection.getUrls()));
        }
        // An application's own details are asked once, because they may call a service each time.
        boolean reloads = connection instanceof PropertiesConnectionDetails;
        SslBundle bundle = connection.getSslBundle();
        if (bundle != null) {
            client.sslContext(
                    new BundleContext(() -> reloads ? Objects.requireNonNull(connection.getSslBundle()) : bundle));
        }
        String token = connection.getToken();
        if (token != null) {
            client.token(token);
            String actAs = properties.actAs();
            if (reloads && actAs != null && !actAs.isEmpty()) {
                client.actAs(actAs);
            }
            if (reloads && properties.tokenFile() != null) {
                client.token(() -> Objects.requireNonNull(connection.getToken()));
            }
            return client.build();
        }
        String username = connection.getUsername();
        String password = connection.getPassword();
        if (username != null && password != null) {
            return client.password(username, password).build();
        }
        // keptlog dev needs no credentials, but half of them are a mistake.
        if (reloads) {
            Assert.state(
                    !StringUtils.hasText(properties.username()),
                    "keptlog.client.username is set, so Keptlog needs a password. Set keptlog.client.password or"
                            + " keptlog.client.token (KEPTLOG_CLIENT_PASSWORD, KEPTLOG_CLIENT_TOKEN).");
        } else {
            Assert.state(
                    username == null && password == null,
                    "The KeptlogConnectionDetails must have both a username and a password, or neither.");
        }
        return client.build();
    }

    static Jobs.Builder newJobs(KeptlogClient client, KeptlogClientProperties properties, Environment environment) {
        String stream = properties.stream().strip();
        Jobs.Builder jobs = client.newJobs();
        if (!stream.isEmpty()) {
            jobs.stream(stream);
        }
        Attributes.text(Objects.requireNonNullElse(properties.defaultQueue(), ""))
                .or(() -> Attributes.text(environment.getProperty("spring.application.name", ""))
                        .map(ClientFactory::toQueueName))
                .ifPresent(jobs::defaultQueue);
        properties.queues().forEach((name, queue) -> jobs.queueOptions(name, queue.options()));
        return jobs;
    }

    /** An application may have any name, and must start with it. */
    private static String toQueueName(String application) {
        String name = application.replaceAll("[^A-Za-z0-9_-]", "-");
        return name.substring(0, Math.min(name.length(), QUEUE_MAX_CHARS));
    }

    static Producer.Builder newProducer(KeptlogClient client, KeptlogClientProperties.Producer settings) {
        return client.newProducer()
                .bufferBytes(bytes(settings.bufferSize(), "buffer-size"))
                .batchBytes(bytes(settings.batchSize(), "batch-size"))
                .maxBlock(settings.maxBlock())
                .deliveryTimeout(settings.deliveryTimeout())
                .durability(settings.durability());
    }

    private static int bytes(DataSize size, String name) {
        Assert.state(
                size.toBytes() > 0 && size.toBytes() <= Integer.MAX_VALUE,
                "keptlog.client.producer." + name + " must be positive and below 2GB.");
        return (int) size.toBytes();
    }
}
