// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.util.concurrent.Striped;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DevelopmentMode;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.ReplyMemory;
import io.keptlog.domain.catalog.AppliedDefinitions;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.ChangeWarnings.Notice;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.Resize;
import io.keptlog.service.ResizeGate;
import io.keptlog.service.catalog.Incarnations;
import io.keptlog.service.catalog.PartitionCreator;
import io.keptlog.service.definitions.Outcome.Resource;
import io.keptlog.service.groups.GroupStarts;
import io.keptlog.service.groups.UnfinishedJobs;
import io.keptlog.service.retention.UnprotectedConsumers;
import io.keptlog.service.users.UserService.PasswordHashing;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.ObjIntConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.json.JsonMapper;

/**
 * Applies and exports definitions. A file is drafted in memory, with the rules of the other services, and recorded as one change of the catalog. So an error
 * or a crash leaves all of it or nothing, and brokers that apply files at once cannot mix them. Thread-safe.
 */
public final class DefinitionsService {
    private static final Logger LOG = LoggerFactory.getLogger(DefinitionsService.class);
    private static final Duration LOCK_WAIT_MAX = Duration.ofSeconds(30);

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final PartitionCreator creator;
    private final PasswordHashing hashing;
    private final TopicPlanner topics;
    private final GroupPlanner groups;
    private final InboxPlanner inboxes;
    private final SchedulePlanner schedules;
    private final SnsPlanner snsTopics;
    private final UserPlanner users;
    private final UnfinishedJobs jobs;
    private final ResizeGate resizes;
    private final UnprotectedConsumers consumers;
    private final boolean isForDevelopment;

    /** A parsed file takes a hundred times its length in memory, so there is one at a time. */
    private final ReentrantLock lock = new ReentrantLock(true);

    /** Each user has one place in the line for that lock. */
    private final Striped<Lock> places = Striped.lazyWeakLock(1 << 16);

    public DefinitionsService(
            Catalog catalog,
            OpenLogs openLogs,
            PartitionCreator creator,
            PasswordHashing hashing,
            TopicPlanner topics,
            GroupPlanner groups,
            InboxPlanner inboxes,
            SchedulePlanner schedules,
            SnsPlanner snsTopics,
            UserPlanner users,
            UnfinishedJobs jobs,
            ResizeGate resizes,
            UnprotectedConsumers consumers,
            Optional<DevelopmentMode> development) {
        this.isForDevelopment = development.isPresent();
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.creator = creator;
        this.hashing = hashing;
        this.topics = topics;
        this.groups = groups;
        this.inboxes = inboxes;
        this.schedules = schedules;
        this.snsTopics = snsTopics;
        this.users = users;
        this.jobs = jobs;
        this.resizes = resizes;
        this.consumers = consumers;
    }

    /** @throws KeptlogException BAD_REQUEST or UNAUTHORIZED, with the line; UNFINISHED_JOBS. Nothing was changed, unless the code is SYNC_FAILED */
    public Outcome apply(DefinitionsFile source, Applicant applicant, boolean dryRun) {
        return underLock(applicant.actor().userId(), () -> {
            // The outcome can be long, and cannot be refused afterwards. So refuse a user who has no room left now.
            ReplyMemory.current().hold(2L * ReplyMemory.FREE_BYTES);
            Leniency leniency = Leniency.of(isForDevelopment);
            Entry file = source.parse(leniency);
            var passwords = new Passwords(hashing);
            GroupStarts.Lookup starts = groups.lookUpStarts();
            FileIdentity identity = identify(file, source, false);
            return run(
                    (state, incarnations) -> plan(
                            file, new Draft(state, applicant, leniency, identity), passwords, starts, incarnations),
                    CatalogState::definitions,
                    dryRun);
        });
    }

