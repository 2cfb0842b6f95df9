// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.PropertySourcesPlaceholdersResolver;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.PropertySource;

/**
 * Keeps an upgrade from leaving the data behind. Earlier releases ignored files beside the jar, let the Debian unit win over its settings file,
 * and misread some values. With the same settings, they may have put the data somewhere else.
 */
public final class FormerDataDirectory {
    static final String SETTING = "keptlog.data-dir";

    private static final Logger LOG = LoggerFactory.getLogger(FormerDataDirectory.class);

    private FormerDataDirectory() {}

    /**
     * @param clusterSetting the setting that makes the server a broker, which has no data directory
     * @throws KeptlogException INVALID_CONFIGURATION if the server would move from a directory with data to an empty one, or to a cluster
     */
    public static void check(ConfigurableEnvironment environment, String clusterSetting) {
        Binder before = formerSettings(environment);
        Binder now = Binder.get(environment);
        Path former = directory(before).filter(FormerDataDirectory::hasData).orElse(null);
        if (former == null || before.bind(clusterSetting, String.class).isBound()) {
            return;
        }
        String shown = former.toString().replace("\r", "\\r").replace("\n", "\\n");
        String why = "The data is in " + shown + ", which earlier releases use with these settings. ";
        if (now.bind(clusterSetting, String.class).isBound()) {
            throw new KeptlogException(
                    ErrorCode.INVALID_CONFIGURATION,
                    why + "But " + clusterSetting + " would make this server a broker, which does not read it."
                            + " Remove that setting, or move the directory away.");
        }
        Path current = directory(now).orElse(former);
        if (!hasData(current)) {
            throw new KeptlogException(
                    ErrorCode.INVALID_CONFIGURATION,
                    why + "But " + SETTING + " names " + current + ", which has no data. Move the data there, or change"
                            + " the setting. To start without the data, move " + shown + " away.");
        }
        if (!current.equals(former)) {
            LOG.warn("Two directories have data: used={} unused={}. Earlier releases use the second.", current, former);
        }
    }

    private static Binder formerSettings(ConfigurableEnvironment environment) {
        List<PropertySource<?>> sources = new ArrayList<>();
        PropertySource<?> ofPackage = environment.getPropertySources().get(SettingsSources.OF_PACKAGE);
        for (PropertySource<?> source : environment.getPropertySources()) {
            if (!ConfigurationPropertySources.isAttachedConfigurationPropertySource(source)
                    && !SettingsSources.isBesideJar(source, environment)) {
                sources.add(source instanceof Reread reread ? reread.literal() : source);
            }
            if (source instanceof Variables && ofPackage != null) {
                sources.add(ofPackage);
            }
        }
        return new Binder(ConfigurationPropertySources.from(sources), new PropertySourcesPlaceholdersResolver(sources));
    }

    private static Optional<Path> directory(Binder settings) {
        String name = settings.bind(SETTING, String.class).orElse("data");
        try {
            return Optional.of(
                    Path.of(name.replaceFirst("^file:", "")).toAbsolutePath().normalize());
        } catch (InvalidPathException e) {
            // No server starts with it, and the check of the settings says why.
            return Optional.empty();
        }
    }

    private static boolean hasData(Path directory) {
        return Files.exists(directory.resolve("format"));
    }
}
