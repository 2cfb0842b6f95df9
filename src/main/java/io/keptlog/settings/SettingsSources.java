// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.springframework.boot.EnvironmentPostProcessor;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.context.config.ConfigDataEnvironmentPostProcessor;
import org.springframework.boot.env.ConfigTreePropertySource;
import org.springframework.boot.system.ApplicationHome;
import org.springframework.core.annotation.Order;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** Adds Keptlog's sources of settings to Spring's, before and after Spring reads the files. */
public final class SettingsSources {
    /** Where the data is if no setting says so. The Debian unit sets it. */
    public static final String DEFAULT_DATA_DIR = "KEPTLOG_DEFAULT_DATA_DIR";
    /** The system property that names the jar if an unpacked or moved copy of it runs; empty = read no files beside the jar. */
    static final String JAR = "io.keptlog.jar";
    /** The name of the source that {@link #DEFAULT_DATA_DIR} becomes. */
    private static final String OF_PACKAGE = "defaults of the package";

    private static final String LOCATIONS = "locations of settings files";

    private SettingsSources() {}

    /** The files and directories of secrets that were read; the first that has a setting wins. */
    public static List<String> files(ConfigurableEnvironment environment) {
        return environment.getPropertySources().stream()
                .flatMap(source -> switch (source) {
                    case SettingsFile file -> Stream.of(file.path());
                    case SecretFiles directory ->
                        Stream.of(directory.getSource().toString());
                    default -> Stream.<String>empty();
                })
                .distinct()
                .toList();
    }

    static Optional<Path> jarDirectory(ConfigurableEnvironment environment) {
        File running = new ApplicationHome(SettingsSources.class).getSource();
        String jar = environment.getProperty(JAR, running != null && running.isFile() ? running.getPath() : "");
        if (jar.isEmpty()) {
            return Optional.empty();
        }
        return Optional.ofNullable(Path.of(jar).toAbsolutePath().normalize().getParent());
    }

    /** The jar's directory in the syntax of {@code spring.config.location}. */
    private static Optional<String> besideJar(ConfigurableEnvironment environment) {
        return jarDirectory(environment)
                .map(directory -> directory.toUri().getRawPath())
                .map(path -> path.replace(",", "%2C").replace(";", "%3B").replace("*", "%2A"))
                .map(path -> "optional:file:" + path);
    }

    @Order(ConfigDataEnvironmentPostProcessor.ORDER - 1)
    static final class BeforeFiles implements EnvironmentPostProcessor {
        @Override
        public void postProcessEnvironment(ConfigurableEnvironment environment, SpringApplication application) {
            MutablePropertySources sources = environment.getPropertySources();
            if (sources.get(StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME)
                    instanceof SystemEnvironmentPropertySource variables) {
                sources.replace(variables.getName(), new Variables(variables));
            }
            // Spring's default locations with the jar's directory between them. Later ones win.
            besideJar(environment)
                    .map(jar -> "optional:classpath:/;optional:classpath:/config/," + jar
                            + ",optional:file:./;optional:file:./config/;optional:file:./config/*/")
                    .ifPresent(all ->
                            sources.addLast(new MapPropertySource(LOCATIONS, Map.of("spring.config.location", all))));
        }
    }

    @Order(ConfigDataEnvironmentPostProcessor.ORDER + 1)
    static final class AfterFiles implements EnvironmentPostProcessor {
        @Override
        public void postProcessEnvironment(ConfigurableEnvironment environment, SpringApplication application) {
            MutablePropertySources sources = environment.getPropertySources();
            sources.remove(LOCATIONS);
            for (PropertySource<?> source : sources) {
                if (source instanceof ConfigTreePropertySource files) {
                    sources.replace(files.getName(), new SecretFiles(files));
                }
            }
            String dataDir = environment.getProperty(DEFAULT_DATA_DIR);
            if (dataDir != null) {
                sources.addLast(new MapPropertySource(OF_PACKAGE, Map.of(DataDirectoryCheck.DATA_DIR, dataDir)));
            }
        }
    }
}
