// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.keptlog.client.KeptlogClient;
import java.net.URI;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.mockito.Answers;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.service.connection.ConnectionDetailsFactories;
import org.springframework.boot.docker.compose.core.ImageReference;
import org.springframework.boot.docker.compose.core.RunningService;
import org.springframework.boot.docker.compose.service.connection.DockerComposeConnectionSource;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.testcontainers.service.connection.ServiceConnection;
import org.springframework.boot.testcontainers.service.connection.ServiceConnectionAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;
import org.springframework.modulith.events.EventExternalizationConfiguration;
import org.testcontainers.containers.Container;

/** Other ways to a server than the properties, and none at all. */
class ConnectionTest extends WithServer {
    /** A stand-in that leads to the embedded server, so that the test needs no Docker. */
    static class Containers {
        @Bean
        @ServiceConnection(name = "keptlog")
        Container<?> keptlog(Environment environment) {
            URI url = URI.create(environment.getRequiredProperty("real.url"));
            Container<?> container = mock();
            when(container.getHost()).thenReturn(url.getHost());
            when(container.getMappedPort(3000)).thenReturn(url.getPort());
            when(container.getEnvMap())
                    .thenReturn(Map.of(
                            "KEPTLOG_ROOT_USERNAME",
                            environment.getRequiredProperty("keptlog.client.username"),
                            "KEPTLOG_ROOT_PASSWORD",
                            environment.getRequiredProperty("real.password")));
            return container;
        }
    }

    @Test
    void aServiceConnectionReplacesTheProperties() {
        application()
                .withConfiguration(AutoConfigurations.of(ServiceConnectionAutoConfiguration.class))
                .withUserConfiguration(Containers.class)
                .withPropertyValues(
                        "real.url=" + environment.getProperty("keptlog.client.url"),
                        "real.password=" + environment.getProperty("keptlog.client.password"),
                        "keptlog.client.url=not a url",
                        "keptlog.client.password=other",
                        "keptlog.client.token=other",
                        "keptlog.client.ca-file=missing.pem")
                .run(context -> assertThat(
                                context.getBean(KeptlogClient.class).admin().streams())
                        .contains("shop"));
    }

    @Test
    void aServiceOfDockerComposeReplacesTheProperties() {
        URI url = URI.create(environment.getRequiredProperty("keptlog.client.url"));
        RunningService service = mock(Answers.RETURNS_DEEP_STUBS);
        when(service.image()).thenReturn(ImageReference.of("keptlog:latest"));
        when(service.labels()).thenReturn(Map.of());
        when(service.host()).thenReturn(url.getHost());
        when(service.ports().getTcp(3000)).thenReturn(url.getPort());
        when(service.env())
                .thenReturn(Map.of(
                        "KEPTLOG_ROOT_USERNAME",
                        environment.getRequiredProperty("keptlog.client.username"),
                        "KEPTLOG_ROOT_PASSWORD",
                        environment.getRequiredProperty("keptlog.client.password")));
        DockerComposeConnectionSource source = mock();
        when(source.getRunningService()).thenReturn(service);
        var details = (KeptlogConnectionDetails) new ConnectionDetailsFactories(null)
                .getConnectionDetails(source, true)
                .get(KeptlogConnectionDetails.class);

        application()
                .withBean(KeptlogConnectionDetails.class, () -> Objects.requireNonNull(details))
                .withPropertyValues("keptlog.client.url=not a url", "keptlog.client.password=other")
                .run(context -> assertThat(
                                context.getBean(KeptlogClient.class).admin().streams())
                        .contains("shop"));

        when(service.env()).thenReturn(Map.of());
        assertThat(details)
                .extracting(KeptlogConnectionDetails::getUsername, KeptlogConnectionDetails::getPassword)
                .containsOnlyNulls();
    }

    @Test
    void switchedOffTheStarterNeedsNoServerAndLeavesRoomForAMock() {
        new ApplicationContextRunner()
                .withConfiguration(AutoConfigurations.of(
                        KeptlogAutoConfiguration.class,
                        KeptlogModulithAutoConfiguration.class,
                        KeptlogResubmissionAutoConfiguration.class))
                .withPropertyValues("keptlog.client.enabled=false")
                .withBean(KeptlogTopic.class, () -> KeptlogTopic.of("shop", "unused"))
                .withBean(KeptlogTemplate.class, () -> mock(KeptlogTemplate.class))
                .withBean(EventExternalizationConfiguration.class, EventExternalizationConfiguration::disabled)
                .run(context -> assertThat(context)
                        .hasSingleBean(KeptlogTemplate.class)
                        .doesNotHaveBean(KeptlogClient.class)
                        .doesNotHaveBean(KeptlogListenerRegistry.class)
                        .doesNotHaveBean(ModulithListener.class));
    }
}
