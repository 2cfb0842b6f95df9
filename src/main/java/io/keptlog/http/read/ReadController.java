// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.read;

import io.keptlog.access.AccessControl;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.edge.FastRoute;
import io.keptlog.http.extras.ChecksExtras;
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

/** Reading messages and events. Their handlers read requests and write replies by hand, so {@code openapi-base.yaml} describes them. */
@RestController
@ChecksExtras
@RequestMapping(ApiPaths.TOPIC)
class ReadController {
    private final PollHandler poll;
    private final ReadEventsHandler reader;
    private final ResourceAccess resources;

    ReadController(PollHandler poll, ReadEventsHandler reader, ResourceAccess resources) {
        this.poll = poll;
        this.reader = reader;
        this.resources = resources;
    }

    @Operation(hidden = true)
    @FastRoute
    @GetMapping("/messages")
    void poll(HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotAcceptableException {
        Topic at = resources.topic(request, AccessControl::readMessages);
        poll.serve(at, request, response);
    }

    @Operation(hidden = true)
    @FastRoute
    @GetMapping(ApiPaths.DEFERRED_POLL)
    void pollDeferred(HttpServletRequest request, HttpServletResponse response) throws IOException {
        poll.serveDeferred(resources.topic(request, AccessControl::readMessages), false, request, response);
    }

    @Operation(hidden = true)
    @FastRoute
    @PostMapping(ApiPaths.DEFERRED_POLL)
    void pollDeferredAndCommit(HttpServletRequest request, HttpServletResponse response) throws IOException {
        poll.serveDeferred(resources.topic(request, AccessControl::readMessages), true, request, response);
    }

    @Operation(hidden = true)
    @FastRoute
    @GetMapping("/events")
    void read(HttpServletRequest request, HttpServletResponse response)
            throws IOException, HttpMediaTypeNotAcceptableException {
        reader.serve(resources.unambiguousTopic(request, AccessControl::readMessages), request, response);
    }

    @Operation(hidden = true)
    @GetMapping("/events/{partition_id}/{offset}")
    void readPayload(
            @PathVariable("partition_id") String partition,
            @PathVariable("offset") String offset,
            HttpServletRequest request,
            HttpServletResponse response)
            throws IOException {
        Topic at = resources.topic(request, AccessControl::readMessages);
        reader.servePayload(
                at, WireValues.u32(partition, "partition_id"), WireValues.u64(offset, "offset"), request, response);
    }
}
