// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

/** A message has no receipt, and the producer has stopped trying. */
public class SendException extends KeptlogException {
    private static final long serialVersionUID = 1;

    /** What became of the message. */
    public enum Outcome {
        /** The message is not in the log and never will be. Sending it again creates no duplicate. */
        NOT_STORED,
        /** The message may be in the log, once. Sending it again may create a duplicate. */
        UNKNOWN
    }

    /** See {@link #outcome()}. */
    private final Outcome outcome;

    /** For a library that builds on this client. */
    public SendException(Outcome outcome, KeptlogException why) {
        super(
                why.code(),
                why.status(),
                (outcome == Outcome.NOT_STORED
                                ? "The message was not stored. "
                                : "It is unknown whether the message was stored. ")
                        + why.getMessage(),
                why.getCause());
        this.outcome = outcome;
    }

    /** For a library that gives up on a message before a producer has it. */
    public static SendException notStored(String code, String reason) {
        return new SendException(Outcome.NOT_STORED, new KeptlogException(code, 0, reason, null));
    }

    public Outcome outcome() {
        return outcome;
    }
}
