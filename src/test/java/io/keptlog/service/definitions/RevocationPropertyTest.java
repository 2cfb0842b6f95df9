// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.Seeds;
import io.keptlog.domain.Identifier.Name;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.InboxEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.identity.IdentityService;
import io.keptlog.service.inboxes.InboxService;
import io.keptlog.service.users.AccessKeyService;
import io.keptlog.service.users.Actor;
import io.keptlog.service.users.TokenService;
import io.keptlog.service.users.UserService;
import io.keptlog.storage.CatalogJson;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.journal.FileCatalog;
import io.keptlog.storage.journal.JournalChanges;
import io.keptlog.storage.journal.JournalImages;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.apache.commons.codec.digest.DigestUtils;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Compares random histories with a model of the rule: deleting a key, token, inbox or user revokes every secret that a
 * file has declared for it or under its name. A file must install every other secret.
 * Its list of keys or tokens drops the others that a file has declared, and revokes none of them.
 */
@Tag("long")
class RevocationPropertyTest {
    private static final List<String> USERS = List.of("ann", "bob");
    private static final List<String> STREAMS = List.of("shop", "store");
    private static final List<String> TOPICS = List.of("orders", "mails");
    private static final List<String> NAMES = List.of("main", "main", "spare");
    private static final String PASSWORD = "password";
    private static final String KEY = "access_keys";
    private static final String TOKEN = "personal_access_tokens";
    private static final String INBOX = "inboxes";
    private static final List<String> KINDS = List.of(PASSWORD, KEY, TOKEN, INBOX, INBOX);

    /** @param path user, kind and name; or stream, topic and name. A password has no name */
    private record Credential(String kind, List<String> path, String secret, String id, String stream) {
        Credential at(List<String> newPath) {
            return new Credential(kind, newPath, secret, id, stream);
        }

        Credential with(String newSecret) {
            return new Credential(kind, path, newSecret, id, stream);
        }

        Credential on(String newId, String newStream) {
            return new Credential(kind, path, secret, newId, newStream);
        }

        boolean isUnder(List<String> prefix) {
            return startsWith(path, prefix);
        }
    }

    /** A secret that a file has declared under one path, for an entry that may have another one now. */
    private static final class Declaration {
        final Credential declared;
        List<String> path;
        boolean revoked;

        Declaration(Credential declared, boolean revoked) {
            this.declared = declared;
            this.path = declared.path;
            this.revoked = revoked;
        }

        boolean isUnder(List<String> prefix) {
            return declared.isUnder(prefix) || startsWith(path, prefix);
        }
    }

    private final Map<List<String>, Credential> working = new HashMap<>();
    private final List<Declaration> declarations = new ArrayList<>();
    private final List<Credential> files = new ArrayList<>();
    private final List<String> history = new ArrayList<>();

    private final InstantSource clock = InstantSource.system();

    @AutoClose
    private final StoreNode node = StoreNode.simulated();

    private final FileCatalog catalog = node.catalog;
    private final CheapHashing hashing = new CheapHashing();
    private final UserService users = new UserService(catalog, hashing, clock);
    private final AccessKeyService keys = new AccessKeyService(catalog, clock, null);
    private final TokenService tokens = new TokenService(catalog, clock);
    private final InboxService inboxes = new InboxService(catalog, clock);
    private List<byte[]> snapshot = catalog.feed().take().snapshot();
    private Random random;
    private String mainKind;
    private int refused;
    private int returned;

    private static final class CheapHashing implements UserService.PasswordHashing {
        private int salt;

        @Override
        public String hash(String password) {
            return salt++ + ":" + DigestUtils.sha256Hex(password);
        }

        @Override
        public boolean matches(String password, String hash) {
            return hash.endsWith(":" + DigestUtils.sha256Hex(password));
        }
    }

