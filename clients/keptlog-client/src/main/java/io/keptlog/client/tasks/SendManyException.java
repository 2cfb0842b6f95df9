// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import io.keptlog.client.SendException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A send of many jobs has failed, and some of them are stored. Its {@link #outcome} holds for the others. */
public final class SendManyException extends SendException {
    private static final long serialVersionUID = 1;

    private final transient List<@Nullable JobHandle<?>> stored;
    /** See {@link #getMessage()}. */
    private final String message;

    SendManyException(KeptlogException failure, List<@Nullable JobHandle<?>> stored) {
        super(failure instanceof SendException send ? send.outcome() : Outcome.NOT_STORED, failure);
        this.stored = stored;
        this.message = stored.stream().filter(Objects::nonNull).count() + " of " + stored.size()
                + " jobs are confirmed, which stored() lists. " + failure.getMessage();
    }

    /** Has a handle for each job that is confirmed and null for each other, in the order of the send. */
    public List<@Nullable JobHandle<?>> stored() {
        return stored;
    }

    @Override
    public String getMessage() {
        return message;
    }
}
