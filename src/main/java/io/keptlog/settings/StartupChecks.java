// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Quantities;
import java.lang.reflect.Parameter;
import java.lang.reflect.RecordComponent;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.apache.commons.text.similarity.LevenshteinDistance;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.autoconfigure.ssl.PemSslBundleProperties;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.context.ApplicationListener;
import org.springframework.core.Ordered;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.StandardEnvironment;

/**
 * Refuses to start with a setting that Keptlog does not know, because a mistyped setting would silently have no effect. Checks the names
 * in files, system properties, the command line and the environment (KEPTLOG_…), after logging is set up and before any bean exists.
 */
public final class StartupChecks implements ApplicationListener<ApplicationEnvironmentPreparedEvent>, Ordered {
    private static final String PREFIX = "keptlog.";
    /** A server-wide setting of Iggy for the durability of offsets, which is a topic option in Keptlog. */
    private static final String REMOVED = "consumeroffsetenforcefsync";

    /** Variables of the commands (cli.ServerCommand), of bin/keptlog and of the libraries' test helpers, which may be set in the same environment. */
    private static final Set<String> OF_COMMANDS = Set.of(
            "KEPTLOG_CLIENT_URL",
            "KEPTLOG_CLIENT_USERNAME",
            "KEPTLOG_CLIENT_PASSWORD",
            "KEPTLOG_CLIENT_TOKEN",
            "KEPTLOG_CLIENT_TOKEN_FILE",
            "KEPTLOG_CLIENT_ACT_AS",
            "KEPTLOG_CLIENT_CA_FILE",
            "KEPTLOG_CLIENT_PROFILE",
            "KEPTLOG_CLIENT_PROMPT",
            "KEPTLOG_CLIENT_STREAM",
            "KEPTLOG_TEST_COMMAND",
            "KEPTLOG_TEST_URL",
            "KEPTLOG_JAR");

    private static final Logger LOG = LoggerFactory.getLogger("io.keptlog.Keptlog");

    private final Set<String> known = new TreeSet<>();
    /** The defaults of the settings for which Spring takes an empty value for none. */
    private final Map<String, String> defaultIfEmpty = new TreeMap<>();

    private final Set<String> durations = new TreeSet<>();

    public StartupChecks() {
        collect(PREFIX, KeptlogProperties.class);
    }

    private void collect(String prefix, Class<?> type) {
        for (Parameter component : BeanUtils.getResolvableConstructor(type).getParameters()) {
            String name = prefix + kebab(component.getName());
            if (component.getType().isRecord()) {
                collect(name + ".", component.getType());
            } else if (component.getType() == Map.class) {
                for (RecordComponent member : KeptlogProperties.TrustedIssuer.class.getRecordComponents()) {
                    known.add(name + ".NAME." + kebab(member.getName()));
                }
            } else {
                known.add(name);
                if (component.getType() == Duration.class) {
                    durations.add(name);
                }
                if (component.getType() != String.class && component.getType() != List.class) {
                    DefaultValue given = component.getAnnotation(DefaultValue.class);
                    defaultIfEmpty.put(name, given == null ? "computed" : String.join(",", given.value()));
                }
            }
        }
    }

    @Override
    public int getOrder() {
        return LOWEST_PRECEDENCE;
    }

    @Override
    public void onApplicationEvent(ApplicationEnvironmentPreparedEvent event) {
        LOG.info("Settings: files={}", SettingsSources.files(event.getEnvironment()));
        UnreadFiles.refuse(event.getEnvironment());
        MisreadLines.refuse(event.getEnvironment());
        check(event.getEnvironment());
        checkDurations(event.getEnvironment());
        DataDirectoryCheck.check(event.getEnvironment());
        warnOfEmptyValues(event.getEnvironment());
        verifyTlsKeys(event.getEnvironment());
    }

    /** Spring would read a plain number as milliseconds, and the unit M as minutes. */
    private void checkDurations(ConfigurableEnvironment environment) {
        Binder settings = Binder.get(environment);
        for (String name : durations) {
            String text = settings.bind(name, String.class).orElse("").strip().replaceFirst("^\\+", "");
            String hint = Quantities.durationHint(text);
            if (!hint.isEmpty() && !text.equals("0")) {
                throw new KeptlogException(
                        ErrorCode.INVALID_CONFIGURATION, name + " is " + text + ", but needs a clear unit." + hint);
            }
        }
    }

