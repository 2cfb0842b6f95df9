// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.edge.MessageRequests;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.service.ProduceService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.springframework.web.HttpMediaTypeNotAcceptableException;
import org.springframework.web.HttpMediaTypeNotSupportedException;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RestController;

/** Produce and poll. Their handlers read requests and write replies by hand, so {@code openapi-base.yaml} describes them. */
@Tag(name = "Messages")
@RestController
@RequestMapping(MessageRequests.PATH)
class MessageController implements MessageRequests {
    private final ProduceHandler produce;
    private final PollHandler poll;
    private final EventController events;
    private final ClaimController claims;
    private final ProduceService messages;
    private final Confirmations confirmations;
    private final ResourceAccess resources;
    private final RequestInterceptor interceptor;

    MessageController(
            ProduceHandler produce,
            PollHandler poll,
            EventController events,
            ClaimController claims,
            ProduceService messages,
            Confirmations confirmations,
            ResourceAccess resources,
            RequestInterceptor interceptor) {
        this.produce = produce;
        this.poll = poll;
        this.events = events;
        this.claims = claims;
        this.messages = messages;
        this.confirmations = confirmations;
        this.resources = resources;
        this.interceptor = interceptor;
    }

    @Override
    public void handle(boolean get, Route route, HttpServletRequest request, HttpServletResponse response)
            throws Exception {
        interceptor.preHandle(request, response, this);
        switch (route) {
            case MESSAGES -> {
                if (get) {
                    poll(request, response);
                } else {
                    send(request, response);
                }
            }
            case DEFERRED_POLL -> {
                if (get) {
                    pollDeferred(request, response);
                } else {
                    pollDeferredAndCommit(request, response);
                }
            }
            case EVENTS -> {
                if (get) {
                    events.read(request, response);
                } else {
                    events.send(request, response);
                }
            }
            case CLAIM -> claims.claim(request, response);
            case ACK -> claims.acknowledge(request, response);
            case EXTEND -> claims.extend(request, response);
            case RELEASE -> claims.release(request, response);
        }
    }

    @Operation(hidden = true)
    @ChecksExtras
    @PostMapping
    void send(HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotSupportedException {
        Topic at = resources.topic(request, AccessControl::sendMessages);
        Runnable check = resources.afterWaits(request, at, AccessControl::sendMessages);
        produce.serve(at, check, request, response);
    }

    @Operation(hidden = true)
    @ChecksExtras
    @GetMapping
    void poll(HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotAcceptableException {
        Topic at = resources.topic(request, AccessControl::pollMessages);
        poll.serve(at, request, response);
    }

    @Operation(hidden = true)
    @ChecksExtras
    @GetMapping(DEFERRED)
    void pollDeferred(HttpServletRequest request, HttpServletResponse response) throws IOException {
        poll.serveDeferred(resources.topic(request, AccessControl::pollMessages), false, request, response);
    }

    @Operation(hidden = true)
    @ChecksExtras
    @PostMapping(DEFERRED)
    void pollDeferredAndCommit(HttpServletRequest request, HttpServletResponse response) throws IOException {
        poll.serveDeferred(resources.topic(request, AccessControl::pollMessages), true, request, response);
    }

    @Operation(
            summary = "Flush a partition (for older clients)",
            description = "Needs send_messages. With true, waits until everything appended so far is on stable"
                    + " storage. With false, does nothing, because the operating system already has the messages."
                    + " The last path segment may also be written fsync=true.")
    @GetMapping("/flush/{partition_id}/{fsync}")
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
        Runnable check = resources.afterWaits(http, at, AccessControl::sendMessages);
        long partitionId = WireValues.u32(partition, "partition_id");
        switch (fsync) {
            case "true", "fsync=true" -> confirmations.flush(
                    level, () -> messages.flush(at.stream(), at.topic(), partitionId), check);
            case "false", "fsync=false" -> messages.requirePartition(at.stream(), at.topic(), partitionId);
            default -> throw new KeptlogException(ErrorCode.INVALID_COMMAND, "'fsync' must be true or false.", "fsync");
        }
        check.run();
    }
}