    static IntStream seeds() {
        return Seeds.range("revocation.seeds", 20);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void aFileInstallsExactlyTheSecretsThatWereNotRevoked(int seed) {
        random = new Random(seed);
        mainKind = KINDS.get(seed % KINDS.size());
        users.createRoot("root", "a long password");
        while (history.size() < 150 || refused == 0 || returned == 0) {
            assertThat(history).hasSizeLessThan(2_000);
            step(!files.isEmpty() && random.nextInt(5) > 0 ? recent() : fresh());
            compare();
        }
        String stored = new String(CatalogJson.encode(catalog.state()), UTF_8);
        files.forEach(file -> assertThat(stored).doesNotContain(file.secret));
    }

    private void step(Credential one) {
        List<String> owner = one.path.subList(0, 1);
        List<String> parent = one.kind.equals(INBOX) && random.nextBoolean()
                ? one.path.subList(0, 2)
                : one.kind.equals(KEY) ? List.of(one.stream) : owner;
        switch (random.nextInt(15)) {
            case 0, 1, 2 -> apply(one);
            case 3, 4 -> apply(one.with(fresh(one.kind).secret));
            case 5 -> apply(random.nextBoolean() ? one.at(fresh(one.kind).path) : one.on(newId(), pick(STREAMS)));
            case 6 -> apply(fresh(one.kind).at(one.path));
            case 7 -> makeByHand(one);
            case 8, 9 -> delete(one);
            case 10, 11 -> deleteParent(random.nextInt(4) == 0 ? owner : parent);
            case 12, 13 -> rename(random.nextInt(4) == 0 ? owner : parent);
            default -> restart();
        }
    }

    // The model

    private boolean isRevoked(Credential wanted) {
        boolean shared = wanted.kind.equals(KEY)
                && working.values().stream().anyMatch(other -> other.secret.equals(wanted.secret));
        return declarations.stream()
                .filter(one -> one.revoked && one.declared.secret.equals(wanted.secret))
                .anyMatch(one -> wanted.kind.equals(PASSWORD)
                        ? one.isUnder(wanted.path)
                        : !shared || one.declared.id.equals(wanted.id));
    }

    private boolean isDropped(Credential other, Credential wanted) {
        return List.of(KEY, TOKEN).contains(wanted.kind)
                && other.isUnder(wanted.path.subList(0, 2))
                && !other.path.equals(wanted.path)
                && declarations.stream()
                        .anyMatch(one -> one.declared.secret.equals(other.secret)
                                && (wanted.kind.equals(TOKEN) || one.declared.id.equals(other.id)));
    }

    private void revoke(List<String> prefix) {
        declarations.stream().filter(one -> one.isUnder(prefix)).forEach(one -> one.revoked = true);
        working.values().removeIf(one -> one.isUnder(prefix));
    }

    // The steps, each on the server and in the model

    private void apply(Credential wanted) {
        Credential present = working.get(wanted.path);
        if (wanted.kind.equals(PASSWORD) && isNearTheLimit()) {
            return;
        }
        history.add("apply " + wanted);
        files.add(wanted);
        createParents(wanted);
        List<Credential> dropped = working.values().stream()
                .filter(other -> isDropped(other, wanted))
                .toList();
        boolean taken = !wanted.kind.equals(PASSWORD)
                && working.values().stream()
                        .filter(other ->
                                !other.equals(present) && !dropped.contains(other) && other.kind.equals(wanted.kind))
                        .anyMatch(other -> wanted.kind.equals(KEY)
                                ? other.id.equals(wanted.id)
                                : other.secret.equals(wanted.secret));
        if (taken) {
            assertThatThrownBy(() -> applyFile(wanted)).hasMessageContaining("already in use");
            return;
        }
        boolean same = present != null
                && present.secret.equals(wanted.secret)
                && (!wanted.kind.equals(KEY) || present.id.equals(wanted.id));
        boolean barred = !same && isRevoked(wanted);
        assertThat(applyFile(wanted).stream().anyMatch(warning -> warning.contains("was revoked")))
                .as(this::story)
                .isEqualTo(barred);
        working.values().removeAll(dropped);
        if (barred) {
            refused++;
        } else {
            if (!same && declarations.stream().anyMatch(one -> one.declared.secret.equals(wanted.secret))) {
                returned++;
            }
            if (present != null) {
                declarations.add(new Declaration(present, false));
            }
            working.put(wanted.path, wanted);
        }
        declarations.add(new Declaration(wanted, barred));
    }

    /** The model forgets nothing, and the server keeps 10 passwords for a name. */
    private boolean isNearTheLimit() {
        return catalog.state().definitions().secrets().stream()
                        .filter(note -> note.contains(PASSWORD))
                        .count()
                > 8;
    }

    private List<String> applyFile(Credential one) {
        String user = one.path.getFirst();
        String name = one.path.getLast();
        String text = switch (one.kind) {
            case PASSWORD -> "users: {%s: {password: '${S}'}}".formatted(user);
            case KEY ->
                "users: {%s: {access_keys: {%s: {stream: %s, id: %s, secret: '${S}'}}}}"
                        .formatted(user, name, one.stream, one.id);
            case TOKEN -> "users: {%s: {%s: {%s: {secret: '${S}'}}}}".formatted(user, TOKEN, name);
            default -> "streams: {%s: {topics: {%s: {inboxes: {%s: {secret: '${S}'}}}}}}".formatted(one.path.toArray());
        };
        Entry file = new DefinitionsFile(text, Map.of("S", one.secret)).parse();
        var draft = new Draft(catalog.state(), Applicant.SERVER);
        new InboxPlanner(inboxes, settings -> settings).plan(file, draft);
        new UserPlanner(users, new IdentityService(List.of(), catalog, clock), keys, tokens, clock)
                .plan(file, draft, new Passwords(hashing));
        if (!draft.isEmpty()) {
            catalog.change(state -> draft.change(state.definitions()));
        }
        return draft.outcome().warnings();
    }

    /** Replaces the entry if it exists. A later file may declare its secret. */
    private void makeByHand(Credential like) {
        delete(like);
        if (like.kind.equals(PASSWORD) && working.containsKey(like.path)) {
            return;
        }
        createParents(like);
        String name = like.path.getLast();
        Credential made = switch (like.kind) {
            case PASSWORD -> createUser(like.path.getFirst());
            case KEY -> {
                var key = keys.create(user(like.path).id(), new Name(like.stream), name, Actor.SERVER)
                        .entry();
                yield like.on(key.id(), like.stream).with(keys.secret(key));
            }
            case TOKEN ->
                like.with(tokens.create(user(like.path).id(), name, 0, Actor.SERVER)
                        .text());
            default -> {
                var settings = new InboxEntry.Settings(null, null, List.of(), null);
                yield like.with(
                        inboxes.create(new Name(like.path.get(0)), new Name(like.path.get(1)), name, 0, settings)
                                .secret());
            }
        };
        history.add("make by hand " + made);
        working.put(made.path, made);
        files.add(made);
    }

    /** A password is changed instead. */
    private void delete(Credential one) {
        if (!working.containsKey(one.path)) {
            return;
        }
        history.add("delete " + one.path);
        revoke(one.path);
        String name = one.path.getLast();
        switch (one.kind) {
            case PASSWORD -> {
                Credential changed = fresh(PASSWORD).at(one.path);
                users.resetPassword(user(one.path).id(), changed.secret);
                working.put(one.path, changed);
                files.add(changed);
            }
            case KEY -> keys.delete(user(one.path).id(), name, Actor.SERVER);
            case TOKEN -> tokens.delete(user(one.path).id(), name, Actor.SERVER);
            default -> inboxes.delete(new Name(one.path.get(0)), new Name(one.path.get(1)), name);
        }
    }

    private void deleteParent(List<String> path) {
        if (!exists(path)) {
            return;
        }
        history.add("delete " + path);
        if (USERS.contains(path.getFirst())) {
            users.delete(user(path).id());
            revoke(path);
            return;
        }
        int streamId = stream(path).id();
        change(
                path.size() == 1
                        ? new CatalogChange.StreamDeleted(streamId)
                        : new CatalogChange.TopicDeleted(streamId, topic(path).id()));
        working.values()
                .removeIf(one -> one.isUnder(path) || (one.kind.equals(KEY) && path.equals(List.of(one.stream))));
    }

    @SuppressWarnings("ReferenceEquality")
    private void rename(List<String> from) {
        List<String> names = from.size() == 2 ? TOPICS : USERS.contains(from.getFirst()) ? USERS : STREAMS;
        String name = names.get(1 - names.indexOf(from.getLast()));
        List<String> to = from.size() == 2 ? List.of(from.getFirst(), name) : List.of(name);
        if (!exists(from)) {
            return;
        }
        deleteParent(to);
        history.add("rename " + from + " to " + to);
        if (names == USERS) {
            users.update(user(from).id(), name, null);
        } else if (names == STREAMS) {
            change(new CatalogChange.StreamUpdated(stream(from).id(), name, Map.of()));
        } else {
            TopicEntry topic = topic(from);
            change(new CatalogChange.TopicUpdated(topic.streamId(), topic.id(), name, topic.options()));
        }
        declarations.forEach(one -> one.path = moved(one.path, from, to));
        // Later files use the new name too, without declaring the former secrets again.
        List.copyOf(files).stream()
                .filter(one -> one.isUnder(from))
                .reduce((earlier, later) -> later)
                .ifPresent(one -> files.add(one.at(moved(one.path, from, to)).with(fresh(one.kind).secret)));
        List<Credential> all = List.copyOf(working.values());
        working.clear();
        for (Credential one : all) {
            Credential now = one.at(moved(one.path, from, to))
                    .on(one.id, moved(List.of(one.stream), from, to).getFirst());
            working.put(now.path, now);
        }
    }

    /** A start reads a snapshot or replays the journal. Both must give the state with which the history goes on. */
    private void restart() {
        history.add("restart");
        JournalChanges journal = catalog.feed().take();
        CatalogState replayed = JournalImages.catalog(
                journal.snapshot() == null ? new JournalChanges(snapshot, journal.records()) : journal);
        snapshot = List.of(CatalogJson.encode(catalog.state()));
        assertThat(CatalogJson.encode(replayed)).isEqualTo(snapshot.getFirst());
        assertThat(CatalogJson.decodeState(snapshot.getFirst()).definitions())
                .isEqualTo(replayed.definitions())
                .isEqualTo(catalog.state().definitions());
    }

    private void createParents(Credential one) {
        if (one.kind.equals(PASSWORD)) {
            return;
        }
        boolean isInbox = one.kind.equals(INBOX);
        if (!isInbox && user(one.path) == null) {
            createUser(one.path.getFirst());
        }
        List<String> stream = List.of(isInbox ? one.path.getFirst() : one.stream);
        if (!exists(stream)) {
            change(new CatalogChange.StreamCreated(catalog.state().nextStreamId(), 1, stream.getFirst(), Map.of()));
        }
        if (isInbox && topic(one.path) == null) {
            StreamEntry parent = stream(stream);
            change(new CatalogChange.TopicCreated(
                    parent.id(), parent.nextTopicId(), 1, one.path.get(1), TopicOptions.DEFAULT, List.of()));
        }
    }

    private Credential createUser(String name) {
        Credential password = fresh(PASSWORD).at(List.of(name, PASSWORD));
        users.create(name, password.secret, true, null);
        working.put(password.path, password);
        return password;
    }

    /** The server has the model's entries with their secrets, and no others. */
    private void compare() {
        var expected = new HashMap<List<String>, String>();
        working.forEach((path, one) -> expected.put(
                path, one.kind.equals(KEY) ? one.stream + one.id + one.secret : DigestUtils.sha256Hex(one.secret)));
        var actual = new HashMap<List<String>, String>();
        for (UserEntry user : catalog.state().users().tailMap(1).values()) {
            String hash = user.passwordHash();
            actual.put(List.of(user.username(), PASSWORD), hash.substring(hash.indexOf(':') + 1));
            user.tokens()
                    .forEach((name, token) -> actual.put(List.of(user.username(), TOKEN, name), token.sha256Hex()));
            keys.list(user.id())
                    .forEach(key -> actual.put(
                            List.of(user.username(), KEY, key.entry().name()),
                            key.stream().name() + key.entry().id() + keys.secret(key.entry())));
        }
        for (StreamEntry stream : catalog.state().streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                topic.inboxes()
                        .forEach((name, inbox) ->
                                actual.put(List.of(stream.name(), topic.name(), name), inbox.sha256Hex()));
            }
        }
        assertThat(actual).as(this::story).isEqualTo(expected);
    }

