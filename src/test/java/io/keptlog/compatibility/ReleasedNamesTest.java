// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.http.ServerTest;
import io.keptlog.service.catalog.ClusterStreamOptions;
import io.keptlog.settings.KeptlogProperties;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.context.properties.bind.DataObjectPropertyName;

/**
 * Every route, member, option, setting and metric of a release still exists. A run writes the lists of this build to target/release; a release
 * copies them into its own directory. Never change the lists of a release.
 */
@ServerTest
class ReleasedNamesTest {
    @Autowired
    Client root;

    private static void check(String list, Names present) throws IOException {
        present.write(Path.of("target/release", list));
        Path released = Path.of("src/test/resources/releases", list);
        assertThat(released).isNotEmptyFile();
        assertThat(Names.read(released).missingIn(present))
                .as("removed since the latest release")
                .isEmpty();
    }

    @Test
    void routes() throws IOException {
        check("routes.txt", Names.routes(root.get("/v3/api-docs").expect(200).json()));
    }

    @Test
    void members() throws IOException {
        check("members.txt", Names.members(root.get("/v3/api-docs").expect(200).json()));
    }

    @Test
    void options() throws IOException {
        List<String> ofTopics = root.get("/options/topic").expect(200).json().findValuesAsString("key");
        check("options.txt", new Names().add("topic", ofTopics).add("stream", ClusterStreamOptions.keys()));
    }

    @Test
    void settings() throws IOException {
        check("settings.txt", settings(new Names(), "keptlog", KeptlogProperties.class));
    }

    private static Names settings(Names names, String prefix, Class<?> type) {
        for (RecordComponent component : type.getRecordComponents()) {
            String name = DataObjectPropertyName.toDashedForm(component.getName());
            if (component.getType().isRecord()) {
                settings(names, prefix + "." + name, component.getType());
            } else if (component.getType() == Map.class) {
                settings(names, prefix + "." + name + ".NAME", KeptlogProperties.TrustedIssuer.class);
            } else {
                names.add(prefix, List.of(name));
            }
        }
        return names;
    }

    /** The page is generated from the meters. */
    @Test
    void metrics() throws IOException {
        root.get("/ping").expect(200);
        String scrape = root.get("/actuator/prometheus").expect(200).text();
        check("metrics.txt", Names.metrics(Files.readString(Path.of("docs/reference/metrics.md")), scrape));
    }
}
