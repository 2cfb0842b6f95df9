// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;

/** An error that has a name in the SQS protocol. */
public final class SqsException extends KeptlogException {
    private final SqsError error;

    public SqsException(SqsError error, String reason) {
        super(error.kind(), reason);
        this.error = error;
    }

    public static SqsException invalid(String reason) {
        return new SqsException(SqsError.INVALID_PARAMETER_VALUE, reason);
    }

    public static SqsException missing(String parameter) {
        return new SqsException(
                SqsError.MISSING_PARAMETER, "The request must contain the parameter " + parameter + ".");
    }

    /** A client's text in quotes, short enough for an error. */
    public static String quoted(String text) {
        return "'"
                + (text.length() <= Limits.NAME_MAX_BYTES
                        ? text
                        : text.substring(0, text.offsetByCodePoints(0, Limits.NAME_SHOWN_CHARS)) + "…")
                + "'";
    }

    public SqsError error() {
        return error;
    }
}
