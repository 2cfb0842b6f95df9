// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring.test;

import io.keptlog.spring.KeptlogConnectionDetails;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.testcontainers.service.connection.ContainerConnectionDetailsFactory;
import org.springframework.boot.testcontainers.service.connection.ContainerConnectionSource;
import org.springframework.util.Assert;
import org.springframework.util.ObjectUtils;
import org.testcontainers.containers.Container;

/** Connects to a container with {@code @ServiceConnection} whose image or connection is named {@code keptlog}, as its root user. {@code keptlog dev} needs no credentials. */
final class KeptlogContainerConnectionDetailsFactory
        extends ContainerConnectionDetailsFactory<Container<?>, KeptlogConnectionDetails> {
    KeptlogContainerConnectionDetailsFactory() {
        super("keptlog");
    }

    @Override
    protected KeptlogConnectionDetails getContainerConnectionDetails(ContainerConnectionSource<Container<?>> source) {
        return new Details(source);
    }

    private static final class Details extends ContainerConnectionDetails<Container<?>>
            implements KeptlogConnectionDetails {
        Details(ContainerConnectionSource<Container<?>> source) {
            super(source);
        }

        @Override
        public List<String> getUrls() {
            Container<?> container = getContainer();
            int port = Integer.parseInt(container.getEnvMap().getOrDefault("SERVER_PORT", "3000"));
            return List.of((getSslBundle() == null ? "http://" : "https://") + container.getHost() + ":"
                    + container.getMappedPort(port));
        }

        @Override
        public @Nullable String getUsername() {
            return variable("ROOT_USERNAME");
        }

        @Override
        public @Nullable String getPassword() {
            return variable("ROOT_PASSWORD");
        }

        @Override
        public @Nullable SslBundle getSslBundle() {
            return super.getSslBundle();
        }

        private @Nullable String variable(String name) {
            Map<String, String> variables = getContainer().getEnvMap();
            String value = variables.getOrDefault("KEPTLOG_" + name, variables.get("IGGY_" + name));
            Assert.state(
                    value != null || ObjectUtils.containsElement(getContainer().getCommandParts(), "dev"),
                    "Give Keptlog's container the command dev, or the variables KEPTLOG_ROOT_USERNAME and KEPTLOG_ROOT_PASSWORD.");
            return value;
        }
    }
}
