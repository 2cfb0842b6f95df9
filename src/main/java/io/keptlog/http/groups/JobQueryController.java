// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.JobChoice;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.PastedId;
import io.keptlog.domain.message.TaskName;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.codec.MessageIds;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.edge.FastRoute;
import io.keptlog.http.edge.RequestBudget;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.read.ReadEventsHandler;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.EndedJobs;
import io.keptlog.service.groups.FoundJob;
import io.keptlog.service.groups.JobAddress;
import io.keptlog.service.groups.JobIdSearch;
import io.keptlog.service.groups.JobLookup;
import io.keptlog.service.groups.JobService;
import io.keptlog.service.groups.JobService.Listing;
import io.keptlog.service.groups.JobService.Position;
import io.keptlog.service.groups.MessageSearch;
import io.keptlog.service.groups.NamedJobs;
import io.keptlog.service.groups.SearchCursor;
import io.swagger.v3.oas.annotations.Operation;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;

/** Lists and finds jobs, whether they are finished or not. {@code openapi-base.yaml} describes the routes. */
@RestController
@ChecksExtras
class JobQueryController {
    private static final String STATE = "state";
    private static final String KEY = "key";
    private static final String REASON = "reason";
    private static final String ID = "id";
    private static final String TASK = "task";
    private static final String EXACT_TASK = "exact_task";
    private static final String SCAN = "scan";
    private static final String CURSOR = "cursor";
    private static final String PAYLOAD = "payload";
    private static final String WAIT = "wait";
    private static final String NAME = "name";
    static final String FOLLOW = "follow";
    private static final Extras.Known OF_A_LIST =
            new Extras.Known(Set.of(STATE, KEY, REASON, ID, TASK, EXACT_TASK, "limit", CURSOR, PAYLOAD), List.of());
    private static final Extras.Known OF_ONE_JOB = new Extras.Known(Set.of(WAIT, FOLLOW, PAYLOAD, ID), List.of());
    private static final Extras.Known OF_A_NAME = new Extras.Known(Set.of(TASK, NAME, KEY, PAYLOAD), List.of());
    private static final Extras.Known OF_A_SEARCH = new Extras.Known(Set.of(ID, KEY, SCAN, CURSOR, PAYLOAD), List.of());
    private static final Pattern UNFINISHED_CURSOR = Pattern.compile("j(\\d{1,9})-(\\d{1,18})");
    private static final Pattern FINISHED_CURSOR = Pattern.compile("e([0-7]?\\p{XDigit}{1,15})-(\\d{1,9})-(\\d{1,18})");
    private static final int DEFAULT_LIMIT = 100;
    private static final int ID_MAX_CHARS = 255;

    private final JobService unfinished;
    private final EndedJobs finished;
    private final JobLookup lookup;
    private final NamedJobs names;
    private final JobIdSearch search;
    private final JobReplies replies;
    private final AccessControl access;
    private final ResourceAccess resources;
    private final RequestBudget budget;

    JobQueryController(
            JobService unfinished,
            EndedJobs finished,
            JobLookup lookup,
            NamedJobs names,
            JobIdSearch search,
            JobReplies replies,
            AccessControl access,
            ResourceAccess resources,
            RequestBudget budget) {
        this.unfinished = unfinished;
        this.finished = finished;
        this.lookup = lookup;
        this.names = names;
        this.search = search;
        this.replies = replies;
        this.access = access;
        this.resources = resources;
        this.budget = budget;
    }

