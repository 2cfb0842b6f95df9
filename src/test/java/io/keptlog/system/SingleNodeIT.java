// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** One node pays nothing for what a cluster needs: without keptlog.cluster.metadata-uri none of its classes is loaded. */
@Tag("long")
class SingleNodeIT {
    private static final Pattern LOADED = Pattern.compile("(?m)\\[class,load\\] (\\S+) ");
    private static final String OF_A_CLUSTER =
            "(io\\.keptlog\\.cluster|org\\.apache\\.(bookkeeper|pulsar|zookeeper)|io\\.netty|"
                    + "com\\.google\\.protobuf|io\\.opentelemetry)\\..*";

    @TempDir
    Path directory;

    @Test
    void aServerWithoutAClusterLoadsNoneOfItsClasses() throws Exception {
        Path classes = directory.resolve("classes");
        try (ServerProcess server = ServerProcess.startForMeasuring(
                directory.resolve("data"), "-XX:TieredStopAtLevel=1", "-Xlog:class+load:file=" + classes)) {
            Client client = server.client();
            client.createStream("stream");
            assertThat(server.log()).contains("Starting AOT-processed");

            client.get("/cluster/metadata").expect(200);
            client.get("/bookies").expect(412);
            client.get("/admin/v2/namespaces/public/stream/persistence").expect(412);
            server.terminate(Duration.ofSeconds(60));
        }
        List<String> loaded = LOADED.matcher(Files.readString(classes))
                .results()
                .map(found -> found.group(1))
                .toList();
        assertThat(loaded)
                .contains("io.keptlog.Keptlog", "io.keptlog.storage.log.LogManager")
                .noneMatch(name -> name.matches(OF_A_CLUSTER));
    }

    @Test
    void aSettingThatChangesBeansTakesEffectAlthoughTheBuildHasGeneratedThem() {
        try (ServerProcess server = ServerProcess.start(directory, "--springdoc.api-docs.enabled=false")) {
            server.client().get("/v3/api-docs").expect(404);
        }
    }

    @Test
    void theApiDocumentIsCompleteWithGeneratedBeans() {
        try (ServerProcess server = ServerProcess.start(directory)) {
            assertThat(server.log()).contains("Starting AOT-processed");
            assertThat(server.client().get("/v3/api-docs").expect(200).text())
                    .contains("sendMessages", "partitions_count");
        }
    }
}
