// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.StrictBody;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.sqs.MoveTask;
import io.keptlog.service.sqs.SendBackService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Content;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.parameters.RequestBody;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpStatus;
import org.springframework.http.MediaType;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Sends the letters of a dead letter queue back, for callers without an SQS client. */
@Tag(name = "Queues")
@RestController
@RequestMapping("/streams/{stream_id}/queues/{name}/move-tasks")
class MoveTaskController {
    private static final String STREAM = "stream_id";
    private static final String NAME = "name";
    private static final String RATE = "messages_per_second";
    private static final Extras.Known NO_PARAMETERS = new Extras.Known(Set.of(), List.of());

    private final SendBackService tasks;
    private final NamedQueues queues;
    private final AccessControl access;
    private final JsonMapper mapper;

    MoveTaskController(SendBackService tasks, NamedQueues queues, AccessControl access, JsonMapper mapper) {
        this.tasks = tasks;
        this.queues = queues;
        this.access = access;
        this.mapper = mapper;
    }

    @Operation(
            summary = "Send a dead letter queue's messages back",
            description = "Needs manage_jobs, and send_messages on the sources. Starts a move task, which returns each"
                    + " message that the queue has now to its source. A queue runs one task at a time."
                    + " In the example, replace the name by that of a dead letter queue.",
            requestBody =
                    @RequestBody(
                            content =
                                    @Content(
                                            mediaType = MediaType.APPLICATION_JSON_VALUE,
                                            schema = @Schema(implementation = StartMoveTask.class))))
    @PostMapping
    @ChecksExtras
    MoveTaskReply startMoveTask(
            @PathVariable(STREAM) String stream,
            @Parameter(example = "mails") @PathVariable(NAME) String name,
            HttpServletRequest http)
            throws IOException {
        Queue queue = queues.queue(stream, name, AccessControl::manageJobs);
        JsonNode body = StrictBody.object(http, mapper, List.of(RATE), List::of);
        Extras.refuseAll(http, NO_PARAMETERS);
        return MoveTaskReply.of(
                tasks.start(queue, rate(body.path(RATE)), access.caller().userId()));
    }

    private static @Nullable Integer rate(JsonNode sent) {
        if (sent.isMissingNode() || sent.isNull()) {
            return null;
        }
        if (!sent.canConvertToInt() || sent.intValue() < 1 || sent.intValue() > MoveTask.RATE_MAX) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT,
                    "'" + RATE + "' must be a whole number from 1 to " + MoveTask.RATE_MAX
                            + ". Leave it out for no limit.",
                    RATE);
        }
        return sent.intValue();
    }

    @Operation(
            summary = "List a queue's move tasks",
            description =
                    "Needs read_topic or manage_jobs. Lists the last ten, including those of SQS clients, with the newest first.")
    @GetMapping
    MoveTaskList listMoveTasks(
            @PathVariable(STREAM) String stream, @Parameter(example = "mails") @PathVariable(NAME) String name) {
        return new MoveTaskList(tasks.list(queues.queue(stream, name, AccessControl::readGroups)).stream()
                .map(MoveTaskReply::of)
                .toList());
    }

    @Operation(
            summary = "Cancel a move task",
            description = "Needs manage_jobs. The task ends after the batch that is under way. What it has not moved"
                    + " stays in the queue. In the example, replace the id by that of a running task.")
    @PostMapping("/{task_id}/cancel")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void cancelMoveTask(
            @PathVariable(STREAM) String stream,
            @Parameter(example = "mails") @PathVariable(NAME) String name,
            @Parameter(example = "0b0f6c1e-7c55-4d0b-9d52-3a1f0c9e8d47") @PathVariable("task_id") String id) {
        tasks.cancel(
                queues.queue(stream, name, AccessControl::manageJobs),
                id,
                access.caller().userId());
    }

    /** Only describes the body. */
    record StartMoveTask(
            @Nullable
            @Schema(
                    description = "Default: no limit.",
                    minimum = "1",
                    maximum = "" + MoveTask.RATE_MAX,
                    example = "100")
            Integer messagesPerSecond) {}

    record MoveTaskList(List<MoveTaskReply> tasks) {}

    record MoveTaskReply(
            String id,

            @Schema(allowableValues = {"running", "cancelling", "cancelled", "completed", "failed"})
            String status,

            @Schema(format = "date-time") String started,

            @Schema(description = "The messages that it has moved. After a crash, this is an estimate.")
            long moved,

            @Schema(description = "The messages that the queue had at the start.")
            long toMove,

            @Nullable
            @Schema(
                    description = "The queue that an SQS client has chosen, or null for each message's source.",
                    types = {"string", "null"})
            String destination,

            @Nullable
            @Schema(
                    description = "Why it has failed, or null.",
                    types = {"string", "null"})
            String failure) {
        static MoveTaskReply of(MoveTask task) {
            MoveTask.State state = task.state();
            return new MoveTaskReply(
                    task.id(),
                    state.status().name().toLowerCase(Locale.ROOT),
                    Instant.ofEpochMilli(task.startedMillis()).toString(),
                    state.moved(),
                    task.toMove(),
                    task.destination(),
                    state.failure());
        }
    }
}
