// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.collect.HashMultiset;
import com.google.common.hash.Hashing;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Notes of the secrets that definitions files have declared, with one rule: <b>deleting a key, token, inbox or user
 * revokes every secret that a file has declared for it or under its name.</b> Changing a password by hand counts as
 * deleting it. An outside identity counts as a secret of its user, which removing it by hand deletes.
 * Nothing else revokes a secret, and nothing undoes a revocation.
 *
 * <p>A holder is a path of hashed names, such as that of a user and then that of a key. So it outlasts its stream or
 * topic, and a user's path covers all that the user has. Not thread-safe.
 */
public final class DeclaredSecrets {
    static final int NOTES_MAX = 10_000;

    /** A new password is compared with this many revoked ones, and that is slow on purpose. */
    private static final int PASSWORDS_PER_USER_MAX = 10;

    private static final int PASSWORDS_MAX = 1_000;
    private static final int MARK_CHARS = 16;
    private static final String PASSWORD = "password/";
    private static final String HELD = "held";
    private static final String REVOKED = "revoked";

    /** By {@link Note#key}, the newest last. */
    private final LinkedHashMap<List<String>, Note> notes = new LinkedHashMap<>();

    /**
     * @param applicantId the user whose share of the limits this takes
     * @param declaredAs the holder's path when the secret was declared
     * @param holder its path now, after any renames
     * @param mark the slow hash of a password, or the {@link #mark} of another secret
     */
    public record Note(boolean revoked, int applicantId, String declaredAs, String holder, String mark) {
        /** 0.4.0 stored only a mark. Its secret was revoked if it is not in use. */
        public static Note ofRelease040(String mark) {
            return new Note(false, -1, "", "", mark);
        }

        private static Note parse(String text) {
            List<String> words = List.of(text.split(" ", 5));
            return words.size() < 5
                    ? ofRelease040(text)
                    : new Note(
                            words.get(0).equals(REVOKED),
                            Integer.parseInt(words.get(1)),
                            words.get(2),
                            words.get(3),
                            words.get(4));
        }

        private String text() {
            return holder.isEmpty()
                    ? mark
                    : String.join(
                            " ", revoked ? REVOKED : HELD, Integer.toString(applicantId), declaredAs, holder, mark);
        }

        private List<String> key() {
            return List.of(declaredAs, holder, mark);
        }

        private boolean isUnder(String path) {
            return holder.startsWith(path) || declaredAs.startsWith(path);
        }

        private Note with(boolean nowRevoked, String newHolder) {
            return new Note(nowRevoked, applicantId, declaredAs, newHolder, mark);
        }
    }

    public DeclaredSecrets(AppliedDefinitions applied) {
        applied.secrets().forEach(text -> add(Note.parse(text)));
    }

    /** Returns a shortened SHA-256 hash, which the catalog stores instead of the text. */
    public static String mark(String text) {
        return Hashing.sha256().hashString(text, UTF_8).toString().substring(0, MARK_CHARS);
    }

    public static String passwordOf(String username) {
        return user(username) + PASSWORD;
    }

    public static String keyOf(UserEntry user, String name) {
        return user(user.username()) + "key/" + step(name);
    }

    public static String tokenOf(UserEntry user, String name) {
        return user(user.username()) + "token/" + step(name);
    }

    public static String identityOf(UserEntry user, Identity identity) {
        return user(user.username()) + "identity/" + step(Long.toString(identity.fingerprint()));
    }

    public static String inboxOf(CatalogState state, TopicEntry topic, String name) {
        return topic(state, topic.streamId(), topic.name()) + step(name);
    }

    private static String user(String name) {
        return "user/" + step(name);
    }

    private static String stream(String name) {
        return "stream/" + step(name);
    }

    private static String topic(CatalogState state, int streamId, String name) {
        return stream(state.stream(streamId).name()) + step(name);
    }

    private static String step(String name) {
        return mark(name) + "/";
    }

