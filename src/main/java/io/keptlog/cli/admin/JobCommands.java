// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.internal.JobCalls;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobState;
import java.io.IOException;
import java.math.BigInteger;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.TypeConversionException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;

/** The subcommands of {@code group} that list, retry and skip a group's jobs. */
final class JobCommands {
    /** The most jobs in a page, and in a request that names them. */
    private static final int REQUEST_JOBS_MAX = 1_000;

    private static final Duration RETRY_FOR = Duration.ofSeconds(30);

    private static final String STATE_HELP = "The jobs in this state: ${COMPLETION-CANDIDATES}.";

    private static final Pattern PLACE = Pattern.compile("[0-9]+/[0-9]+");
    private static final Pattern MESSAGE_ID = Pattern.compile("\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}");

    private JobCommands() {}

    /** The values of {@code --state}. */
    static final class States implements Iterable<String>, ITypeConverter<JobState> {
        @Override
        public Iterator<String> iterator() {
            return JobState.WIRE_NAMES.iterator();
        }

        @Override
        public JobState convert(String text) {
            return JobState.parse(text)
                    .orElseThrow(() -> new TypeConversionException("it must be " + JobState.choices() + "."));
        }
    }

    /** The values of {@code --state} for a list, which can also show finished jobs. */
    static final class ListedStates implements Iterable<String>, ITypeConverter<String> {
        @Override
        public Iterator<String> iterator() {
            return Stream.concat(JobState.WIRE_NAMES.stream(), JobEnd.WIRE_NAMES.stream())
                    .iterator();
        }

        @Override
        public String convert(String text) {
            return JobEnd.parse(text)
                    .map(JobEnd::wireName)
                    .or(() -> JobState.parse(text).map(JobState::wireName))
                    .orElseThrow(() -> new TypeConversionException("it must be " + JobState.choices()
                            + ". For finished jobs, it can be " + String.join(", ", JobEnd.WIRE_NAMES) + "."));
        }
    }

    static final class Filter {
        @Option(names = "--key", paramLabel = "KEY", description = "Only those with this key.")
        private @Nullable String key;

        @Option(names = "--reason", paramLabel = "TEXT", description = "Only those whose reason contains this text.")
        private @Nullable String reason;

        Map<String, Object> members(@Nullable String state) throws Misuse {
            Map<String, Object> members = new HashMap<>();
            put(members, "state", state);
            put(members, "key", key);
            put(members, "reason", reason);
            return members;
        }

        private static void put(Map<String, Object> members, String name, @Nullable String value) throws Misuse {
            if (value == null) {
                return;
            }
            // An unset variable of a script must not choose all jobs.
            if (value.isEmpty()) {
                throw new Misuse("--" + name.replace('_', '-') + " must not be empty.");
            }
            if (value.contains("\uFFFD")) {
                throw new Misuse("--" + name.replace('_', '-') + " is not text in this locale. Set LC_ALL=C.UTF-8.");
            }
            members.put(name, value);
        }
    }

    @Command(
            name = "jobs",
            description =
                    "Lists the jobs that run, wait or are dead letters. Ready jobs need --state ready, --id or a task. Finished jobs need their --state, such as done. With -o json, also their payloads.",
            footer = "Example: keptlog group jobs shop orders billing --state dead --reason timeout")
    static final class Jobs extends GroupCommand.Subcommand {
        @Option(
                names = "--state",
                paramLabel = "STATE",
                converter = ListedStates.class,
                completionCandidates = ListedStates.class,
                description = STATE_HELP)
        private @Nullable String state;

        @Mixin
        private final Filter filter = new Filter();

        @Option(names = "--limit", paramLabel = "N", description = "The most jobs to list. Default: 100.")
        private int limit = 100;

        @Option(
                names = "--id",
                paramLabel = "ID",
                description =
                        "Only the job with this message ID, such as the MessageId of SQS, or this task ID. Implies --detail.")
        private @Nullable String id;

        @Option(
                names = "--task",
                paramLabel = "TEXT",
                description = "Only the jobs whose task has this text in its name, or has it as its ID.")
        private @Nullable String task;

        @Option(
                names = "--exact-task",
                paramLabel = "NAME",
                description = "Only the jobs of the task with exactly this name, as retry and skip choose them.")
        private @Nullable String exactTask;

