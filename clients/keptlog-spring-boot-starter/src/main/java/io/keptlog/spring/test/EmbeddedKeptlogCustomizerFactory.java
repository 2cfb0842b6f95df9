// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring.test;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;

/** Gives the context of a test with {@link EmbeddedKeptlog} its server. */
final class EmbeddedKeptlogCustomizerFactory implements ContextCustomizerFactory {
    private static final String NAME = "embeddedKeptlog";

    @Override
    public @Nullable ContextCustomizer createContextCustomizer(
            Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
        EmbeddedKeptlog annotation = TestContextAnnotationUtils.findMergedAnnotation(testClass, EmbeddedKeptlog.class);
        return annotation == null ? null : new Customizer(List.of(annotation.serverProperties()));
    }

    /** Part of the key under which Spring caches a context. */
    private record Customizer(List<String> serverProperties) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
            ConfigurableEnvironment environment = context.getEnvironment();
            var server = ServerProcess.start(
                    Path.of(System.getProperty("java.home")),
                    ServerJar.find(environment),
                    serverProperties.stream()
                            .map(environment::resolveRequiredPlaceholders)
                            .toList());
            // What is registered first is destroyed last, after the listeners and the template.
            ((DefaultSingletonBeanRegistry) context.getBeanFactory()).registerDisposableBean(NAME, server::close);
            // The empty values hide those that the developer has set for a real server.
            environment
                    .getPropertySources()
                    .addFirst(new MapPropertySource(
                            NAME,
                            Map.of(
                                    "keptlog.client.enabled",
                                    "true",
                                    "keptlog.client.url",
                                    server.url(),
                                    "keptlog.client.username",
                                    ServerProcess.USERNAME,
                                    "keptlog.client.password",
                                    server.password(),
                                    "keptlog.client.token",
                                    "",
                                    "keptlog.client.token-file",
                                    "",
                                    "keptlog.client.ca-file",
                                    "",
                                    "keptlog.client.ssl.bundle",
                                    "")));
        }
    }
}