    /** Makes no change unless the file {@link AppliedDefinitions#isDue is due} for this node, but always has its lasting warnings. */
    Outcome applyAtStart(DefinitionsFile source, String node) {
        Leniency leniency = Leniency.of(isForDevelopment);
        Entry file = source.parse(leniency);
        var passwords = new Passwords(hashing);
        GroupStarts.Lookup starts = groups.lookUpStarts();
        FileIdentity identity = identify(file, source, true);
        Function<CatalogState, Draft> begin = state -> new Draft(state, Applicant.SERVER, leniency, identity);
        var fingerprint = new Fingerprint(file);
        Function<CatalogState, AppliedDefinitions.NodeFile> start =
                state -> new AppliedDefinitions.NodeFile(node, fingerprint.in(state.definitions(), passwords));
        return run(
                (state, incarnations) -> state.definitions().isDue(start.apply(state))
                        ? plan(file, begin.apply(state), passwords, starts, incarnations)
                        : review(file, begin.apply(state), passwords, starts),
                state -> state.definitions().after(start.apply(state)),
                false);
    }

    private @Nullable FileIdentity identify(Entry file, DefinitionsFile source, boolean ofServer) {
        return canRemember() ? new FileIdentity(file, source.location(), ofServer) : null;
    }

    /** Whether all brokers can read what a file has declared. */
    boolean canRemember() {
        return catalog.uses(Format.BEGUN_JOBS);
    }

    boolean isForDevelopment() {
        return isForDevelopment;
    }

    private Draft review(Entry file, Draft empty, Passwords passwords, GroupStarts.Lookup starts) {
        try {
            Draft reviewed = plan(file, empty, passwords.forReview(), starts, Incarnations.forDryRun());
            Draft kept = reviewed.withoutChanges();
            GroupPlanner.keepProtection(reviewed, kept);
            GroupSetters.keep(reviewed, kept);
            SchedulePlanner.keepDeclarers(reviewed, kept);
            return kept;
        } catch (KeptlogException e) {
            // A newer file may have added partitions, for example. That is no problem, because this one is not applied.
            LOG.debug("The definitions file no longer fits the catalog: {}", e.reason());
            return new Draft(empty.before, Applicant.SERVER);
        }
    }

    private Outcome run(
            BiFunction<CatalogState, Incarnations, Draft> drafts,
            Function<CatalogState, AppliedDefinitions> memory,
            boolean dryRun) {
        CatalogState latest = catalog.latest();
        Draft first = drafts.apply(latest, Incarnations.forDryRun());
        ObjIntConsumer<TopicEntry> check = jobs.newCheck();
        var notices = new LinkedHashMap<Resource, List<Notice>>();
        for (Resized one : Resized.by(first)) {
            check.accept(one.old, one.newCount());
            String stream = Objects.requireNonNull(latest.streams().get(one.old.streamId()))
                    .name();
            notices.put(
                    Resource.stream(stream).topic(one.old.name()),
                    consumers.ofAddedPartitions(one.old, one.drafted.options()));
        }
        if (dryRun || (first.isEmpty() && memory.apply(latest).equals(latest.definitions()))) {
            notices.forEach(first::warnOfChange);
            return first.outcome();
        }
        // The decision may be repeated on a later state; the last one counts.
        var recorded = new AtomicReference<Draft>();
        int partitions =
                first.change(latest.definitions()).newPartitions(latest).size();
        try (Resize resize = resizes.newResize()) {
            creator.apply(
                    partitions,
                    (state, incarnations) -> {
                        Draft draft = drafts.apply(state, incarnations);
                        recorded.set(draft);
                        Resized.by(draft).forEach(one -> resize.requireAsCounted(one.old));
                        return draft.change(memory.apply(state));
                    },
                    () -> closeAndCount(Resized.by(Objects.requireNonNull(recorded.get())), resize, check));
        }
        CatalogState now = catalog.state();
        latest.streams()
                .values()
                .forEach(stream -> stream.topics().values().forEach(topic -> openLogs.topicChanged(topic, now)));
        Draft applied = Objects.requireNonNull(recorded.get());
        notices.forEach(applied::warnOfChange);
        return applied.outcome();
    }

