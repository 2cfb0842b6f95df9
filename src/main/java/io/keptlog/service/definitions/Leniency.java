// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import io.keptlog.domain.KeptlogException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Lets {@code keptlog dev} apply a file that was written for production, or that has weak secrets. Such a server gives a warning where an ordinary one
 * refuses the file. One object collects the warnings of one file. Not thread-safe.
 */
final class Leniency {
    /** The instance for an ordinary server, which tolerates nothing. It never changes, so all threads can share it. */
    static final Leniency NONE = new Leniency(false);

    /** Replaces a password, or the secret of an access key, whose variable is not set. */
    private static final String STAND_IN = "test";

    private static final String REPLICATION_FACTOR = "replication_factor";

    private final boolean isOn;

    /** A set, because a file is drafted several times. */
    private final Set<String> warnings = new LinkedHashSet<>();

    private Leniency(boolean isOn) {
        this.isOn = isOn;
    }

    static Leniency of(boolean forDevelopment) {
        return forDevelopment ? new Leniency(true) : NONE;
    }

    /** Throws the refusal on an ordinary server, and otherwise turns it into a warning. */
    void tolerate(KeptlogException refusal) {
        if (!isOn) {
            throw refusal;
        }
        warnings.add("Only 'keptlog dev' accepts this. " + refusal.reason());
    }

    List<String> warnings() {
        return List.copyOf(warnings);
    }

    /** Changes a parsed file so that it needs no cluster, no issuer of tokens and none of the missing secrets. Does nothing on an ordinary server. */
    void adapt(Entry file) {
        if (!isOn) {
            return;
        }
        for (Entry stream : file.each(Shape.STREAMS)) {
            ignore(stream, Shape.OPTIONS, "is no cluster");
            for (Entry topic : stream.each(Shape.TOPICS)) {
                ignore(topic.get(Shape.OPTIONS), REPLICATION_FACTOR, "is no cluster");
                leaveOutIfSecretIsMissing(topic.get(Shape.INBOXES));
            }
        }
        for (Entry user : file.each(Shape.USERS)) {
            ignore(user, Shape.IDENTITIES, "trusts no issuer of tokens");
            replaceIfMissing(user, Shape.PASSWORD);
            user.each(Shape.ACCESS_KEYS).forEach(key -> replaceIfMissing(key, Shape.SECRET));
            leaveOutIfSecretIsMissing(user.get(Shape.TOKENS));
        }
    }

    private void ignore(Entry parent, String key, String because) {
        if (parent.has(key)) {
            warnings.add(parent.get(key).place() + ": This is ignored, because 'keptlog dev' " + because + ".");
            parent.members().remove(key);
        }
    }

    private void replaceIfMissing(Entry owner, String key) {
        Entry secret = owner.get(key);
        if (isMissing(secret)) {
            warnings.add(secret.place() + ": The secret is missing, so 'keptlog dev' uses '" + STAND_IN + "'.");
            owner.members().put(key, new Entry(key, secret.line(), STAND_IN, secret.written(), secret.members()));
        }
    }

    /** Tokens and inboxes are looked up by their secrets, so they cannot share a stand-in. */
    private void leaveOutIfSecretIsMissing(Entry list) {
        for (Entry owner : new ArrayList<>(list.members().values())) {
            if (isMissing(owner.get(Shape.SECRET))) {
                warnings.add(owner.get(Shape.SECRET).place() + ": The secret is missing, so 'keptlog dev' leaves out '"
                        + owner.name() + "'.");
                list.members().remove(owner.name());
            }
        }
    }

    /** The parser gives a secret an empty text if it has tolerated that its variable or file is missing. */
    private static boolean isMissing(Entry secret) {
        return "".equals(secret.text());
    }
}
