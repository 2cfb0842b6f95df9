// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.sqs.QueueViews.QueueView;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Sends the letters of a dead letter queue back to their sources, for the server's own API. It runs the move tasks of
 * SQS, so either API sees and cancels those of the other. It checks no permission. Thread-safe.
 */
public final class SendBackService {
    /** A region appears only in ARNs, and these calls have none. */
    private static final String NO_REGION = "";

    private final MoveTasks tasks;
    private final QueueViews views;

    public SendBackService(MoveTasks tasks, QueueViews views) {
        this.tasks = tasks;
        this.views = views;
    }

    /** @param rate messages a second; null for no limit */
    public MoveTask start(Queue queue, @Nullable Integer rate, int userId) {
        QueueView view = views.of(queue);
        if (view.deadLetterSources().isEmpty()) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'" + queue.entry().name() + "' is not a dead letter queue, because no other queue names it as its"
                            + " dead_letter_queue. Its messages have no source to go back to.",
                    "name");
        }
        return tasks.start(account(view, userId), queue, null, rate);
    }

    /** The newest first. */
    public List<MoveTask> list(Queue queue) {
        return tasks.list(queue);
    }

    /** The task ends after the batch that is under way. */
    public void cancel(Queue queue, String id, int userId) {
        var _ = tasks.cancel(account(views.of(queue), userId), queue, id);
    }

    private static Account account(QueueView view, int userId) {
        return new Account(view.queue().topic().streamId(), view.accountId(), NO_REGION, userId);
    }
}
