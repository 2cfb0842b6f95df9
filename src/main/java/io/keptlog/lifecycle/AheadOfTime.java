// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import io.keptlog.settings.KeptlogProperties;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.aot.AotDetector;
import org.springframework.context.aot.AbstractAotProcessor;
import org.springframework.core.SpringProperties;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.PropertySource;

/**
 * Decides whether a start can use the bean definitions that the build has generated. Spring has evaluated its conditions for those once, with the
 * default settings of a single node. With any setting that could change a condition, the server starts the slower way, so that no setting is ignored.
 */
public final class AheadOfTime {
    private static final Pattern MAY_CHANGE_BEANS = Pattern.compile("(spring|springdoc|management|server)\\..*");
    private static final Pattern READ_AT_RUN_TIME =
            Pattern.compile("server\\.(port|address|ssl\\..*|tomcat\\.max.*)|spring\\.(ssl|config|application)\\..*");

    private AheadOfTime() {}

    /** Call this before the context is created. */
    public static void decide(ConfigurableEnvironment environment) {
        if (Boolean.getBoolean(AbstractAotProcessor.AOT_PROCESSING)) {
            // The settings of the machine that builds the jar must not end up in it.
            environment.getPropertySources().stream()
                    .filter(source -> source instanceof EnumerablePropertySource && !isBuiltIn(source))
                    .forEach(source -> environment.getPropertySources().remove(source.getName()));
        }
        // Outside of the jar, the generated classes may be older than the others.
        boolean inJar = AheadOfTime.class.getPackage().getImplementationVersion() != null;
        SpringProperties.setFlag(AotDetector.AOT_ENABLED, inJar && fits(environment));
    }

    static boolean fits(ConfigurableEnvironment environment) {
        return !environment.containsProperty(KeptlogProperties.Cluster.METADATA_URI)
                && !KeptlogProperties.Cluster.hasNodes(environment)
                && environment.getPropertySources().stream()
                        .filter(source -> !isBuiltIn(source))
                        .flatMap(source -> source instanceof EnumerablePropertySource<?> listed
                                ? Stream.of(listed.getPropertyNames())
                                : Stream.empty())
                        .map(name -> name.toLowerCase(Locale.ROOT).replace('_', '.'))
                        .filter(MAY_CHANGE_BEANS.asMatchPredicate())
                        .allMatch(READ_AT_RUN_TIME.asMatchPredicate());
    }

    private static boolean isBuiltIn(PropertySource<?> source) {
        return source.getName().contains("class path resource [application.yaml]");
    }
}
