// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.catalog;

import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.WireValues;
import io.keptlog.http.WireValues.OptionText;
import io.keptlog.http.WireValues.U64;
import io.keptlog.http.catalog.TopicController.OptionReply;
import io.keptlog.http.catalog.TopicController.TopicReply;
import io.keptlog.http.edge.LazyList;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.FlatUpdate;
import io.keptlog.http.extras.RouteExtras;
import io.keptlog.http.extras.SentByIggy;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.ChangeWarnings;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.CatalogService.StreamView;
import io.keptlog.service.status.ClusterService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.validation.Valid;
import jakarta.validation.constraints.NotNull;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

@Tag(name = "Streams")
@RestController
@RequestMapping("/streams")
public class StreamController {
    private final CatalogService catalog;
    private final ClusterService cluster;
    private final AccessControl access;
    private final ResourceAccess resources;

    StreamController(CatalogService catalog, ClusterService cluster, AccessControl access, ResourceAccess resources) {
        this.catalog = catalog;
        this.cluster = cluster;
        this.access = access;
        this.resources = resources;
    }

    @Operation(summary = "List all streams", description = "Needs read_streams.")
    @GetMapping
    List<StreamReply> listStreams() {
        access.readStreams();
        return LazyList.of(catalog.streams(), StreamReply::of);
    }

    @Operation(
            summary = "Create a stream",
            description = "Needs manage_streams. The stream is on stable storage when the reply arrives. Its id is"
                    + " never reused.")
    @PostMapping
    @ChecksExtras
    StreamDetailsReply createStream(
            @Valid @RequestBody StreamRequest request, HttpServletRequest http, HttpServletResponse response) {
        access.createStream();
        RouteExtras.check(http, response, () -> CatalogExtras.ofStream(catalog, OptionText.texts(request.options())));
        StreamView created = catalog.createStream(request.name(), OptionText.texts(request.options()));
        warn(new Identifier.Numeric(created.entry().id()), response);
        Warning.addEach(response, ChangeWarnings.ofName(request.name()));
        return details(created);
    }

    @Operation(summary = "Get a stream by id or name", description = "Needs read_stream.")
    @GetMapping("/{stream_id}")
    StreamDetailsReply getStream(@PathVariable("stream_id") String stream, HttpServletResponse response) {
        Identifier id = resources.stream(stream, AccessControl::readStream);
        StreamView view = catalog.stream(id);
        ReplyHeader.PURGE_TAG.set(
                response, PurgeCondition.tag(view.entry().topics().values()));
        return details(view);
    }

    @Operation(
            summary = "Change a stream's name or options",
            description = "Needs manage_stream. Absent members stay unchanged; reset returns options to the server's"
                    + " default.")
    @PutMapping("/{stream_id}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void updateStream(
            @PathVariable("stream_id") String stream,
            @Valid @RequestBody UpdateStream request,
            HttpServletResponse response) {
        Identifier id = resources.stream(stream, AccessControl::manageStream);
        Map<String, String> options = request.allOptions();
        Set<String> reset = request.reset() == null ? Set.of() : request.reset();
        if (request.name() == null && options.isEmpty() && reset.isEmpty()) {
            throw new KeptlogException(ErrorCode.INVALID_COMMAND, "The body names nothing to change.");
        }
        catalog.updateStream(id, request.name(), options, reset);
        Warning.addEach(response, ChangeWarnings.ofName(request.name()));
        if (!options.isEmpty() || !reset.isEmpty()) {
            warn(id, response);
        }
    }

    @Operation(
            summary = "Delete a stream with all its topics",
            description = "Needs manage_stream. The deletion is on stable storage when the reply arrives; disk space"
                    + " is freed in the background.")
    @DeleteMapping("/{stream_id}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    @ChecksExtras
    void deleteStream(@PathVariable("stream_id") String stream, HttpServletRequest http, HttpServletResponse response) {
        Identifier id = resources.stream(stream, AccessControl::manageStream);
        RouteExtras.check(http, response, () -> DeletionExtras.ofStream(catalog.stream(id)));
        catalog.deleteStream(id);
    }

    @Operation(
            summary = "Delete all messages of a stream",
            description = "Needs manage_stream. Deletes all messages and stored offsets; offsets start at 0 again.")
    @DeleteMapping("/{stream_id}/purge")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    @ChecksExtras
    void purgeStream(
            @PathVariable("stream_id") String stream,
            @Parameter(description = PurgeCondition.IF_MATCH)
                    @RequestHeader(name = HttpHeaders.IF_MATCH, required = false)
                    @Nullable
                    String ifMatch,
            HttpServletRequest http,
            HttpServletResponse response) {
        Identifier id = resources.stream(stream, AccessControl::manageStream);
        RouteExtras.check(http, response, () -> DeletionExtras.ofStream(catalog.stream(id)));
        catalog.purgeStream(id, PurgeCondition.of("stream", ifMatch));
    }

    private StreamDetailsReply details(StreamView view) {
        return StreamDetailsReply.of(
                view,
                cluster.warnings(view.entry().options()).stream()
                        .map(QuorumPolicy.Warning::text)
                        .toList());
    }

    private void warn(Identifier stream, HttpServletResponse response) {
        Warning.addAll(response, cluster.warnings(stream));
    }

    public record StreamReply(
            int id,

            @Schema(description = "Microseconds since the epoch.")
            U64 createdAt,

            @Schema(example = "orders") String name,
            @Schema(example = "1.2 MB") String size,
            U64 messagesCount,
            int topicsCount,

            @Schema(description = "Options that were set, by key.")
            Map<String, OptionReply> options) {
        public static StreamReply of(StreamView view) {
            return new StreamReply(
                    view.entry().id(),
                    new U64(view.entry().createdAtMicros()),
                    view.entry().name(),
                    WireValues.size(view.sizeBytes()),
                    new U64(view.messages()),
                    view.topics().size(),
                    OptionReply.of(view.options()));
        }
    }

    public record StreamDetailsReply(
            @JsonUnwrapped StreamReply stream,
            List<TopicReply> topics,

            @JsonInclude(JsonInclude.Include.NON_EMPTY)
            @Schema(description = "Only in a cluster: the drawbacks of the quorum policy.")
            List<String> warnings) {
        public static StreamDetailsReply of(StreamView view, List<String> warnings) {
            return new StreamDetailsReply(StreamReply.of(view), LazyList.of(view.topics(), TopicReply::of), warnings);
        }
    }

    @Schema(description = "A stream's name and options. On a single node, streams have no options.")
    public record StreamRequest(
            @NotNull @Schema(description = "1 to 255 bytes of UTF-8, without control characters.", example = "orders")
            String name,

            @Schema(example = "{}") @Nullable Map<String, @NotNull OptionText> options) {}

    @Schema(
            description = "Changes, each a member of its own: the name, and in a cluster the options of GET"
                    + " /options/stream. Null or absent members stay unchanged.")
    @FlatUpdate
    @SentByIggy("stream_id")
    public record UpdateStream(
            @Schema(example = "orders") @Nullable String name,

            @Schema(description = "The same options once more, for older clients.", example = "{}") @Nullable
            Map<String, @NotNull OptionText> options,

            @Schema(description = "Keys of options that return to the server's default.", example = "[]") @Nullable
            Set<@NotNull String> reset,

            @Schema(hidden = true) @JsonAnySetter @Nullable Map<String, @Nullable OptionText> others) {
        Map<String, String> allOptions() {
            Map<String, String> all = OptionText.texts(others);
            // Some clients repeat the id of the path.
            all.remove("stream_id");
            all.putAll(OptionText.texts(options));
            return all;
        }
    }
}
