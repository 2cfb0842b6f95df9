// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import io.keptlog.domain.DevelopmentMode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.service.Micros;
import io.keptlog.service.definitions.StartupDefinitions;
import io.keptlog.service.users.AccessKeyService;
import io.keptlog.service.users.DevelopmentKeys;
import io.keptlog.storage.Catalog;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.SpringApplication;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.env.AbstractEnvironment;
import org.springframework.core.env.MapPropertySource;

/** The server of {@code keptlog dev}. It reads no variables, system properties or files of settings, so it never finds an archive or a cluster. */
public record DevelopmentServer(
        DevelopmentMode mode,
        String address,
        int port,
        Path data,
        @Nullable Path definitions) {
    public void configure(SpringApplication server) {
        // Unlike Spring's standard environment, this one begins without any source.
        var environment = new AbstractEnvironment() {};
        environment.getPropertySources().addFirst(new MapPropertySource("keptlog dev", settings()));
        server.setEnvironment(environment);
        server.addInitializers((ApplicationContextInitializer<GenericApplicationContext>) context -> {
            context.registerBean(DevelopmentMode.class, () -> mode);
            context.registerBean(
                    DevelopmentKeys.class,
                    () -> new DevelopmentKeys(context.getBean(Catalog.class), context.getBean(AccessKeyService.class)));
            context.registerBean(
                    "developmentStream", SmartInitializingSingleton.class, () -> () -> createStream(context));
        });
    }

    /**
     * Clients need these facts to use a server that has started.
     *
     * @param exported the key and the stream for the printed variables
     * @param declared a key for each stream of the definitions file
     */
    public record Started(int port, DevelopmentKeys.StreamKey exported, List<DevelopmentKeys.StreamKey> declared) {
        public static Started of(ApplicationContext context) {
            DevelopmentKeys keys = context.getBean(DevelopmentKeys.class);
            List<String> streams = context.getBean(StartupDefinitions.class).developmentStreams();
            return new Started(
                    context.getEnvironment().getRequiredProperty("local.server.port", Integer.class),
                    keys.preferred(streams),
                    keys.keysOf(streams));
        }
    }

    private Map<String, Object> settings() {
        var settings = new HashMap<String, Object>(Map.of(
                "spring.config.location",
                "classpath:/application.yaml",
                "io.keptlog.jar",
                "",
                "server.address",
                address,
                "server.port",
                port,
                "keptlog.data-dir",
                data.toString(),
                "keptlog.allow-volatile-disk",
                true,
                "keptlog.root-username",
                DevelopmentMode.ROOT,
                "keptlog.root-password",
                DevelopmentMode.ROOT,
                "keptlog.sqs.accept-unenforced-attributes",
                true));
        if (definitions != null) {
            settings.put("keptlog.definitions", definitions.toAbsolutePath().toString());
        }
        return settings;
    }

    private static void createStream(ApplicationContext context) {
        Catalog catalog = context.getBean(Catalog.class);
        if (context.getBean(AccessKeyService.class).findAccount(DevelopmentMode.ACCOUNT_ID) == null
                && catalog.state().findStream(new Identifier.Name(DevelopmentMode.STREAM)) == null) {
            catalog.change(state -> new CatalogChange.StreamCreated(
                    state.nextStreamId(),
                    Micros.now(InstantSource.system()),
                    DevelopmentMode.STREAM,
                    Map.of(StreamEntry.ACCOUNT_ID, DevelopmentMode.ACCOUNT_ID)));
        }
    }
}
