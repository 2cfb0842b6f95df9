// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import io.keptlog.domain.catalog.KnownFile;
import io.keptlog.service.definitions.Outcome.Resource;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Decides whether a user, an inbox or a subscription is switched off, because a file no longer declares it. */
final class DroppedThings {
    /** The detail of the change that undoes this. */
    static final String DECLARED_AGAIN = "switched on, because it is declared again";

    private DroppedThings() {}

    /**
     * A thing that is switched on, and that the file does not name.
     *
     * @param key as in {@link FileNotes#declare}, and so is {@code value}
     */
    record Unnamed(Resource resource, String key, String value) {}

    /**
     * Returns whether the caller must switch the thing off, and reports that change.
     *
     * @param parent the entry that has the list of such things, or would have it
     */
    static boolean drops(Unnamed thing, Entry parent, String list, Draft draft) {
        if (!draft.notes.hasDeclared(thing.key, thing.value)) {
            return false;
        }
        if (!parent.has(list)) {
            stays(thing, "the file has no list of them. To switch it off, add '" + list + ": {}'.", draft);
            return false;
        }
        Optional<KnownFile> other = draft.notes.leaveToOther(thing.key, thing.value);
        if (other.isPresent()) {
            stays(
                    thing,
                    describe(other.get().traits()) + " declares it too. If that file no longer exists, apply one with"
                            + " 'name: " + FileIdentity.offeredName(other.get()) + "' and '" + list + ": {}',"
                            + " which switches off the " + list + " that only that file declares.",
                    draft);
            return false;
        }
        if (!draft.notes.maySwitchOff(thing.resource)) {
            return false;
        }
        draft.notes.forget(thing.key);
        draft.report(
                draft.declare(thing.resource), false, List.of("switched off, because the file no longer declares it"));
        return true;
    }

    private static String describe(KnownFile.Traits other) {
        String name = other.name().isEmpty() ? other.fileName() : other.name();
        return name.isEmpty() ? "another file" : "the file '" + name + "'";
    }

    static void stays(Unnamed thing, String because, Draft draft) {
        draft.warnOfChange(
                thing.resource,
                () -> Stream.of("It is no longer declared here, but keeps working, because " + because));
    }
}
