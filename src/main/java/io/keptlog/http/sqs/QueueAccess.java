// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.sqs.QueueAdmin;
import io.keptlog.service.sqs.SqsError;
import io.keptlog.service.sqs.SqsException;
import java.util.List;
import org.springframework.stereotype.Component;

/** Finds the queue that a request names, and checks the caller's permission for it. A caller without it does not learn whether the queue exists. */
@Component
class QueueAccess {
    private final QueueAdmin queues;
    private final AccessControl access;

    QueueAccess(QueueAdmin queues, AccessControl access) {
        this.queues = queues;
        this.access = access;
    }

    Queue queue(SqsCall call) {
        return queue(call, call.queueName(), call.action().kind(), SqsError.QUEUE_DOES_NOT_EXIST);
    }

    /** The request's {@link CallerCheck} tests the permission again after waits. */
    Queue queue(SqsCall call, String name, Action.Kind use, SqsError missing) {
        Queue queue = find(call, name, use, missing);
        CallerCheck.current().needs(() -> require(call, use, queue.topic().id()));
        return queue;
    }

    private Queue find(SqsCall call, String name, Action.Kind use, SqsError missing) {
        Queue queue = queues.find(call.account(), name);
        require(call, use, queue == null ? CatalogService.ABSENT : queue.topic().id());
        if (queue == null) {
            // These are the words of AWS, which clients look for.
            throw new SqsException(missing, "The specified queue does not exist: " + SqsException.quoted(name) + ".");
        }
        return queue;
    }

    /** Finds the queue of a send, and checks the permission. Both are repeated if a cluster's catalog changes before the append. */
    Queue queueToSendTo(SqsCall call) {
        String name = call.queueName();
        Queue queue = queue(call);
        CallerCheck caller = CallerCheck.current();
        caller.needs(() -> {
            Queue now = find(call, name, Action.Kind.SEND, SqsError.QUEUE_DOES_NOT_EXIST);
            if (now.topic().id() != queue.topic().id()
                    || now.group().id() != queue.group().id()) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED, "The queue has just been deleted and created again.", 1);
            }
        });
        caller.onNewerCatalog(caller::now);
        return queue;
    }

    void requireMayCreate(SqsCall call) {
        access.createTopic(call.account().streamId());
    }

    /** Those that the caller may describe. */
    List<Queue> visible(SqsCall call, List<Queue> all) {
        int streamId = call.account().streamId();
        access.useStream(streamId);
        return all.stream()
                .filter(queue -> access.maySendOrPoll(streamId, queue.topic().id()))
                .toList();
    }

    private void require(SqsCall call, Action.Kind use, int topicId) {
        int streamId = call.account().streamId();
        switch (use) {
            case SEND -> access.sendMessages(streamId, topicId);
            case POLL -> access.pollMessages(streamId, topicId);
            case DESCRIBE -> access.sendOrPoll(streamId, topicId);
            case RETRY -> access.manageJobs(streamId, topicId);
            case MANAGE, UNSUPPORTED -> access.manageTopic(streamId, topicId);
        }
    }
}