    /** Records what a change revokes or renames. This is the only place where a secret becomes revoked. */
    static AppliedDefinitions after(CatalogState before, CatalogChange change) {
        return switch (change) {
            case CatalogChange.AccessKeyDeleted c -> revoke(before, keyOf(before.user(c.userId()), c.name()));
            case CatalogChange.TokenDeleted c -> revoke(before, tokenOf(before.user(c.userId()), c.name()));
            case CatalogChange.InboxDeleted c ->
                revoke(before, inboxOf(before, before.topic(c.streamId(), c.topicId()), c.name()));
            case CatalogChange.UserDeleted c ->
                revoke(before, user(before.user(c.userId()).username()));
            // With the same hash, this change only ends the user's sessions.
            case CatalogChange.PasswordChanged c ->
                c.passwordHash().equals(before.user(c.userId()).passwordHash())
                        ? before.definitions()
                        : revoke(before, passwordOf(before.user(c.userId()).username()));
            case CatalogChange.IdentitiesChanged c -> {
                UserEntry user = before.user(c.userId());
                yield revoke(
                        before,
                        user.identities().stream()
                                .filter(one -> !c.identities().contains(one))
                                .map(one -> identityOf(user, one))
                                .toArray(String[]::new));
            }
            case CatalogChange.UserUpdated c -> {
                UserEntry user = before.user(c.userId());
                AppliedDefinitions renamed = rename(before, user(user.username()), user(c.username()));
                yield c.active() ? renamed.afterActivating(user) : renamed;
            }
            case CatalogChange.StreamUpdated c ->
                rename(before, stream(before.stream(c.streamId()).name()), stream(c.name()));
            case CatalogChange.TopicUpdated c -> {
                String former = before.topic(c.streamId(), c.topicId()).name();
                yield rename(before, topic(before, c.streamId(), former), topic(before, c.streamId(), c.name()));
            }
            default -> before.definitions();
        };
    }

    private static AppliedDefinitions revoke(CatalogState state, String... paths) {
        return map(state, note -> Stream.of(paths).anyMatch(note::isUnder) ? note.with(true, note.holder) : note);
    }

    private static AppliedDefinitions rename(CatalogState state, String from, String to) {
        return map(
                state,
                note -> note.holder.startsWith(from)
                        ? note.with(note.revoked, to + note.holder.substring(from.length()))
                        : note);
    }

    private static AppliedDefinitions map(CatalogState state, UnaryOperator<Note> how) {
        AppliedDefinitions applied = state.definitions();
        return applied.withSecrets(applied.secrets().stream()
                .map(Note::parse)
                .map(how)
                .map(Note::text)
                .toList());
    }

    /** A known note becomes the newest. It keeps its applicant, so that nobody else can push it out. */
    public void add(Note note) {
        Note known = notes.getOrDefault(note.key(), note);
        notes.putLast(note.key(), known.with(known.revoked || note.revoked, known.holder));
    }

    public void remove(Note note) {
        notes.remove(note.key());
    }

    public Set<String> marks(Predicate<Note> which) {
        return notes.values().stream().filter(which).map(Note::mark).collect(Collectors.toSet());
    }

    /** The paths that have a revoked secret, or under which one was declared. */
    public Set<String> revokedHolders() {
        return notes.values().stream()
                .filter(Note::revoked)
                .flatMap(note -> Stream.of(note.declaredAs, note.holder))
                .collect(Collectors.toSet());
    }

    /** The hashes of the passwords that were revoked for the user of this name, or declared under it. */
    public List<String> revokedPasswords(String username) {
        String path = passwordOf(username);
        return notes.sequencedValues().reversed().stream()
                .filter(note -> note.revoked && note.isUnder(path))
                .map(Note::mark)
                .distinct()
                .limit(PASSWORDS_PER_USER_MAX)
                .toList();
    }

    /** For {@link AppliedDefinitions#secrets}, without the notes that exceed a limit. */
    public List<String> texts() {
        var kept = new LinkedHashSet<>(notes.values());
        var byUser = HashMultiset.<String>create();
        for (Note note : notes.sequencedValues().reversed()) {
            if (note.holder.endsWith(PASSWORD) && byUser.add(note.holder, 1) >= PASSWORDS_PER_USER_MAX) {
                kept.remove(note);
            }
        }
        limit(kept, kept.stream().filter(note -> note.holder.endsWith(PASSWORD)), PASSWORDS_MAX);
        limit(kept, kept.stream(), NOTES_MAX);
        return kept.stream().map(Note::text).toList();
    }

    /** The applicant who has the most loses the oldest, so that nobody can push out the few notes of another. */
    private static void limit(Set<Note> kept, Stream<Note> limited, int max) {
        TreeMap<Integer, ArrayDeque<Note>> shares = limited.collect(
                Collectors.groupingBy(Note::applicantId, TreeMap::new, Collectors.toCollection(ArrayDeque::new)));
        for (int count = shares.values().stream().mapToInt(ArrayDeque::size).sum(); count > max; count--) {
            kept.remove(Collections.max(shares.values(), Comparator.comparingInt(ArrayDeque::size))
                    .removeFirst());
        }
    }
}
