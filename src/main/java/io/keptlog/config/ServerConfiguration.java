// SPDX-License-Identifier: Apache-2.0
package io.keptlog.config;

import io.keptlog.lifecycle.BackgroundWork;
import io.keptlog.lifecycle.ServerLifecycle;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.settings.SettingUnits;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLogs;
import java.time.InstantSource;
import java.util.List;
import org.springframework.boot.context.properties.ConfigurationPropertiesBinding;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/**
 * The list of the server's features, with one configuration class for each. {@code Keptlog.chooseStore} adds the configuration of the
 * store. No configuration refers to another one.
 *
 * <p>A configuration names a class in {@link Import} if its constructor takes only other beans, and has a method for a class that needs a
 * setting. It starts no thread, but declares a {@link BackgroundWork}, which {@link ServerLifecycle} starts and stops.
 */
@Configuration(proxyBeanMethods = false)
@EnableConfigurationProperties(KeptlogProperties.class)
@Import({
    ArchiveConfiguration.class,
    ClaimsConfiguration.class,
    DeclarationsConfiguration.class,
    DefinitionsConfiguration.class,
    EventsConfiguration.class,
    ExpiryConfiguration.class,
    GroupsConfiguration.class,
    HttpConfiguration.class,
    IdentityConfiguration.class,
    InboxesConfiguration.class,
    MessagesConfiguration.class,
    MetricsConfiguration.class,
    RetentionConfiguration.class,
    SchedulesConfiguration.class,
    SnsConfiguration.class,
    SqsConfiguration.class,
    StatusConfiguration.class,
    TopicsConfiguration.class,
    UsersConfiguration.class,
    WatchdogConfiguration.class,
    WorkersConfiguration.class
})
public class ServerConfiguration {
    @Bean
    @ConfigurationPropertiesBinding
    public static SettingUnits settingUnits() {
        return new SettingUnits();
    }

    @Bean
    InstantSource instantSource() {
        return InstantSource.system();
    }

    @Bean
    ServerLifecycle serverLifecycle(
            List<BackgroundWork> work, PartitionLogs logs, OffsetStore offsets, Catalog catalog) {
        return new ServerLifecycle(work, logs, offsets, catalog);
    }

    @Bean
    SmartLifecycle stagesAfterWebServer(ServerLifecycle lifecycle) {
        return lifecycle.afterWebServer();
    }
}