        @Option(
                names = {"--detail", "--details"},
                description =
                        "Also show a task's ID and arguments, and what workers have said about each failure, such as a stack trace.")
        private boolean detail;

        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            if (limit < 1) {
                throw new Misuse("--limit must be at least 1.");
            }
            Map<String, Object> query = filter.members(state);
            Filter.put(query, "id", id);
            Filter.put(query, "task", task);
            Filter.put(query, "exact_task", exactTask);
            ArrayNode jobs = Output.JSON.createArrayNode();
            boolean more = true;
            while (more && jobs.size() < limit) {
                query.put("limit", Math.min(REQUEST_JOBS_MAX, limit - jobs.size()));
                JsonNode page = client.get(JobCalls.page(path(), query));
                for (JsonNode job : page.path("jobs")) {
                    // A table shows no payloads, and they may be large.
                    jobs.add(output.isJson() ? job : job.asObject().without(List.of("data", "text", "base64")));
                }
                more = page.hasNonNull("cursor");
                query.put("cursor", page.path("cursor").asString(""));
            }
            boolean detailed = detail || id != null;
            if (detailed) {
                addFailures(client, jobs);
            }
            if (state != null && JobEnd.WIRE_NAMES.contains(state)) {
                output.print(jobs, JobText.FINISHED, JobText::finished);
            } else if (jobs.valueStream().anyMatch(job -> job.has("source_queue"))) {
                output.print(jobs, GroupText.LETTERS, GroupText::letter);
            } else {
                output.print(jobs, GroupText.JOBS, GroupText::job);
            }
            if (detailed && !output.isJson()) {
                for (JsonNode job : jobs) {
                    System.out.print(GroupText.task(job));
                    job.path("failures").forEach(failure -> System.out.print(GroupText.failure(job, failure)));
                }
            }
            if (!output.isJson() && jobs.valueStream().anyMatch(GroupText::hasOutlivedLease)) {
                explainLeases(client);
            }
            if (more) {
                Output.warn("there may be more jobs. Raise --limit to see them.");
            } else if (state == null
                    && filter.reason == null
                    && id == null
                    && task == null
                    && exactTask == null
                    && !output.isJson()) {
                mentionReadyJobs(client);
            }
        }

        private void addFailures(ServerClient client, ArrayNode jobs) throws IOException, InterruptedException {
            List<JsonNode> answers = JobCalls.lookUp(
                    jobs.valueStream()
                            .map(job -> Decision.place(GroupText.message(job)))
                            .toList(),
                    Map.of("payload", "none"),
                    body -> {
                        JsonNode reply = client.json("POST", path() + "/jobs/lookup", body);
                        if (reply.path("failures_incomplete").asBoolean(false)) {
                            Output.warn("a broker did not answer, so details of failures may be missing.");
                        }
                        return reply;
                    });
            for (int i = 0; i < answers.size(); i++) {
                JsonNode answer = answers.get(i);
                if (answer.has("error")) {
                    Output.warn("the details of " + GroupText.message(jobs.get(i)) + " are missing. "
                            + GroupText.safe(answer.at("/error/reason")));
                }
                jobs.get(i).asObject().set("failures", answer.asObject().withArrayProperty("failures"));
            }
        }

        /** The SQS protocol has no way to say why a job has failed. */
        private void explainLeases(ServerClient client) throws IOException {
            String advice = "\"the lease ran out\" means that the worker did not delete the message. Usually the task"
                    + " raised an error or is unknown to the worker; or it was slower than the lease, or the worker"
                    + " died. Look for the task's ID, which --detail shows, or the message's ID in the worker's log.";
            try {
                if (!client.get(path()).at("/options/queue/value").asString("").isEmpty()) {
                    System.err.println("In an SQS queue, " + advice);
                }
            } catch (ServerRefused e) {
                // Listing jobs needs fewer permissions than reading the group's options.
                System.err.println("If this group is an SQS queue, " + advice);
            }
        }

