// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.util.regex.Pattern;
import org.springframework.boot.origin.TextResourceOrigin;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.PropertySource;

/**
 * Refuses lines of settings files that are valid, but set nothing. Without a plain space after its colon, {@code port:3001} is a text that
 * becomes the value of the section above it. A no-break space in the indentation becomes part of a name.
 */
final class MisreadLines {
    /** Spring calls a file that is one single text {@code document}. */
    private static final Pattern SECTION =
            Pattern.compile("document|keptlog|server(\\.(ssl|tomcat|servlet))?|spring|management|logging(\\.level)?");

    private MisreadLines() {}

    /** @throws KeptlogException INVALID_CONFIGURATION, without the line's text, which may be a password */
    static void refuse(ConfigurableEnvironment environment) {
        for (PropertySource<?> source : environment.getPropertySources()) {
            if (source instanceof SettingsFile file) {
                for (String name : file.getPropertyNames()) {
                    boolean sectionIsText = SECTION.matcher(name).matches()
                            && file.getProperty(name) instanceof String text
                            && !text.isEmpty();
                    if (sectionIsText || name.contains("\u00a0")) {
                        throw new KeptlogException(
                                ErrorCode.INVALID_CONFIGURATION,
                                "A line sets nothing: file=" + file.path() + line(file, name)
                                        + ". Put a space after each colon, and replace no-break spaces by plain ones.");
                    }
                }
            }
        }
    }

    private static String line(SettingsFile file, String name) {
        return file.getOrigin(name) instanceof TextResourceOrigin origin && origin.getLocation() != null
                ? " line=" + (origin.getLocation().getLine() + 1)
                : "";
    }
}
