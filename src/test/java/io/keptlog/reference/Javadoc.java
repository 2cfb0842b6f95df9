// SPDX-License-Identifier: Apache-2.0
package io.keptlog.reference;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads the comments of enum constants and record components from the source, as Markdown. Where there is none, the result is empty. */
final class Javadoc {
    private Javadoc() {}

    static String of(Enum<?> constant) {
        return markdown(before(constant.name() + "\\s*[(,;]", constant.getDeclaringClass()));
    }

    static String of(RecordComponent component) {
        Class<?> record = component.getDeclaringRecord();
        String comment = before("(?:@\\w+\\([^)]*\\)\\s*)*public record " + record.getSimpleName() + "\\(", record);
        Matcher param = Pattern.compile("(?s)@param " + component.getName() + "\\s(.*?)(?=@param |\\z)")
                .matcher(comment);
        return param.find() ? markdown(param.group(1)) : "";
    }

    private static String before(String declaration, Class<?> type) {
        Path file = Path.of("src/main/java", type.getNestHost().getName().replace('.', '/') + ".java");
        try {
            String source = Files.readString(file);
            Matcher found = Pattern.compile("\\*/\\s*" + declaration).matcher(source);
            return found.find() ? source.substring(source.lastIndexOf("/**", found.start()) + 3, found.start()) : "";
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String markdown(String comment) {
        return comment.replaceAll("\\s*\\n\\s*\\*?\\s*", " ")
                .replaceAll("\\{@(?:code|link) #?([^}]*)}", "`$1`")
                .strip();
    }
}
