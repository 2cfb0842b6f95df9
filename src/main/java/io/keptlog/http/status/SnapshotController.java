// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.status;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.edge.CatalogUse;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.service.status.SnapshotService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Content;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.responses.ApiResponse;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.validation.Valid;
import java.io.IOException;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

/** A zip file with everything that helps with troubleshooting. */
@Tag(name = "System")
@RestController
class SnapshotController {
    private static final String ZIP = "application/zip";
    private static final int RETRY_SECONDS = 5;
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

    private final SnapshotService snapshots;
    private final InstantSource clock;
    private final AccessControl access;
    private final AtomicBoolean inWork = new AtomicBoolean();

    SnapshotController(SnapshotService snapshots, InstantSource clock, AccessControl access) {
        this.snapshots = snapshots;
        this.clock = clock;
        this.access = access;
    }

    @Operation(
            summary = "Take a snapshot for troubleshooting",
            description = "Needs read_servers. A zip file with the settings (without secrets), the latest log lines,"
                    + " recovery reports, threads, and the names and sizes of files. It contains no messages.",
            responses =
                    @ApiResponse(
                            responseCode = "200",
                            description = "The snapshot.",
                            content = @Content(mediaType = ZIP, schema = @Schema(type = "string", format = "binary"))))
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @PostMapping("/snapshot")
    void takeSnapshot(@Valid @RequestBody SnapshotRequest request, HttpServletResponse response) throws IOException {
        access.readServers();

        if (request.contents().isEmpty()) {
            throw new KeptlogException(
                    ErrorCode.INVALID_COMMAND, "'snapshot_types' must not be empty.", "snapshot_types");
        }
        if (!inWork.compareAndSet(false, true)) {
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY,
                    "Another snapshot is being taken; the server takes one at a time. Retry in 5 s.",
                    RETRY_SECONDS);
        }
        try {
            response.setContentType(ZIP);
            ReplyHeader.CONTENT_DISPOSITION.set(
                    response, "attachment; filename=\"keptlog_snapshot_" + TIME.format(clock.instant()) + ".zip\"");
            snapshots.write(request.contents(), request.deflated(), response.getOutputStream());
        } finally {
            inWork.set(false);
        }
    }

    public record SnapshotRequest(
            @Schema(
                    description = "Stored does not compress the files. All other values mean Deflated, which"
                            + " every program can read. Default Deflated.",
                    example = "Deflated")
            @Nullable
            Method compression,

            @Schema(description = "Default All.", example = "[\"All\"]") @Nullable
            List<Type> snapshotTypes) {
        /** The compression methods that Iggy's clients can ask for. */
        public enum Method {
            @JsonProperty("Stored")
            STORED,
            @JsonProperty("Deflated")
            DEFLATED,
            @JsonProperty("Bzip2")
            BZIP2,
            @JsonProperty("Zstd")
            ZSTD,
            @JsonProperty("Lzma")
            LZMA,
            @JsonProperty("Xz")
            XZ
        }

        /** The snapshot types that Iggy's clients can ask for. */
        public enum Type {
            @JsonProperty("FilesystemOverview")
            FILESYSTEM_OVERVIEW,
            @JsonProperty("ProcessList")
            PROCESS_LIST,
            @JsonProperty("ResourceUsage")
            RESOURCE_USAGE,
            @JsonProperty("Test")
            TEST,
            @JsonProperty("ServerLogs")
            SERVER_LOGS,
            @JsonProperty("ServerConfig")
            SERVER_CONFIG,
            @JsonProperty("All")
            ALL
        }

        public SnapshotRequest {
            snapshotTypes = snapshotTypes == null ? null : List.copyOf(snapshotTypes);
        }

        public boolean deflated() {
            return compression != Method.STORED;
        }

        public Set<SnapshotService.Content> contents() {
            var contents = EnumSet.noneOf(SnapshotService.Content.class);
            if (snapshotTypes == null || snapshotTypes.contains(Type.ALL)) {
                return EnumSet.allOf(SnapshotService.Content.class);
            }
            snapshotTypes.forEach(type -> contents.add(SnapshotService.Content.valueOf(type.name())));
            return contents;
        }
    }
}