    @Operation(hidden = true)
    @GetMapping(ApiPaths.GROUP + "/jobs")
    void listJobs(HttpServletRequest request, HttpServletResponse response, @PathVariable("group_id") String group)
            throws IOException {
        GroupName name = name(request, group);
        Extras.refuseAll(request, OF_A_LIST);
        String state = parameter(request, STATE);
        String keyText = parameter(request, KEY);
        byte[] key = keyText == null ? null : keyText.getBytes(UTF_8);
        String reason = parameter(request, REASON);
        JobEnd end = state == null ? null : JobEnd.parse(state).orElse(null);
        var choice = new JobChoice(null, state == null || end != null ? null : unfinishedState(state), key, reason);
        int limit = limit(request);
        boolean exactBytes = exactBytes(request);
        String cursor = parameter(request, CURSOR);
        MessageSearch inMessages = messageSearch(request);
        if (end == null) {
            Position from = position(cursor);
            Listing listing = inMessages.equals(MessageSearch.ANY)
                    ? unfinished.list(name, choice, from, limit)
                    : unfinished.find(name, choice, inMessages, from, limit);
            Position next = listing.next();
            replies.unfinished(
                    listing,
                    next == null ? null : "j" + next.partitionId() + "-" + next.offset(),
                    exactBytes,
                    response);
        } else if (reason != null) {
            throw invalid(
                    REASON, "'reason' finds only unfinished jobs, because a finished job does not keep its reason.");
        } else {
            EndedJobs.Page page =
                    finished.list(name, new EndedJobs.Filter(end, key, inMessages), sortKey(cursor), limit);
            EndedJobs.SortKey next = page.next();
            replies.finished(
                    page.jobs(),
                    next == null
                            ? null
                            : "e" + Long.toHexString(next.appendMicros()) + "-" + next.partitionId() + "-"
                                    + next.offset(),
                    exactBytes,
                    response);
        }
    }

    @Operation(hidden = true)
    @FastRoute
    @GetMapping(ApiPaths.GROUP + "/jobs/{partition_id}/{offset}")
    void getJob(HttpServletRequest request, HttpServletResponse response) throws IOException {
        GroupName name = name(request, ClaimController.variable(request, "group_id"));
        String partitionId = ClaimController.variable(request, "partition_id");
        String offset = ClaimController.variable(request, "offset");
        Extras.refuseAll(request, OF_ONE_JOB);
        boolean exactBytes = exactBytes(request);
        int userId = access.caller().userId();
        JobAddress address = JobAddresses.of(request, name, partitionId, offset);
        var wait = new JobLookup.Wait(
                ClaimHandler.waitFor(parameter(request, WAIT)),
                true,
                userId,
                step -> budget.whileWaiting(userId, step));
        FoundJob job = WireValues.flag(parameter(request, FOLLOW), FOLLOW)
                ? lookup.follow(address, wait)
                : lookup.await(address, wait);
        // The lookup may have waited for the owner of the partition.
        CallerCheck.current().ifOld();
        replies.one(job, exactBytes, response);
    }

    @Operation(hidden = true)
    @GetMapping(ApiPaths.GROUP + "/jobs/named")
    void getNamedJob(HttpServletRequest request, HttpServletResponse response, @PathVariable("group_id") String group)
            throws IOException {
        GroupName name = name(request, group);
        Extras.refuseAll(request, OF_A_NAME);
        boolean exactBytes = exactBytes(request);
        String task = parameter(request, TASK);
        FoundJob job = names.find(
                name,
                new NamedJobs.Name(
                        task == null ? null : TaskName.checked(task, TASK),
                        JobOptions.Name.checked(Objects.requireNonNullElse(parameter(request, NAME), ""), NAME),
                        parameter(request, KEY)));
        // The lookup may have waited for the owner of a partition.
        CallerCheck.current().ifOld();
        replies.one(job, exactBytes, response);
    }

    @Operation(hidden = true)
    @GetMapping("/streams/{stream_id}/jobs")
    void findJobs(HttpServletRequest request, HttpServletResponse response, @PathVariable("stream_id") String streamId)
            throws IOException {
        Identifier stream = resources.stream(streamId, AccessControl::useStream);
        Extras.refuseAll(request, OF_A_SEARCH);
        boolean exactBytes = exactBytes(request);
        String key = parameter(request, KEY);
        if (key != null && parameter(request, ID) != null) {
            throw invalid(KEY, "'key' cannot be combined with 'id'. Search for one of them.");
        }
        MessageSearch wanted = key == null ? idSearch(request) : MessageSearch.forKey(key);
        String cursor = parameter(request, CURSOR);
        String scanText = parameter(request, SCAN);
        boolean scan = scanText == null || WireValues.flag(scanText, SCAN);
        if (!scan && cursor != null) {
            throw invalid(CURSOR, "'cursor' cannot be combined with scan=false, whose reply has only one page.");
        }
        if (!scan && key != null) {
            throw invalid(SCAN, "scan=false cannot be combined with 'key', because only a scan finds a key.");
        }
        Predicate<TopicEntry> mayRead = topic -> access.mayReadJobs(topic.streamId(), topic.id());
        JobIdSearch.Page page = scan
                ? search.find(stream, wanted, mayRead, cursor == null ? null : SearchCursor.parse(cursor))
                : search.findWithoutScan(stream, wanted, mayRead);
        // A short search gets no check from its computation, but may have waited for the owner of a partition.
        CallerCheck.current().ifOld();
        replies.found(page, exactBytes, response);
    }

