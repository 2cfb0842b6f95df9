// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;

/** The current position in a produce body, so that each error names its message and member. Not thread-safe. */
final class Place {
    private String list = "";
    private int message = -1;
    private int header = -1;
    private String member = "";
    private String part = "";

    /** A member of the body, for example {@code partitioning.value}. */
    void top(String name) {
        message = -1;
        member(name);
    }

    /** @param listName the member of the body that has the messages */
    void message(String listName, int index) {
        list = listName;
        message = index;
        member("");
    }

    /** A member of the current message; empty = the message itself. */
    void member(String name) {
        member = name;
        header = -1;
        part = "";
    }

    /** A user header of the current message. */
    void header(int index) {
        header = index;
        part = "";
    }

    /** A part of the current user header, for example {@code key.kind}. */
    void part(String name) {
        part = name;
    }

    /** An error at the current position. */
    KeptlogException refuse(ErrorCode code, String reason) {
        String here = toString();
        return here.isEmpty()
                ? new KeptlogException(code, reason)
                : new KeptlogException(code, here + ": " + reason, here);
    }

    @Override
    public String toString() {
        var text = new StringBuilder();
        if (message >= 0) {
            text.append(list).append('[').append(message).append(']');
            if (!member.isEmpty()) {
                text.append('.');
            }
        }
        text.append(member);
        if (header >= 0) {
            text.append('[').append(header).append(']');
        }
        if (!part.isEmpty()) {
            text.append('.').append(part);
        }
        return text.toString();
    }
}
