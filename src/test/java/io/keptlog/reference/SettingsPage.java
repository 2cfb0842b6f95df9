// SPDX-License-Identifier: Apache-2.0
package io.keptlog.reference;

import static io.keptlog.reference.Page.code;

import io.keptlog.settings.KeptlogProperties;
import java.lang.reflect.Parameter;
import java.lang.reflect.RecordComponent;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.config.YamlPropertiesFactoryBean;
import org.springframework.boot.context.properties.bind.DataObjectPropertyName;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.core.io.FileSystemResource;

/** The components of {@link KeptlogProperties}, and the settings of Spring that operators need. */
final class SettingsPage {
    private static final String[] COLUMNS = {"setting and variable", "default", "meaning"};

    private SettingsPage() {}

    static Page write() {
        Page page = new Page("Settings").paragraph("""
                Keptlog runs without any setting. Give one on the command line (`--keptlog.flush-age=500ms`), in the environment
                (`KEPTLOG_FLUSH_AGE=500ms`), or in `application.yaml` or `application.properties`; the first of these that has it wins. If a
                `keptlog.` or `KEPTLOG_` setting does not exist or has an invalid value, the server says why in one line and does not start. An
                empty number, time or size means the default, and the start warns of it. An empty `data-dir` stops the start, unless the default
                directory has data.

                Times and sizes take the [units of options](options.md#units), except that `4M` and `4MB` mean 4 MiB. Every time
                but 0 needs its unit. No setting overrides the durability of a topic.
                """);
        section(page, "The server", "keptlog.", KeptlogProperties.class);
        springs(page);
        return page;
    }

    private static void section(Page page, String title, String prefix, Class<?> type) {
        page.heading(2, title).table(COLUMNS);
        Iterator<Parameter> parameters = List.of(
                        BeanUtils.getResolvableConstructor(type).getParameters())
                .iterator();
        for (RecordComponent setting : type.getRecordComponents()) {
            DefaultValue given = parameters.next().getAnnotation(DefaultValue.class);
            if (!setting.getType().isRecord() && setting.getType() != Map.class) {
                String[] text = Javadoc.of(setting).split(" Default: ", 2);
                String fallback = text.length > 1 ? text[1].replaceFirst("\\.$", "") : "none";
                page.row(
                        names(prefix + DataObjectPropertyName.toDashedForm(setting.getName())),
                        given == null || String.join("", given.value()).isEmpty()
                                ? fallback
                                : code(String.join(",", given.value())),
                        text[0]);
            }
        }
        for (RecordComponent group : type.getRecordComponents()) {
            if (group.getType().isRecord()) {
                String below = prefix + DataObjectPropertyName.toDashedForm(group.getName()) + ".";
                section(page, Javadoc.of(group), below, group.getType());
            } else if (group.getType() == Map.class) {
                section(
                        page,
                        Javadoc.of(group),
                        prefix + group.getName() + ".NAME.",
                        KeptlogProperties.TrustedIssuer.class);
            }
        }
    }

    private static void springs(Page page) {
        var yaml = new YamlPropertiesFactoryBean();
        yaml.setResources(new FileSystemResource("src/main/resources/application.yaml"));
        Properties defaults = yaml.getObject();
        page.heading(2, "The address and connections")
                .paragraph("These are settings of Spring Boot.")
                .table(COLUMNS);
        page.row(
                names("server.address"),
                code(defaults.getProperty("server.address")) + ", but `0.0.0.0` in the container image",
                "The address that the server listens on. Without TLS, use loopback or a trusted network.");
        page.row(
                names("server.port"),
                code(defaults.getProperty("server.port")),
                "The port of the API and the console.");
        page.row(
                names("server.ssl.bundle"),
                "none",
                "Turns on TLS with this bundle: `spring.ssl.bundle.pem.NAME.keystore.certificate` and `….keystore.private-key`.");
        page.row(
                names("server.servlet.context-path"),
                "none",
                "The prefix of all paths, for a proxy that passes its own prefix on.");
        page.row(
                names("server.tomcat.connection-timeout"),
                code(defaults.getProperty("server.tomcat.connection-timeout")),
                "A connection is closed if a request head or a TLS handshake takes longer in total, or if a body stops arriving for this long.");
        page.row(
                names("server.tomcat.max-connections"),
                "8192, or as many as fit into their share of the heap and into the open files",
                "The connections in total.");
    }

    private static String names(String property) {
        return code(property) + "<br>" + code(property.replaceAll("[.-]", "_").toUpperCase(Locale.ROOT));
    }
}