    /** A topic to which a draft adds partitions. */
    private record Resized(TopicEntry old, TopicEntry drafted) {
        static List<Resized> by(Draft draft) {
            var all = new ArrayList<Resized>();
            for (TopicEntry drafted : draft.change(draft.before.definitions()).topics()) {
                TopicEntry old = draft.before.findTopic(drafted.streamId(), drafted.id());
                if (old != null
                        && old.partitions().size() != drafted.partitions().size()) {
                    all.add(new Resized(old, drafted));
                }
            }
            return all;
        }

        int newCount() {
            return drafted.partitions().size();
        }
    }

    private static void closeAndCount(List<Resized> topics, Resize resize, ObjIntConsumer<TopicEntry> check) {
        List<TopicEntry> closed =
                resize.holdSends(topics.stream().map(Resized::old).toList());
        for (int i = 0; i < closed.size(); i++) {
            check.accept(closed.get(i), topics.get(i).newCount());
        }
    }

    private Draft plan(
            Entry file, Draft draft, Passwords passwords, GroupStarts.Lookup starts, Incarnations incarnations) {
        warnOfPlaceholders(file, draft);
        topics.plan(file, draft, incarnations);
        groups.plan(file, draft, starts);
        inboxes.plan(file, draft);
        schedules.plan(file, draft);
        snsTopics.plan(file, draft);
        users.plan(file, draft, passwords);
        draft.notes.settleDoubts(file, draft::warn);
        draft.takeover.plan(draft);
        draft.leniency.warnings().forEach(draft::warn);
        return draft;
    }

    private static void warnOfPlaceholders(Entry entry, Draft draft) {
        if (entry.hasPlaceholderInName()) {
            draft.warn(entry.place() + ": This name is taken literally, because variables work only in values.");
        }
        entry.members().values().forEach(member -> warnOfPlaceholders(member, draft));
    }

    /** @param warnings say what the text lacks, and why another server would refuse it */
    public record Export(String text, List<String> warnings) {}

    /** A file with all that the user may read, in JSON or else in YAML. */
    public Export export(int userId, boolean json) {
        return underLock(userId, () -> {
            CatalogState state = catalog.latest();
            var exporter = new Exporter(state, userId);
            Tree file = exporter.file();
            String text = json
                    ? JsonMapper.shared().writerWithDefaultPrettyPrinter().writeValueAsString(file.members()) + "\n"
                    : file.yaml();
            var warnings = new ArrayList<>(exporter.warnings());
            try {
                rehearse(text, state);
            } catch (KeptlogException e) {
                warnings.add("A new server would refuse this export, so edit or split it. " + e.reason());
            }
            return new Export(text, List.copyOf(warnings));
        });
    }

    /** Drafts an export for a catalog that has only root. Users and inboxes are left out, because they need secrets. */
    private void rehearse(String text, CatalogState state) {
        DefinitionsFile.requireSmall(text.getBytes(StandardCharsets.UTF_8).length, "A definitions file");
        var root = new TreeMap<>(state.users().headMap(UserEntry.ROOT_ID + 1));
        var draft = new Draft(new CatalogState(0, new TreeMap<>(), 1, root, Set.of(), Map.of()), Applicant.SERVER);
        Entry file = new DefinitionsFile(text, Map.of()).parse();
        topics.plan(file, draft, Incarnations.forDryRun());
        groups.plan(file, draft, groups.lookUpStarts());
        schedules.plan(file, draft);
        snsTopics.plan(file, draft);
    }

    private <T> T underLock(int userId, Supplier<T> work) {
        Deadline deadline = Deadline.in(LOCK_WAIT_MAX);
        return holding(places.get(userId), deadline, () -> holding(lock, deadline, work));
    }

    private static <T> T holding(Lock lock, Deadline deadline, Supplier<T> work) {
        if (!deadline.tryLock(lock)) {
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY, "The server is still applying other definitions; nothing was changed.", 1);
        }
        try {
            return work.get();
        } finally {
            lock.unlock();
        }
    }
}
