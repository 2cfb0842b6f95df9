// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import io.keptlog.domain.SavedText;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.env.PropertySourceInfo;
import org.springframework.boot.origin.Origin;
import org.springframework.boot.origin.OriginLookup;
import org.springframework.boot.origin.SystemEnvironmentOrigin;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/**
 * The environment variables without the links that Kubernetes adds for each Service, and without the line ends and byte order marks that
 * values bring along from files.
 */
final class Variables extends SystemEnvironmentPropertySource implements OriginLookup<String>, PropertySourceInfo {
    /** Links of other Services look like no setting, and stay for placeholders. */
    private static final Pattern LIKE_A_SETTING =
            Pattern.compile("(KEPTLOG|SERVER|SPRING|SPRINGDOC|MANAGEMENT|LOGGING)_.*");

    private static final Pattern LINK =
            Pattern.compile(".*_(SERVICE_HOST|SERVICE_PORT(_.+)?|PORT_[0-9]+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)");
    /** Only its value tells the link NAME_PORT from a setting such as SERVER_PORT. */
    private static final Pattern LINK_ADDRESS = Pattern.compile("(tcp|udp|sctp)://.*");

    Variables(SystemEnvironmentPropertySource given) {
        super(given.getName(), cleaned(given.getSource()));
    }

    private static Map<String, Object> cleaned(Map<String, Object> given) {
        Map<String, Object> variables = new LinkedHashMap<>();
        given.forEach((name, value) -> {
            if (!isServiceLink(name, value.toString())) {
                variables.put(name, SavedText.value(ProcessVariables.decoded(name, value.toString())));
            }
        });
        return variables;
    }

    private static boolean isServiceLink(String name, String value) {
        return LIKE_A_SETTING.matcher(name).matches()
                && (LINK.matcher(name).matches()
                        || (name.endsWith("_PORT")
                                && LINK_ADDRESS.matcher(value).matches()));
    }

    @Override
    public @Nullable Origin getOrigin(String name) {
        String variable = resolvePropertyName(name);
        return getSource().containsKey(variable) ? new SystemEnvironmentOrigin(variable) : null;
    }

    @Override
    public boolean isImmutable() {
        return true;
    }
}
