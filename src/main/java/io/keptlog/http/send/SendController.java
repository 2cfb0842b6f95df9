// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.send;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.edge.FastRoute;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.service.send.EventSendService;
import io.keptlog.service.send.ProduceService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.springframework.web.HttpMediaTypeNotSupportedException;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RestController;

/** Sending messages and events. Their handlers read requests and write replies by hand, so {@code openapi-base.yaml} describes them. */
@Tag(name = "Messages")
@RestController
@RequestMapping(ApiPaths.TOPIC)
class SendController {
    private final ProduceHandler produce;
    private final SendEventsHandler sender;
    private final SendBatchesHandler batches;
    private final ProduceService messages;
    private final EventSendService events;
    private final Confirmations confirmations;
    private final ResourceAccess resources;

    SendController(
            ProduceHandler produce,
            SendEventsHandler sender,
            SendBatchesHandler batches,
            ProduceService messages,
            EventSendService events,
            Confirmations confirmations,
            ResourceAccess resources) {
        this.produce = produce;
        this.sender = sender;
        this.batches = batches;
        this.messages = messages;
        this.events = events;
        this.confirmations = confirmations;
        this.resources = resources;
    }

    @Operation(hidden = true)
    @ChecksExtras
    @FastRoute(body = FastRoute.Body.MESSAGES)
    @PostMapping("/messages")
    void send(HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotSupportedException {
        produce.serve(resources.topicToSendTo(request), request, response);
    }

    @Operation(hidden = true)
    @ChecksExtras
    @FastRoute(body = FastRoute.Body.EVENTS, shareable = true)
    @PostMapping("/events")
    void sendEvents(HttpServletRequest request, HttpServletResponse response) throws IOException {
        Topic at = resources.topicToSendEventsTo(request);
        // A client that computes partitions needs their number, also if it may not read the topic.
        ReplyHeader.PARTITIONS_COUNT.set(response, Integer.toString(events.partitionsCount(at.stream(), at.topic())));
        if (events.checksPartitions()) {
            ReplyHeader.CHECKS_PARTITIONS.set(response, "true");
        }
        if (SendBatchesHandler.handles(request)) {
            batches.serve(at, request, response);
        } else {
            sender.serve(at, request, response);
        }
    }

    @Operation(
            summary = "Flush a partition (for older clients)",
            description = "Needs send_messages. With true, waits until everything appended so far is on stable"
                    + " storage. With false, does nothing, because the operating system already has the messages."
                    + " The last path segment may also be written fsync=true.")
    @GetMapping("/messages/flush/{partition_id}/{fsync}")
    void flushMessages(
            HttpServletRequest http,
            @PathVariable("partition_id") String partition,
            @Parameter(example = "true") @PathVariable("fsync") String fsync,
            @Parameter(
                            description = "archived also waits until the messages are in the archive.",
                            schema =
                                    @Schema(
                                            type = "string",
                                            allowableValues = {"persisted", "archived"}))
                    @RequestHeader(name = WriteHeaders.DURABILITY_WANTED, required = false)
                    @Nullable
                    String level) {
        Topic at = resources.topic(http, AccessControl::sendMessages);
        long partitionId = WireValues.u32(partition, "partition_id");
        switch (fsync) {
            case "true", "fsync=true" ->
                confirmations.flush(level, () -> messages.flush(at.stream(), at.topic(), partitionId));
            case "false", "fsync=false" -> messages.requirePartition(at.stream(), at.topic(), partitionId);
            default -> throw new KeptlogException(ErrorCode.INVALID_COMMAND, "'fsync' must be true or false.", "fsync");
        }
        CallerCheck.current().ifOld();
    }
}
