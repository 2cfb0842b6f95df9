// SPDX-License-Identifier: Apache-2.0
package io.keptlog.settings;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.SavedText;
import java.io.IOException;
import java.nio.charset.Charset;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import org.apache.commons.lang3.StringUtils;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.env.PropertiesPropertySourceLoader;
import org.springframework.boot.env.PropertySourceLoader;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.boot.origin.Origin;
import org.springframework.boot.origin.OriginTrackedValue;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.io.ByteArrayResource;
import org.springframework.core.io.Resource;
import org.yaml.snakeyaml.error.YAMLException;

/** Reads settings files as people save and type them. Spring's own loaders do the parsing. */
@Order(Ordered.HIGHEST_PRECEDENCE)
final class SettingsFileLoader implements PropertySourceLoader {
    private static final int FILE_MAX_BYTES = 1024 * 1024;

    /**
     * Matches where the format of properties would read something else than people mean: a backslash in a password that
     * starts no escape, which the format drops, and a backslash before blanks at the end of a line.
     */
    private static final Pattern AMBIGUOUS_BACKSLASH = Pattern.compile(
            "(?i:^[ \\t]*+[\\w.-]*password[ \\t=:])(?:[^\\\\]|\\\\(?:u\\p{XDigit}{4}|[tnrf\\\\ :=#!]))*+\\\\."
                    + "|^[ \\t]*+[^#!].*\\\\[ \\t]++$");

    private final PropertySourceLoader properties = new PropertiesPropertySourceLoader();
    private final PropertySourceLoader yaml = new YamlPropertySourceLoader();

    /** In Spring's order, which decides which of two files in a directory wins. */
    @Override
    public String[] getFileExtensions() {
        return new String[] {"properties", "xml", "yml", "yaml"};
    }

    @Override
    public List<PropertySource<?>> load(String name, Resource resource) throws IOException {
        return load(name, resource, null);
    }

    @Override
    public List<PropertySource<?>> load(String name, Resource resource, @Nullable Charset encoding) throws IOException {
        boolean isYaml = isYaml(name, resource);
        PropertySourceLoader loader = isYaml ? yaml : properties;
        if (name.contains("class path resource [")) {
            return loader.load(name, resource, encoding);
        }
        String path = resource.isFile()
                ? resource.getFile().toPath().toAbsolutePath().normalize().toString()
                : resource.getDescription();
        try {
            if (path.endsWith(".xml")) {
                return documents(name, path, loader.load(name, resource, encoding), UnaryOperator.identity());
            }
            byte[] bytes = read(resource, path);
            String text = encoding != null && !isYaml
                    ? SavedText.value(new String(bytes, encoding))
                    : SavedText.decode(bytes).orElseThrow(() -> refused(path, SavedText.UNREADABLE));
            if (isYaml) {
                var scalars = new YamlScalars(text);
                return documents(name, path, loader.load(name, inUtf8(text, resource)), scalars::asTyped);
            }
            refuseAmbiguousBackslashes(path, text);
            return documents(name, path, loader.load(name, inUtf8(text, resource), UTF_8), SettingsFileLoader::trimmed);
        } catch (YAMLException e) {
            throw refused(path, "is not valid YAML" + YamlScalars.describe(e));
        } catch (IllegalStateException e) {
            throw refused(path, "cannot be read: " + e.getMessage());
        }
    }

    /** A file without an extension has a hint in its location, such as {@code file:/etc/settings[.yaml]}. */
    private static boolean isYaml(String name, Resource resource) {
        return String.valueOf(resource.getFilename()).toLowerCase(Locale.ROOT).matches(".*\\.ya?ml")
                || name.matches(".*\\[(extension=)?\\.?ya?ml].*");
    }

    private static byte[] read(Resource resource, String path) throws IOException {
        try (var in = resource.getInputStream()) {
            byte[] bytes = in.readNBytes(FILE_MAX_BYTES + 1);
            if (bytes.length > FILE_MAX_BYTES) {
                throw refused(path, "is larger than " + FILE_MAX_BYTES + " bytes.");
            }
            return bytes;
        }
    }

    private static void refuseAmbiguousBackslashes(String path, String properties) {
        List<String> lines = properties.lines().toList();
        for (int i = 0; i < lines.size(); i++) {
            if (AMBIGUOUS_BACKSLASH.matcher(lines.get(i)).find()) {
                throw refused(
                        path,
                        "has an ambiguous backslash in line " + (i + 1) + ". Double a backslash that belongs to the"
                                + " value, and remove blanks at the end of the line.");
            }
        }
    }

    /** The format keeps blanks at the end of a line, which nobody sees. */
    private static Map<String, Object> trimmed(Map<String, Object> values) {
        values.replaceAll((name, value) ->
                OriginTrackedValue.of(StringUtils.stripEnd(value.toString(), " \t"), Origin.from(value)));
        return values;
    }

    /** An empty file gets one document, so that the log can name it. */
    private static List<PropertySource<?>> documents(
            String name, String path, List<PropertySource<?>> parsed, UnaryOperator<Map<String, Object>> correct) {
        var nothing = new MapPropertySource(name, Map.of());
        List<PropertySource<?>> documents = new ArrayList<>();
        for (int i = 0; i < Math.max(1, parsed.size()); i++) {
            var document = i < parsed.size() ? (MapPropertySource) parsed.get(i) : nothing;
            documents.add(new SettingsFile(
                    document.getName(), path, correct.apply(new LinkedHashMap<>(document.getSource()))));
        }
        return documents;
    }

    private static Resource inUtf8(String text, Resource file) {
        return new ByteArrayResource(text.getBytes(UTF_8)) {
            @Override
            public String getDescription() {
                return file.getDescription();
            }
        };
    }

    private static KeptlogException refused(String path, String why) {
        return new KeptlogException(ErrorCode.INVALID_CONFIGURATION, "The settings file " + path + " " + why);
    }
}