    private String story() {
        return String.join("\n", history);
    }

    private Credential recent() {
        int back = random.nextInt(Math.min(files.size(), random.nextInt(4) == 0 ? 40 : 5));
        return files.get(files.size() - 1 - back);
    }

    private Credential fresh() {
        return fresh(random.nextInt(5) == 0 ? pick(KINDS) : mainKind);
    }

    private Credential fresh(String kind) {
        List<String> path = switch (kind) {
            case PASSWORD -> List.of(pick(USERS), PASSWORD);
            case INBOX -> List.of(pick(STREAMS), pick(TOPICS), pick(NAMES));
            default -> List.of(pick(USERS), kind, pick(NAMES));
        };
        String prefix = kind.equals(TOKEN) ? "kpt_" : kind.equals(INBOX) ? "kpin_" : "";
        return new Credential(kind, path, prefix + "a-long-enough-secret" + random.nextLong(), newId(), pick(STREAMS));
    }

    private String newId() {
        return "KEY" + random.nextInt(6);
    }

    private String pick(List<String> all) {
        return all.get(random.nextInt(all.size()));
    }

    private void change(CatalogChange change) {
        catalog.change(state -> change);
    }

    private boolean exists(List<String> path) {
        return path.size() == 2 ? topic(path) != null : user(path) != null || stream(path) != null;
    }

    private UserEntry user(List<String> path) {
        return users.findByName(path.getFirst());
    }

    private StreamEntry stream(List<String> path) {
        return catalog.state().findStream(new Name(path.getFirst()));
    }

    private TopicEntry topic(List<String> path) {
        return stream(path) == null ? null : stream(path).findTopic(new Name(path.get(1)));
    }

    private static boolean startsWith(List<String> path, List<String> prefix) {
        return path.size() >= prefix.size() && path.subList(0, prefix.size()).equals(prefix);
    }

    private static List<String> moved(List<String> path, List<String> from, List<String> to) {
        if (!startsWith(path, from)) {
            return path;
        }
        var now = new ArrayList<>(to);
        now.addAll(path.subList(from.size(), path.size()));
        return now;
    }
}
