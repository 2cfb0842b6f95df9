// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.domain.DevelopmentMode;
import io.keptlog.http.WireValues;
import io.keptlog.http.inboxes.InboxController;
import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.Stage;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.definitions.DefinitionsFile;
import io.keptlog.service.definitions.DefinitionsService;
import io.keptlog.service.definitions.GroupPlanner;
import io.keptlog.service.definitions.InboxPlanner;
import io.keptlog.service.definitions.SchedulePlanner;
import io.keptlog.service.definitions.SnsPlanner;
import io.keptlog.service.definitions.StartupDefinitions;
import io.keptlog.service.definitions.TopicPlanner;
import io.keptlog.service.definitions.UserPlanner;
import io.keptlog.service.inboxes.InboxService;
import io.keptlog.service.status.ClusterService;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.settings.ProcessVariables;
import io.keptlog.settings.ServerAddress;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Optional;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.Environment;

/** Definitions files, and the one that is applied at the start. */
@Configuration(proxyBeanMethods = false)
@Import({
    GroupPlanner.class,
    SchedulePlanner.class,
    SnsPlanner.class,
    UserPlanner.class,
    DefinitionsService.class,
    StartupDefinitions.class
})
class DefinitionsConfiguration {

    @Bean
    TopicPlanner topicPlanner(CatalogService catalog, ClusterService cluster, InstantSource clock) {
        return new TopicPlanner(catalog, cluster::warningsWithBookies, clock);
    }

    @Bean
    InboxPlanner inboxPlanner(InboxService inboxes) {
        return new InboxPlanner(inboxes, InboxController::checked);
    }

    /** Always UP, because a file must not turn a restart into an outage. */
    @Bean
    HealthIndicator definitionsHealthIndicator(StartupDefinitions definitions) {
        return () -> {
            StartupDefinitions.Status status = definitions.status();
            return Health.up()
                    .withDetail("state", WireValues.word(status.state()))
                    .withDetail("problems", status.problems())
                    .build();
        };
    }

    @Bean
    BackgroundWork definitionsAtStart(
            StartupDefinitions definitions,
            KeptlogProperties properties,
            Environment environment,
            Optional<DevelopmentMode> development) {
        KeptlogProperties.Cluster cluster = properties.cluster();
        String node = cluster.metadataUri() == null ? "" : ServerAddress.brokerName(cluster, environment);
        Path file = properties.definitions();
        Runnable apply = () -> {
            if (file != null) {
                definitions.apply(() -> read(file, development.isPresent()), node);
            }
        };
        return new BackgroundWork("definitions", Stage.DEFINITIONS, apply, definitions::close);
    }

    private static DefinitionsFile read(Path file, boolean forDevelopment) {
        try (InputStream in = Files.newInputStream(file)) {
            return DefinitionsFile.read(
                            in,
                            ProcessVariables.all()::get,
                            secret -> Files.newInputStream(file.resolveSibling(secret)),
                            forDevelopment)
                    .at(file.toString());
        } catch (IOException e) {
            throw DefinitionsFile.unreadable(file.toString(), e);
        }
    }
}
