// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static io.keptlog.domain.catalog.DeclaredSecrets.mark;

import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.AppliedDefinitions;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.DeclaredSecrets;
import io.keptlog.domain.catalog.DeclaredSecrets.Note;
import io.keptlog.domain.catalog.Identity;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.catalog.UserEntry.TokenEntry;
import io.keptlog.service.definitions.Outcome.Resource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.apache.commons.codec.digest.DigestUtils;
import org.jspecify.annotations.Nullable;

/**
 * The rules for secrets that a file chooses: each is long enough, has one use, and does not come back once it was
 * {@link DeclaredSecrets revoked}.
 */
public final class ChosenSecrets {
    private static final int MIN_CHARS = 20;
    private static final int MAX_CHARS = 95;
    private static final int KEY_MAX_CHARS = 256;

    private final AppliedDefinitions before;
    private final DeclaredSecrets notes;
    private final Set<String> known;
    private final Set<String> revoked;
    private final Set<String> revokedHolders;
    private final Set<String> ofRelease040;
    private final int applicantId;
    private final Consumer<String> warnings;
    private final Set<String> taken = new HashSet<>();
    private final Set<String> released = new HashSet<>();

    /** The notes of this draft that are true even if its changes are not made. */
    private final List<Note> observed = new ArrayList<>();

    /**
     * A secret of one holder, as the catalog notes it.
     *
     * @param marks the first identifies what a client sends. A key has a second one, of its secret without its id
     * @param markOf040 null for a password or an identity, which that release did not note
     */
    record Secret(
            String holder, List<String> marks, @Nullable String markOf040) {
        static Secret ofKey(UserEntry user, String name, int streamId, String id, String secret) {
            return new Secret(
                    DeclaredSecrets.keyOf(user, name),
                    List.of(mark("key/" + id + "/" + secret), mark("key//" + secret)),
                    mark(streamId + "/" + id + "/" + secret));
        }

        static Secret ofToken(UserEntry user, String name, String digest) {
            return new Secret(DeclaredSecrets.tokenOf(user, name), List.of(mark(digest)), mark(digest));
        }

        static Secret ofInbox(CatalogState state, TopicEntry topic, String name, String digest) {
            return new Secret(
                    DeclaredSecrets.inboxOf(state, topic, name),
                    List.of(mark(digest)),
                    mark(topic.streamId() + "/" + topic.id() + "/" + digest));
        }

        static Secret ofIdentity(UserEntry user, Identity identity) {
            return new Secret(
                    DeclaredSecrets.identityOf(user, identity),
                    List.of(mark("identity/" + identity.fingerprint())),
                    null);
        }

        /** A password can be guessed, so only its slow hash is noted. */
        static Secret ofPassword(String username, String hash) {
            return new Secret(DeclaredSecrets.passwordOf(username), List.of(hash), null);
        }
    }

    ChosenSecrets(AppliedDefinitions before, int applicantId, Consumer<String> warnings) {
        this.before = before;
        this.notes = new DeclaredSecrets(before);
        this.known = new HashSet<>(notes.marks(note -> true));
        this.revoked = notes.marks(Note::revoked);
        this.revokedHolders = notes.revokedHolders();
        this.ofRelease040 = notes.marks(note -> note.holder().isEmpty());
        this.applicantId = applicantId;
        this.warnings = warnings;
    }

    List<String> texts() {
        return notes.texts();
    }

    boolean hasNewNotes() {
        return !Set.copyOf(before.secrets()).containsAll(texts());
    }

    /** The SHA-256 of the secret of a token or an inbox; null if the entry has none. The prefix lets logs and scanners recognise it. */
    static @Nullable String digest(Entry owner, String prefix, Leniency leniency) {
        String secret = checked(
                owner,
                prefix,
                "[\\w-]{1," + MAX_CHARS + "}",
                leniency,
                "The secret must be " + prefix + " followed by " + MIN_CHARS + " to " + MAX_CHARS
                        + " letters, digits, '-' and '_'. Make one with: echo " + prefix + "$(openssl rand -hex 20)");
        return secret == null ? null : DigestUtils.sha256Hex(secret);
    }

    /** The secret of an access key; null if the entry has none. */
    static @Nullable String ofKey(Entry key, Leniency leniency) {
        return checked(
                key,
                "",
                "[!-~&&[^\"']]{1," + KEY_MAX_CHARS + "}",
                leniency,
                "The secret must have " + MIN_CHARS + " to " + KEY_MAX_CHARS
                        + " ASCII characters, without spaces or quotes. Make one with: openssl rand -hex 20");
    }

