// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.status;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals;
import io.keptlog.domain.ClusterView.DecommissionReport;
import io.keptlog.domain.ClusterView.DecommissionReport.LastCopies;
import io.keptlog.domain.ClusterView.DecommissionReport.StrandedStream;
import io.keptlog.domain.ClusterView.Removal;
import io.keptlog.http.WireValues;
import io.keptlog.http.edge.CatalogUse;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.status.ClusterService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.responses.ApiResponse;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.validation.Valid;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** The bookies of a cluster. */
@Tag(name = "Cluster")
@RestController
@RequestMapping("/bookies")
class BookieController {
    private final ClusterService cluster;
    private final AccessControl access;

    BookieController(ClusterService cluster, AccessControl access) {
        this.cluster = cluster;
        this.access = access;
    }

    @Operation(
            summary = "List the bookies",
            description =
                    "Needs read_servers. The metrics are a few seconds old. Without ZooKeeper, the broker answers with the list that it knew last, and with the warning bookies_outdated.")
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @GetMapping
    List<BookieReply> listBookies(HttpServletResponse response) {
        access.readServers();
        var known = cluster.knownBookies();
        Duration age = known.age();
        if (age != null) {
            Warning.BOOKIES_OUTDATED.add(
                    response,
                    "This broker cannot reach ZooKeeper, so it shows the bookies as it knew them " + age.toSeconds()
                            + " s ago.");
        }
        return known.bookies().stream().map(BookieReply::of).toList();
    }

    @Operation(
            summary = "Set a bookie's rack",
            description = "Needs manage_servers. New ledgers are spread over racks according to"
                    + " keptlog.cluster.min-racks-per-write-quorum. The rack is stored where Pulsar stores it"
                    + " (/bookies).")
    @PutMapping("/{bookie_id}/rack")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void setBookieRack(@PathVariable("bookie_id") String bookie, @Valid @RequestBody RackRequest request) {
        access.manageServers();
        cluster.setRack(bookie, request.rack());
    }

    @Operation(
            summary = "Check whether a bookie can be removed",
            description =
                    "Needs read_servers. Based on the metadata of all ledgers and the bookies that are alive now.")
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @GetMapping("/{bookie_id}/decommission-check")
    DecommissionReply checkDecommission(@PathVariable("bookie_id") String bookie) {
        access.readServers();
        return DecommissionReply.of(cluster.decommission(bookie));
    }

    @Operation(
            summary = "Remove a bookie, or a node that does not run ZooKeeper",
            description = "Needs manage_servers. Moves its copies to other bookies for some seconds, and keeps new"
                    + " ledgers away from it for five minutes. Repeat the request while the answer is 202, and stop the"
                    + " bookie when the state is empty. Answers 412 if the removal is not safe. A node can also be"
                    + " given by its name.")
    @ApiResponse(responseCode = "200", description = "The bookie is removed.")
    @ApiResponse(responseCode = "202", description = "The removal needs another request.")
    @DeleteMapping("/{bookie_id}")
    ResponseEntity<RemovalReply> removeBookie(@PathVariable("bookie_id") String bookie) {
        access.manageServers();
        Removal removal = cluster.remove(bookie);
        return ResponseEntity.status(removal.state() == Removal.State.REMOVED ? HttpStatus.OK : HttpStatus.ACCEPTED)
                .body(new RemovalReply(removal.bookie(), WireValues.word(removal.state()), removal.ledgers()));
    }

    public record RemovalReply(
            @Schema(example = "10.0.0.1:3181") String id,

            @Schema(
                    description = "moving: ledgers may still need it; empty: none does, so stop it; removed.",
                    example = "moving")
            String state,

            @Schema(description = "Ledgers that still have entries on it.")
            long ledgers) {}

