// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.access.AccessControl;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.edge.MessageRequests;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.service.EventSendService;
import io.swagger.v3.oas.annotations.Operation;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import org.springframework.web.HttpMediaTypeNotAcceptableException;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RestController;

/** Sending and reading events. Their handlers read requests and write replies by hand, so {@code openapi-base.yaml} describes them. */
@RestController
@ChecksExtras
@RequestMapping(MessageRequests.TOPIC + "/events")
class EventController {
    private static final String PARTITIONS_COUNT = "Keptlog-Partitions-Count";

    private final EventSendService events;
    private final SendEventsHandler sender;
    private final ReadEventsHandler reader;
    private final ResourceAccess resources;

    EventController(
            EventSendService events, SendEventsHandler sender, ReadEventsHandler reader, ResourceAccess resources) {
        this.events = events;
        this.sender = sender;
        this.reader = reader;
        this.resources = resources;
    }

    @Operation(hidden = true)
    @PostMapping
    void send(HttpServletRequest request, HttpServletResponse response) throws IOException {
        Topic at = resources.topic(request, AccessControl::sendMessages);
        // A client that computes partitions needs their number, also if it may not read the topic.
        response.setIntHeader(PARTITIONS_COUNT, events.partitionsCount(at.stream(), at.topic()));
        sender.serve(at, resources.afterWaits(request, at, AccessControl::sendMessages), request, response);
    }

    @Operation(hidden = true)
    @GetMapping
    void read(HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotAcceptableException {
        reader.serve(resources.topic(request, AccessControl::pollMessages), request, response);
    }

    @Operation(hidden = true)
    @GetMapping("/{partition_id}/{offset}")
    void readPayload(
            @PathVariable("partition_id") String partition,
            @PathVariable("offset") String offset,
            HttpServletRequest request,
            HttpServletResponse response)
            throws IOException {
        Topic at = resources.topic(request, AccessControl::pollMessages);
        reader.servePayload(
                at, WireValues.u32(partition, "partition_id"), WireValues.u64(offset, "offset"), request, response);
    }
}
