// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.springframework.boot.origin.TextResourceOrigin;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.PropertySource;

/**
 * Finds lines of settings files that are valid, but set nothing. Without a plain space after its colon, {@code port:3001} is a text that
 * becomes the value of the section above it. A no-break space in the indentation becomes part of a name.
 */
public final class MisreadLines {
    private static final Pattern SECTION =
            Pattern.compile("keptlog|server(\\.(ssl|tomcat|servlet))?|spring|management|logging(\\.level)?");

    private MisreadLines() {}

    /** Each as {@code file=PATH line=N}, without its text, which may be a password. */
    public static List<String> find(ConfigurableEnvironment environment) {
        List<String> places = new ArrayList<>();
        for (PropertySource<?> source : environment.getPropertySources()) {
            if (source instanceof SettingsFile file) {
                for (String name : file.getPropertyNames()) {
                    boolean sectionIsText = SECTION.matcher(name).matches()
                            && file.getProperty(name) instanceof String text
                            && !text.isEmpty();
                    if (sectionIsText || name.contains("\u00a0")) {
                        places.add("file=" + file.path() + line(file, name));
                    }
                }
            }
        }
        return places;
    }

    private static String line(SettingsFile file, String name) {
        return file.getOrigin(name) instanceof TextResourceOrigin origin && origin.getLocation() != null
                ? " line=" + (origin.getLocation().getLine() + 1)
                : "";
    }
}
