// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import com.google.common.base.CaseFormat;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The actions of SQS. */
enum Action {
    SEND_MESSAGE(Kind.SEND),
    SEND_MESSAGE_BATCH(Kind.SEND),
    RECEIVE_MESSAGE(Kind.POLL),
    DELETE_MESSAGE(Kind.POLL),
    DELETE_MESSAGE_BATCH(Kind.POLL),
    CHANGE_MESSAGE_VISIBILITY(Kind.POLL),
    CHANGE_MESSAGE_VISIBILITY_BATCH(Kind.POLL),
    GET_QUEUE_URL(Kind.DESCRIBE),
    GET_QUEUE_ATTRIBUTES(Kind.DESCRIBE),
    LIST_QUEUES(Kind.DESCRIBE),
    LIST_QUEUE_TAGS(Kind.DESCRIBE),
    LIST_DEAD_LETTER_SOURCE_QUEUES(Kind.DESCRIBE),
    CREATE_QUEUE(Kind.MANAGE),
    DELETE_QUEUE(Kind.MANAGE),
    PURGE_QUEUE(Kind.MANAGE),
    SET_QUEUE_ATTRIBUTES(Kind.MANAGE),
    TAG_QUEUE(Kind.MANAGE),
    UNTAG_QUEUE(Kind.MANAGE),
    ADD_PERMISSION(Kind.UNSUPPORTED),
    REMOVE_PERMISSION(Kind.UNSUPPORTED),
    START_MESSAGE_MOVE_TASK(Kind.RETRY),
    CANCEL_MESSAGE_MOVE_TASK(Kind.RETRY),
    LIST_MESSAGE_MOVE_TASKS(Kind.DESCRIBE);

    private static final Map<String, Action> BY_NAME =
            Stream.of(values()).collect(Collectors.toUnmodifiableMap(Action::wireName, action -> action));

    /** Decides the permission that an action needs. */
    enum Kind {
        SEND,
        POLL,
        DESCRIBE,
        RETRY,
        MANAGE,
        UNSUPPORTED
    }

    private final Kind kind;
    private final String wireName = CaseFormat.UPPER_UNDERSCORE.to(CaseFormat.UPPER_CAMEL, name());
    private final String target = "AmazonSQS." + wireName;

    Action(Kind kind) {
        this.kind = kind;
    }

    static @Nullable Action named(String wireName) {
        return BY_NAME.get(wireName);
    }

    Kind kind() {
        return kind;
    }

    /** Whether the action is audited, and may change the catalog. */
    boolean manages() {
        return kind == Kind.MANAGE || kind == Kind.RETRY;
    }

    String target() {
        return target;
    }

    String wireName() {
        return wireName;
    }
}