    @Schema(
            description = "A bookie that is registered, or that ledgers refer to. Metrics that it does not report are"
                    + " absent.")
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record BookieReply(
            @Schema(example = "10.0.0.1:3181") String id,

            @Schema(
                    description = "up, read_only or down: reported by its metrics; no_answer: registered, but"
                            + " its metrics cannot be read; unknown: not asked yet, or not reported; away:"
                            + " not registered.",
                    example = "up")
            String status,

            @Schema(description = "Whether it accepts new ledgers.")
            boolean writable,

            @Schema(
                    description = "Whether the bookie syncs its journal before it acknowledges a write:"
                            + " synced, not_synced, or unverified when its configuration cannot be read."
                            + " Only synced bookies store messages of persisted topics.",
                    example = "synced")
            String journalSync,

            @Schema(description = "Journal fsync latency, p50.", example = "0.4") @Nullable
            Double journalSyncP50Millis,

            @Schema(description = "Journal fsync latency, p99.", example = "6.5") @Nullable
            Double journalSyncP99Millis,

            @Schema(description = "Write groups that wait for an fsync of the journal.") @Nullable
            Long forceWriteQueue,

            @Schema(description = "Entries being written.") @Nullable
            Long addsInProgress,

            @Schema(description = "Mean time of this broker's latest writes, if any.", example = "1.2") @Nullable
            Double addMillis,

            @Schema(
                    description = "Ids of this broker's streams whose acknowledgements usually wait for this"
                            + " bookie, because it is the Qa-th to answer.",
                    example = "[1]")
            List<Integer> decidesFor,

            @Schema(description = "Ledgers that BookKeeper marked because copies on this bookie are missing.")
            long underReplicatedLedgers,

            @Schema(description = "Under-replicated ledgers on all bookies; only if BookKeeper's auditor runs here.")
            @Nullable
            Long auditorUnderReplicatedLedgers,

            @Schema(description = "How full its fullest disk for ledgers is, from 0 to 1.", example = "0.42") @Nullable
            Double diskUsedRatio,

            @Schema(description = "Free space on all its disks for ledgers.", example = "412316860416") @Nullable
            Long diskFreeBytes,

            @Schema(description = "Absent when no rack is configured.", example = "/rack-a") @Nullable
            String rack) {
        static BookieReply of(BookieView view) {
            BookieSignals signals = view.signals();
            return new BookieReply(
                    view.id(),
                    WireValues.word(signals.status()),
                    view.writable(),
                    WireValues.word(view.journalSync()),
                    signals.journalSyncMillis().get("0.5"),
                    signals.journalSyncMillis().get("0.99"),
                    signals.forceWriteQueue(),
                    signals.addsInProgress(),
                    view.addMillis(),
                    view.decidesFor(),
                    view.underReplicatedLedgers(),
                    signals.underReplicated(),
                    signals.diskUsed(),
                    signals.diskFreeBytes(),
                    view.rack());
        }
    }

    @Schema(description = "The rack of a bookie, with its region in the name; null or absent to remove it.")
    public record RackRequest(
            @Schema(description = "1 to 64 letters, digits, dots, hyphens and underscores.", example = "rack-a")
            @Nullable
            String rack) {}

    @Schema(
            description = "What the loss of a bookie would mean, based on the metadata of all ledgers (messages,"
                    + " consumer offsets, producers) and the bookies that are alive now. To learn how many copies"
                    + " really exist, ask for the depth of a partition.")
    public record DecommissionReply(
            @Schema(example = "10.0.0.1:3181") String id,
            boolean alive,

            @Schema(description = "Whether streams and last_copies are empty.")
            boolean safe,

            @Schema(description = "Other bookies that accept new ledgers.")
            int writableOthers,

            @Schema(
                    description = "Streams that could no longer create ledgers, because too few bookies, or"
                            + " too few racks where racks are enforced, would be left.")
            List<StrandedStream> streams,

            @Schema(description = "Ledgers with entries on this bookie.")
            long ledgers,

            @Schema(
                    description = "Ledgers with entries that no other live bookie should have, and the labels"
                            + " that say what they belong to; at most 1000.")
            List<LastCopies> lastCopies,

            @Schema(description = "Ledgers that would have fewer than Qw copies until they are replicated again.")
            long underReplicated) {
        static DecommissionReply of(DecommissionReport report) {
            return new DecommissionReply(
                    report.bookie(),
                    report.alive(),
                    report.safe(),
                    report.writableOthers(),
                    report.streams(),
                    report.ledgers(),
                    report.lastCopies(),
                    report.underReplicated());
        }
    }
}