        /** They stay out of the plain list, because scripts pass that list on to {@code skip}. */
        private void mentionReadyJobs(ServerClient client) throws IOException {
            try {
                long ready = client.get(path()).path("ready").asLong(0);
                if (ready > 0) {
                    System.err.println(
                            "The group also has " + Output.count(ready, "ready job") + ", which --state ready lists.");
                }
            } catch (ServerRefused e) {
                // Listing jobs needs fewer permissions than counting them.
                System.err.println("Ready jobs are listed only with --state ready.");
            }
        }
    }

    private abstract static class Decision extends GroupCommand.Subcommand {
        @Parameters(
                index = "3..*",
                paramLabel = "MESSAGE",
                description =
                        "A job's ID or its PARTITION/OFFSET, as 'group jobs' lists them. Prefer the ID, because a purge lets the offsets begin again.")
        List<String> messages = List.of();

        @Option(
                names = "--state",
                paramLabel = "STATE",
                converter = States.class,
                completionCandidates = States.class,
                description = STATE_HELP)
        @Nullable
        JobState state;

        @Mixin
        final Filter filter = new Filter();

        @Option(names = "--task", paramLabel = "NAME", description = "Only those of the task with exactly this name.")
        @Nullable
        String task;

        @Option(
                names = "--bound",
                paramLabel = "BOUND",
                description =
                        "Only those that a dry run with the same options has counted. With -o json, it prints this bound.")
        @Nullable
        String bound;

        @Option(names = "--dry-run", description = "Only count the jobs.")
        boolean dryRun;

        private final String verb;
        private final String done;

        Decision(String verb, String done) {
            this.verb = verb;
            this.done = done;
        }

        /** What to print after one message that was named. */
        abstract String ofOne(String message);

        /** Whether the command may change more than one blocked message. */
        boolean isConfirmed() {
            return true;
        }

        /** The members that limit the choice to a backlog. */
        Map<String, Object> backlog() throws Misuse {
            return Map.of();
        }

        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            Map<String, Object> choice = filters();
            if (messages.size() != 1 && !dryRun && !isConfirmed()) {
                throw new Misuse(
                        "Nothing was changed. Add --yes to " + verb + " these jobs, or --dry-run to count them.");
            }
            requireUnambiguous(client);
            List<Map<String, Object>> named = named(client);
            if (!named.isEmpty()) {
                choice.put("jobs", named);
            }
            JobCalls.Post post = body ->
                    Retry.run(Retry.within(RETRY_FOR), isRetry -> client.json("POST", path() + "/jobs/" + verb, body));
            if (dryRun) {
                JsonNode counted = JobCalls.dryRun(choice, post);
                long count = counted.path("count").asLong(0);
                boolean more = counted.path("more").asBoolean(false);
                var shown = Output.JSON.createObjectNode().put("count", count);
                if (more) {
                    shown.put("more", true);
                }
                if (counted.has("bound")) {
                    shown.set("bound", counted.path("bound"));
                }
                output.print(shown, "Would " + verb + (more ? " at least " : " ") + Output.count(count, "job") + ".");
            } else if (named.size() == 1) {
                decideOne(client, named.getFirst(), post);
            } else {
                decideAll(choice, post);
            }
        }

        /** Returns the members that choose the jobs. There are none if the user has named the jobs. */
        private Map<String, Object> filters() throws Misuse {
            Map<String, Object> members = filter.members(state == null ? null : state.wireName());
            Filter.put(members, "task", task);
            Filter.put(members, "bound", bound);
            Map<String, Object> backlog = backlog();
            members.putAll(backlog);
            if (messages.isEmpty() ? state == null && backlog.isEmpty() : !members.isEmpty()) {
                throw new Misuse(
                        "Either name messages by ID or as PARTITION/OFFSET, or choose jobs with --state and, if"
                                + " you like, --task, --key and --reason. A skip can also choose them with --before or --before-offset.");
            }
            if (messages.size() > REQUEST_JOBS_MAX) {
                throw new Misuse("Name at most " + REQUEST_JOBS_MAX + " messages, or choose jobs with --state.");
            }
            if (!messages.stream().allMatch(PLACE.asMatchPredicate().or(MESSAGE_ID.asMatchPredicate()))) {
                throw new Misuse("MESSAGE must be an ID that 'group jobs' lists, or PARTITION/OFFSET, such as 0/41.");
            }
            return members;
        }

        static Map<String, Object> place(String message) {
            int slash = message.indexOf('/');
            return Map.of(
                    "partition_id",
                    new BigInteger(message.substring(0, slash)),
                    "offset",
                    new BigInteger(message.substring(slash + 1)));
        }

        /** One lookup finds the messages whose ids the server has made. Any other id needs a search of its own. */
        private List<Map<String, Object>> named(ServerClient client) throws IOException, InterruptedException {
            Iterator<JsonNode> answers = JobCalls.lookUp(
                            messages.stream()
                                    .filter(MESSAGE_ID.asMatchPredicate())
                                    .map(id -> Map.of("id", id))
                                    .toList(),
                            Map.of("payload", "none", "details", false),
                            body -> client.json("POST", path() + "/jobs/lookup", body))
                    .iterator();
            List<Map<String, Object>> named = new ArrayList<>();
            for (String message : messages) {
                if (PLACE.matcher(message).matches()) {
                    named.add(place(message));
                } else {
                    JsonNode answer = answers.next();
                    boolean isUnfinished =
                            JobState.WIRE_NAMES.contains(answer.path("state").asString(""));
                    named.add(withId(isUnfinished ? answer : find(client, message), message));
                }
            }
            return named;
        }

        private static Map<String, Object> withId(JsonNode found, String id) {
            Map<String, Object> job = new HashMap<>(place(GroupText.message(found)));
            job.put("id", found.path("message_id").asString(id));
            return job;
        }

        private JsonNode find(ServerClient client, String id) throws IOException, InterruptedException {
            List<JsonNode> found =
                    JobCalls.find(path(), id, Map.of(), client::get).jobs();
            if (found.isEmpty()) {
                throw new Impossible(
                        "The " + title() + " has no unfinished job with the ID " + id + ". Nothing was changed.");
            }
            if (found.size() > 1) {
                throw new Impossible(
                        "The jobs " + found.stream().map(GroupText::message).toList() + " all have the ID " + id
                                + ". Nothing was changed. Name one as PARTITION/OFFSET.");
            }
            return found.getFirst();
        }

        /** Every server has the route for a blocked message, and it explains a message that is no job. */
        private void decideOne(ServerClient client, Map<String, Object> job, JobCalls.Post post)
                throws IOException, InterruptedException {
            String message = job.get("partition_id") + "/" + job.get("offset");
            String query = job.get("id") instanceof String id ? "?id=" + Request.encoded(id) : "";
            try {
                client.json("POST", path() + "/blocked/" + message + "/" + verb + query, Map.of());
            } catch (ServerRefused notBlocked) {
                if (notBlocked.status() >= HttpURLConnection.HTTP_INTERNAL_ERROR) {
                    throw notBlocked;
                }
                if (!isConfirmed() && !output.isJson()) {
                    System.err.println("To " + verb + " a job that is not blocked, add --yes.");
                }
                if (!isConfirmed() || !decidedAsJob(Map.of("jobs", List.of(job)), post)) {
                    throw notBlocked;
                }
            }
            output.printDone(done, message, ofOne(message));
        }

        private static boolean decidedAsJob(Map<String, Object> choice, JobCalls.Post post)
                throws IOException, InterruptedException {
            try {
                return post.send(choice).path("count").asLong(0) > 0;
            } catch (ServerRefused e) {
                if (e.isTransient()) {
                    throw e;
                }
                // The first refusal says why.
                return false;
            }
        }

        private void decideAll(Map<String, Object> choice, JobCalls.Post post)
                throws IOException, InterruptedException {
            var count = new AtomicLong();
            try {
                JobCalls.changeAll(choice, post, count::addAndGet);
            } catch (IOException e) {
                if (count.get() > 0) {
                    Output.warn("at least " + Output.count(count.get(), "job") + " were " + done
                            + " before this error. Repeat the command for the rest.");
                }
                throw e;
            }
            output.print(Map.of("count", count.get()), Output.count(count.get(), "job") + " " + done + ".");
            if (count.get() < messages.size()) {
                Output.warn("the other messages are running, finished, or not jobs that can be " + done + ".");
            }
        }
    }

    @Command(
            name = "retry",
            description = "Hands out dead letters again, or waiting jobs now. Only this group gets them."
                    + " A job that fails again meanwhile is not retried twice.",
            footer = "Example: keptlog group retry shop orders billing --state dead")
    static final class RetryJobs extends Decision {
        RetryJobs() {
            super("retry", "retried");
        }

        @Override
        String ofOne(String message) {
            return "Message " + message + " will be delivered again.";
        }
    }

    @Command(
            name = "skip",
            description =
                    "Finishes jobs without running them: gives up dead letters, cancels scheduled jobs, or ends a backlog."
                            + " In a dead letter queue, this also ends the dead jobs of its sources.",
            footer = "Example: keptlog group skip shop reminders mail --state scheduled --key order-7 --yes")
    static final class SkipJobs extends Decision {
        @Option(
                names = "--yes",
                description = "Confirm that the jobs are never run. One blocked message needs no confirmation.")
        private boolean sure;

        @Option(
                names = "--before",
                paramLabel = "WHEN",
                description =
                        "The jobs that were sent before now, a time such as 2026-11-30T16:00:00Z, or an age such as 15m."
                                + " Jobs for later stay, unless --state chooses them.")
        private @Nullable String before;

        @Option(
                names = "--before-offset",
                paramLabel = "PARTITION/OFFSET",
                description = "Like --before, but the jobs of one partition before this offset.")
        private @Nullable String beforeOffset;

        SkipJobs() {
            super("skip", "skipped");
        }

        @Override
        Map<String, Object> backlog() throws Misuse {
            if (beforeOffset == null) {
                return before == null ? Map.of() : Map.of("before", before.replaceFirst(" ago$", ""));
            }
            if (before != null) {
                throw new Misuse("--before cannot be combined with --before-offset.");
            }
            if (!PLACE.matcher(beforeOffset).matches()) {
                throw new Misuse("--before-offset must be PARTITION/OFFSET, such as 0/41.");
            }
            Map<String, Object> end = new HashMap<>(place(beforeOffset));
            end.put("before_offset", end.remove("offset"));
            return end;
        }

        @Override
        boolean isConfirmed() {
            return sure;
        }

        @Override
        String ofOne(String message) {
            return "Skipped message " + message + ".";
        }
    }
}
