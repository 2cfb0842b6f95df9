// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.catalog;

import io.keptlog.access.AccessControl;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.service.catalog.CatalogService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import java.util.List;
import java.util.stream.IntStream;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Lets a client with several URLs find the owner of each partition. */
@Tag(name = "Partitions")
@RestController
class OwnedPartitionsController {
    private final CatalogService catalog;
    private final ResourceAccess resources;

    OwnedPartitionsController(CatalogService catalog, ResourceAccess resources) {
        this.catalog = catalog;
        this.resources = resources;
    }

    @Operation(
            summary = "List the partitions that this server owns",
            description =
                    "Needs send_messages or poll_messages. A broker forwards requests for the other partitions, so"
                            + " a client saves time by going to the owner. A single node owns all partitions.")
    @GetMapping(ApiPaths.TOPIC + "/owned-partitions")
    OwnedPartitions listOwnedPartitions(HttpServletRequest http) {
        Topic at = resources.topic(http, AccessControl::sendOrPoll);
        List<Boolean> owned = catalog.ownedHere(at.stream(), at.topic());
        return new OwnedPartitions(
                owned.size(),
                IntStream.range(0, owned.size()).filter(owned::get).boxed().toList());
    }

    record OwnedPartitions(
            @Schema(description = "Of the whole topic.") int partitionsCount, List<Integer> owned) {}
}