    private static MessageSearch idSearch(HttpServletRequest request) {
        var id = PastedId.of(Objects.requireNonNullElse(parameter(request, ID), ""));
        if (id.asWritten().isEmpty() || (id.bare().length() > ID_MAX_CHARS && id.uuid() == null)) {
            throw invalid(
                    ID,
                    "'id' must be the id of a message, of a task or of a Publish, and can have at most " + ID_MAX_CHARS
                            + " characters. To find the jobs of a key, use 'key'.");
        }
        return new MessageSearch(messageIdIn(id), id, null);
    }

    private GroupName name(HttpServletRequest request, String group) {
        Topic at = resources.topic(request, AccessControl::readJobs);
        return new GroupName(at.stream(), at.topic(), Identifier.parse(group, "group_id"));
    }

    private static JobState unfinishedState(String text) {
        return JobState.parse(text)
                .orElseThrow(() -> invalid(
                        STATE,
                        "'state' must be " + JobState.choices() + ". For finished jobs, it can be "
                                + String.join(", ", JobEnd.WIRE_NAMES) + "."));
    }

    private static int limit(HttpServletRequest request) {
        long limit = WireValues.u32(parameter(request, "limit"), "limit", DEFAULT_LIMIT);
        if (limit == 0) {
            throw invalid("limit", "'limit' must be at least 1.");
        }
        return (int) Math.min(limit, JobService.JOBS_MAX);
    }

    private static boolean exactBytes(HttpServletRequest request) {
        return ReadEventsHandler.exactBytes(request.getParameter(PAYLOAD));
    }

    private static MessageSearch messageSearch(HttpServletRequest request) {
        String idText = parameter(request, ID);
        PastedId id = idText == null ? null : PastedId.of(idText);
        String task = parameter(request, TASK);
        return new MessageSearch(
                id == null ? null : messageId(id),
                id,
                task == null ? null : task.strip(),
                parameter(request, EXACT_TASK),
                null);
    }

    private static Position position(@Nullable String cursor) {
        if (cursor == null) {
            return Position.START;
        }
        Matcher parts = parts(UNFINISHED_CURSOR, cursor);
        return new Position(Long.parseLong(parts.group(1)), Long.parseLong(parts.group(2)));
    }

    private static EndedJobs.SortKey sortKey(@Nullable String cursor) {
        if (cursor == null) {
            return EndedJobs.SortKey.START;
        }
        Matcher parts = parts(FINISHED_CURSOR, cursor);
        return new EndedJobs.SortKey(
                Long.parseLong(parts.group(1), 16), Integer.parseInt(parts.group(2)), Long.parseLong(parts.group(3)));
    }

    private static Matcher parts(Pattern form, String cursor) {
        Matcher parts = form.matcher(cursor);
        if (!parts.matches()) {
            throw invalid(CURSOR, "'cursor' must be that of the previous page of jobs, as it is.");
        }
        return parts;
    }

    private static KeptlogException invalid(String field, String reason) {
        return new KeptlogException(ErrorCode.INVALID_FORMAT, reason, field);
    }

    /** An empty one, as a form sends it, is absent. */
    static @Nullable String parameter(HttpServletRequest request, String name) {
        String[] values = request.getParameterValues(name);
        if (values != null && values.length > 1) {
            throw invalid(name, "'" + name + "' appears more than once.");
        }
        return values == null || values[0].isEmpty() ? null : values[0];
    }

    static @Nullable UUID messageIdIn(PastedId text) {
        return text.uuid() != null ? text.uuid() : MessageIds.parse(text.bare());
    }

    private static UUID messageId(PastedId text) {
        UUID id = messageIdIn(text);
        if (id == null) {
            throw invalid(
                    ID,
                    "'id' must be a whole message id: a UUID such as the MessageId of SQS, 32 hex digits or a decimal number. For a task's name, or a task id of another form, use 'task'.");
        }
        return id;
    }
}