    /** Returns the entry's secret, or null. A server for development tolerates one that is too short, but none of another form. */
    private static @Nullable String checked(Entry owner, String prefix, String form, Leniency leniency, String rule) {
        String secret = owner.text(Shape.SECRET);
        if (secret != null && !secret.matches(prefix + form)) {
            throw owner.get(Shape.SECRET).invalid(rule);
        }
        if (secret != null && secret.length() < prefix.length() + MIN_CHARS) {
            leniency.tolerate(owner.get(Shape.SECRET).invalid(rule));
        }
        return secret;
    }

    static KeptlogException missing(Entry owner, Resource resource) {
        return owner.invalid(
                "The " + resource + " does not exist in this form, so it needs a secret. Add secret: \"${VARIABLE}\".");
    }

    /** Lets another entry of the file have the id or the digest of one that the file drops. */
    void release(String value) {
        released.add(value);
    }

    /** @param inUse whether something else in the catalog has this value */
    void requireUnique(Entry at, String value, boolean inUse) {
        if ((inUse && !released.contains(value)) || !taken.add(value)) {
            throw at.invalid("This " + at.name()
                    + " is already in use under another name. Choose a new one, or keep that name.");
        }
    }

    /** For a secret that its entry does not have now. */
    boolean isRevoked(Secret secret) {
        return revoked.contains(secret.marks.getFirst()) || ofRelease040.contains(secret.markOf040);
    }

    /** Whether the secret of a key was revoked, with this id or another. */
    boolean isRevokedWithAnyId(Secret secret) {
        return revoked.contains(secret.marks.getLast());
    }

    /** Whether a file has declared this secret. */
    boolean wasDeclared(Secret secret) {
        return known.contains(secret.marks.getFirst());
    }

    /** For an identity, which other users can still get. */
    boolean isRevokedForItsHolder(Secret secret) {
        return revokedHolders.contains(secret.holder);
    }

    List<String> revokedPasswords(String username) {
        return notes.revokedPasswords(username);
    }

    /** Notes a declared secret that its entry has already, whoever has created it. */
    void confirm(Secret secret) {
        observed.addAll(note(secret, false));
    }

    /** Notes that an entry gets a secret. A later file may go back to the former one. */
    void replace(@Nullable Secret former, Secret secret) {
        if (former != null) {
            note(former, false);
            if (former.markOf040 != null) {
                notes.remove(Note.ofRelease040(former.markOf040));
            }
        }
        note(secret, false);
    }

    /** Warns of a revoked secret, and notes it again, so that it is forgotten last. */
    void refuse(Secret secret, String warning) {
        observed.addAll(note(secret, true));
        warnings.accept(warning);
    }

    /** @param hasAnother whether the resource exists with another secret, which it keeps */
    void refuse(Secret secret, Resource resource, boolean hasAnother) {
        refuse(
                secret,
                "The secret of the " + resource + " was revoked, and is not brought back. "
                        + (hasAnother
                                ? "Its present secret stays. Declare that one, or choose a new one."
                                : "Choose a new one, or remove the entry."));
    }

    private List<Note> note(Secret secret, boolean isRevoked) {
        var added = new ArrayList<Note>();
        secret.marks.forEach(mark -> added.add(new Note(isRevoked, applicantId, secret.holder, secret.holder, mark)));
        added.forEach(notes::add);
        known.addAll(secret.marks);
        return added;
    }

    void keepObserved(ChosenSecrets other) {
        other.observed.forEach(notes::add);
    }

    /** Notes that a token has no expiry of its own, but that of the token with which the file is applied. */
    void inheritsExpiry(UserEntry user, TokenEntry token) {
        note(new Secret(DeclaredSecrets.tokenOf(user, token.name()), List.of(inheritedMark(token)), null), false);
    }

    boolean hasInheritedExpiry(TokenEntry token) {
        return known.contains(inheritedMark(token));
    }

    private static String inheritedMark(TokenEntry token) {
        return mark("expiry/" + token.createdAtMicros() + "/" + token.sha256Hex());
    }

    /** Tells whether a file has declared a token with its secret. */
    public static Predicate<TokenEntry> declaredTokens(AppliedDefinitions applied) {
        Set<String> known = new DeclaredSecrets(applied).marks(note -> true);
        return token -> known.contains(mark(token.sha256Hex()));
    }
}
