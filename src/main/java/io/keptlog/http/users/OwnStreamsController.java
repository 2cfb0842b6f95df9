// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.users;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.service.catalog.CatalogService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import java.util.List;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Tells users the names behind the ids in their permissions, also if they may not read those streams and topics. */
@Tag(name = "Users")
@RestController
class OwnStreamsController {
    private final CatalogService catalog;
    private final AccessControl access;

    OwnStreamsController(CatalogService catalog, AccessControl access) {
        this.catalog = catalog;
        this.access = access;
    }

    @Operation(
            summary = "List the names of your streams and topics",
            description = "Needs no permission. Lists the streams and topics that your permissions name, and the"
                    + " streams in which you may see a group. They are sorted by id.")
    @GetMapping("/users/me/streams")
    List<OwnStream> listOwnStreams() {
        Permissions held = access.permissions();
        return catalog.state().streams().values().stream()
                .filter(held::revealsNameOf)
                .map(stream -> OwnStream.of(stream, held))
                .toList();
    }

    record OwnStream(
            int id,
            @Schema(example = "orders") String name,

            @Schema(description = "Only the topics that your permissions name.")
            List<OwnTopic> topics) {
        static OwnStream of(StreamEntry stream, Permissions held) {
            return new OwnStream(
                    stream.id(),
                    stream.name(),
                    stream.topics().values().stream()
                            .filter(topic -> held.namesTopic(stream.id(), topic.id()))
                            .map(topic -> new OwnTopic(topic.id(), topic.name()))
                            .toList());
        }
    }

    record OwnTopic(int id, @Schema(example = "events") String name) {}
}