    /** An unset variable in a script gives an empty value, for which the server takes the default. */
    private void warnOfEmptyValues(ConfigurableEnvironment environment) {
        Binder settings = Binder.get(environment);
        defaultIfEmpty.forEach((name, fallback) -> {
            if (settings.bind(name, String.class).orElse(fallback).isEmpty()) {
                LOG.warn("A setting is empty, so its default applies: setting={} default={}", name, fallback);
            }
        });
    }

    /** Makes Spring check by default that each key belongs to its certificate. Otherwise the server starts and every handshake fails. */
    private static void verifyTlsKeys(ConfigurableEnvironment environment) {
        String bundles = "spring.ssl.bundle.pem";
        Map<String, Object> defaults = new HashMap<>();
        Binder.get(environment)
                .bind(bundles, Bindable.mapOf(String.class, PemSslBundleProperties.class))
                .ifBound(all -> all.forEach((name, bundle) -> {
                    if (bundle.getKeystore().getPrivateKey() != null) {
                        defaults.put(bundles + "." + name + ".keystore.verify-keys", true);
                    }
                }));
        environment.getPropertySources().addLast(new MapPropertySource("verifyTlsKeys", defaults));
    }

    void check(ConfigurableEnvironment environment) {
        for (PropertySource<?> source : environment.getPropertySources()) {
            if (source instanceof EnumerablePropertySource<?> listed) {
                boolean variables =
                        StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME.equals(source.getName());
                for (String name : listed.getPropertyNames()) {
                    if (variables) {
                        checkVariable(name);
                    } else {
                        checkProperty(name);
                    }
                }
            }
        }
    }

    private void checkVariable(String name) {
        refuseRemoved(name);
        String upper = name.toUpperCase(Locale.ROOT);
        String list = upper.replaceFirst("_\\d+$", "").replaceFirst("^KEPTLOG_ISSUERS_[^_]+", "KEPTLOG_ISSUERS_NAME");
        if (upper.startsWith("KEPTLOG_")
                && !OF_COMMANDS.contains(upper)
                && !upper.equals(SettingsSources.DEFAULT_DATA_DIR)
                && known.stream().noneMatch(k -> list.equals(variable(k)) || list.equals(variable(plain(k))))) {
            throw unknown("environment variable " + name, name);
        }
    }

    private static String variable(String property) {
        return property.replace('.', '_').replace('-', '_').toUpperCase(Locale.ROOT);
    }

    private void checkProperty(String name) {
        refuseRemoved(name);
        String plain = plain(name).replaceFirst("^keptlog\\.issuers\\.[^.]+", "keptlog.issuers.name");
        if (plain.startsWith(PREFIX) && known.stream().noneMatch(k -> plain(k).equals(plain))) {
            throw unknown("property " + name, name);
        }
    }

    private static void refuseRemoved(String name) {
        if (letters(name).endsWith(REMOVED)) {
            throw new KeptlogException(
                    ErrorCode.INVALID_CONFIGURATION,
                    "The setting consumer_offset_enforce_fsync (" + name
                            + ") does not exist in Keptlog. Create topics with the option"
                            + " consumer_offset_durability=persisted instead.");
        }
    }

    /** Spring binds names to the same property when they are equal in this form. The index of a list element is removed. */
    private static String plain(String name) {
        return name.toLowerCase(Locale.ROOT).replaceAll("\\[\\d+]$|[-_]", "");
    }

    private KeptlogException unknown(String what, String name) {
        String wanted = letters(name);
        String nearest = known.stream()
                .min(Comparator.comparingInt(
                        k -> LevenshteinDistance.getDefaultInstance().apply(letters(k), wanted)))
                .orElseThrow();
        return new KeptlogException(
                ErrorCode.INVALID_CONFIGURATION, "Unknown " + what + ". Did you mean " + nearest + "?");
    }

    private static String letters(String name) {
        return name.toLowerCase(Locale.ROOT).replaceAll("[^a-z]", "");
    }

    private static String kebab(String camel) {
        return camel.replaceAll("([A-Z])", "-$1").toLowerCase(Locale.ROOT);
    }
}
