// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.docker.compose.core.RunningService;
import org.springframework.boot.docker.compose.service.connection.DockerComposeConnectionDetailsFactory;
import org.springframework.boot.docker.compose.service.connection.DockerComposeConnectionSource;
import org.springframework.boot.ssl.SslBundle;

/**
 * Connects to a service of Docker Compose whose image or connection is named {@code keptlog}, as its root user. A service without a root password
 * gets no credentials, which suits {@code keptlog dev}.
 */
final class KeptlogComposeConnectionDetailsFactory
        extends DockerComposeConnectionDetailsFactory<KeptlogConnectionDetails> {
    KeptlogComposeConnectionDetailsFactory() {
        super("keptlog");
    }

    @Override
    protected KeptlogConnectionDetails getDockerComposeConnectionDetails(DockerComposeConnectionSource source) {
        return new Details(source.getRunningService());
    }

    private static final class Details extends DockerComposeConnectionDetails implements KeptlogConnectionDetails {
        private final RunningService service;

        Details(RunningService service) {
            super(service);
            this.service = service;
        }

        @Override
        public List<String> getUrls() {
            int port = Integer.parseInt(Objects.requireNonNullElse(service.env().get("SERVER_PORT"), "3000"));
            return List.of((getSslBundle() == null ? "http://" : "https://") + service.host() + ":"
                    + service.ports().getTcp(port));
        }

        @Override
        public @Nullable String getUsername() {
            return getPassword() == null ? null : Objects.requireNonNullElse(variable("ROOT_USERNAME"), "iggy");
        }

        @Override
        public @Nullable String getPassword() {
            return variable("ROOT_PASSWORD");
        }

        @Override
        public @Nullable SslBundle getSslBundle() {
            return getSslBundle(service);
        }

        private @Nullable String variable(String name) {
            String own = service.env().get("KEPTLOG_" + name);
            return own != null ? own : service.env().get("IGGY_" + name);
        }
    }
}
