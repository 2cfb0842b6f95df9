// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.inboxes;

import io.keptlog.access.AccessControl;
import io.keptlog.access.ReadLinks;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.ServerUrl;
import io.keptlog.http.WireValues.OptionText;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.edge.CatalogUse;
import io.keptlog.http.edge.SecretRoute;
import io.keptlog.service.catalog.CatalogService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

@Tag(name = "Inboxes and read links")
@RestController
public class ReadLinkController {
    private static final String DEFAULT_EXPIRY = "1h";

    private final ReadLinks links;
    private final CatalogService catalog;
    private final ResourceAccess resources;
    private final AccessControl access;

    ReadLinkController(ReadLinks links, CatalogService catalog, ResourceAccess resources, AccessControl access) {
        this.links = links;
        this.catalog = catalog;
        this.resources = resources;
        this.access = access;
    }

    @Operation(
            summary = "Make a read link",
            description =
                    "Needs read_topic or poll_messages. A GET of the link reads this topic's events, with the same parameters and"
                            + " formats, without credentials and from any origin. Nothing is stored. The link ends when it"
                            + " expires, when you lose the permission, or with the token or password that made it.")
    @CatalogUse.Declared(CatalogUse.READ)
    @PostMapping(ApiPaths.TOPIC + "/read-links")
    ReadLink createReadLink(HttpServletRequest http, @RequestBody(required = false) @Nullable CreateReadLink request) {
        Topic at = resources.unambiguousTopic(http, AccessControl::readMessages);
        OptionText expiry = request == null ? null : request.expiry();
        long expiryMicros = Quantities.duration(expiry == null ? DEFAULT_EXPIRY : expiry.text())
                .map(TimeUnit.MICROSECONDS::convert)
                .orElseThrow(ReadLinks::invalidExpiry);
        TopicEntry topic = catalog.topic(at.stream(), at.topic()).entry();
        ReadLinks.Issued link = links.issue(access.caller(), topic.streamId(), topic.id(), expiryMicros);
        String path = SecretRoute.READ_LINKS + link.secret();
        return new ReadLink(ServerUrl.of(http) + path, path, link.expiryAtMicros());
    }

    @Schema(
            description = "expiry is the link's lifetime: a duration with its unit, from 1s to 1d. Default 1h.",
            example = "{\"expiry\": \"15m\"}")
    public record CreateReadLink(@Nullable OptionText expiry) {}

    public record ReadLink(
            @Schema(description = "With the address by which this request has reached the server.")
            String url,

            @Schema(description = "The end of the URL, for pages that reach the server by another address.")
            String path,

            @Schema(description = "Microseconds since the epoch.")
            long expiryAt) {
        @Override
        public String toString() {
            return "ReadLink[]";
        }
    }
}
