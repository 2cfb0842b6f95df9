// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.util.List;
import java.util.function.BiConsumer;

/**
 * All that a history can do. To add an operation, write a method that makes the call and tells the affected {@link Job}s what became of them, and
 * list it here with the routes and SQS actions that it calls.
 */
@SuppressWarnings("ImmutableEnumChecker")
enum Operation {
    SEND_EVENTS(1, 5, Sends::events, "sendEvents"),
    SEND_BATCH(3, 3, Batches::send),
    SEND_NAMED(3, 5, Names::send),
    SEND_JOBS(3, 3, JobSends::many),
    SEND_MESSAGE(3, 2, Sends::message, "sendMessages"),
    SEND_TO_INBOX(4, 2, Sends::toInbox, "createInbox", "postToInbox", "putToInbox", "deleteInbox"),
    SEND_TO_QUEUE(1, 3, Sends::toQueue, "SendMessage", "SendMessageBatch"),

    PUBLISH(3, 4, SnsTopic::publish, "Publish", "PublishBatch", "publishToSnsTopic"),
    SUBSCRIBE(
            6,
            1,
            SnsTopic::subscribe,
            "CreateTopic",
            "SetTopicAttributes",
            "Subscribe",
            "SetSubscriptionAttributes",
            "createSnsTopic",
            "subscribeQueue"),
    UNSUBSCRIBE(4, 1, SnsTopic::unsubscribe, "Unsubscribe", "DeleteTopic", "unsubscribeQueue", "deleteSnsTopic"),
    SCHEDULE(4, 3, Schedules::act, "setSchedule", "pauseSchedule", "resumeSchedule", "runSchedule", "deleteSchedule"),
    FLUSH(4, 1, Sends::flush, "flushPartition"),

    TAKE(2, 4, Workers::take, "claimMessages", "ReceiveMessage", "makeCalls"),
    ANSWER_LATER(2, 3, Workers::answerLater, "extendClaim"),
    SUCCEED(2, 4, Workers::succeed, "acknowledgeClaim", "DeleteMessage", "DeleteMessageBatch"),
    FAIL(1, 4, Workers::fail, "releaseClaim", "ChangeMessageVisibility", "ChangeMessageVisibilityBatch"),
    REPORT(2, 4, WorkCalls::report, "reportAndClaim"),
    LOSE_REPLY(4, 1, WorkCalls::loseReply),
    EXHAUST(2, 3, Workers::exhaust),
    HANG_UP(4, 2, Workers::hangUp),

    DECIDE_ONE(2, 2, Decisions::one, "retryBlockedMessage", "skipBlockedMessage"),
    DECIDE_BY_STATE(2, 2, Decisions::byState, "retryJobs", "skipJobs"),
    DECIDE_AS_COUNTED(3, 2, Decisions::asCounted),
    DECIDE_WITH_ANOTHER_ID(6, 1, Decisions::withAnotherId),
    SKIP_BACKLOG(4, 1, Decisions::skipBacklog),
    CANCEL(3, 3, Cancellations::cancel, "cancelJob", "cancelJobs"),
    LOOK_UP(3, 2, Lookups::lookUp, "lookUpJobs"),
    CANCEL_NAME(3, 1, Names::cancel, "cancelWaitingJobs"),
    LOOK_UP_NAME(2, 2, Names::lookUp),
    CLEAR_LOST(6, 1, Decisions::clearLost, "clearLostJobs"),
    MOVE_TASK(
            2,
            2,
            DeadLetters::moveTask,
            "StartMessageMoveTask",
            "CancelMessageMoveTask",
            "startMoveTask",
            "cancelMoveTask"),
    SEND_BACK(3, 2, DeadLetters::sendBack),
    POST_BACK(6, 1, DeadLetters::postBack),

    RESET_BACK(3, 2, Resets::back, "resetConsumerGroup"),
    RESET_TO_NOW(10, 1, Resets::toNow),
    PURGE_QUEUE(4, 1, Resets::purgeQueue, "PurgeQueue"),
    STORE_OFFSET(5, 1, Resets::storeOffset, "storeConsumerOffset"),
    DELETE_OFFSET(5, 1, Resets::deleteOffset, "deleteConsumerOffset"),

    CREATE_TOPIC(4, 1, Topics::create, "createStream", "createTopic"),
    UPDATE_TOPIC(3, 1, Topics::update, "updateTopic"),
    DELETE_TOPIC(8, 1, Topics::delete, "deleteTopic"),
    PURGE(6, 1, Topics::purge, "purgeTopic", "purgeStream"),
    RESIZE(4, 1, Topics::resize, "createPartitions", "deletePartitions"),
    DELETE_SEGMENTS(4, 1, Topics::deleteSegments, "deleteSegments"),

    CREATE_GROUP(3, 1, Groups::create, "createConsumerGroup"),
    CREATE_GROUP_WITHOUT_OPTIONS(5, 1, Groups::createWithoutOptions),
    UPDATE_GROUP(2, 2, Groups::update, "updateConsumerGroup"),
    PAUSE_FOR_A_TIME(5, 1, Groups::pauseForATime, "pauseConsumerGroup"),
    CHANGE_START(4, 2, Groups::changeStart),
    MAKE_OR_END_QUEUE(8, 1, Groups::makeOrEndQueue),
    DELETE_GROUP(8, 1, Groups::delete, "deleteConsumerGroup"),
    CREATE_QUEUE(4, 1, Queues::create, "createAccessKey", "CreateQueue"),
    UPDATE_QUEUE(2, 2, Queues::update, "SetQueueAttributes", "TagQueue", "UntagQueue"),
    DELETE_QUEUE(6, 1, Queues::delete, "DeleteQueue", "deleteQueue"),
    CREATE_QUEUE_WITH_OPTIONS(6, 1, Queues::createWithOptions, "createQueue"),
    NAME_DEAD_LETTER_QUEUE(4, 1, Queues::nameDeadLetterQueue),
    DENY_DEAD_LETTERS(8, 1, Queues::denyDeadLetters),

    ACT_AS_A_USER(5, 2, Users::actAndLeave, "createUser"),
    ACT_IN_A_ROLE(5, 2, Roles::act),
    USER_LEAVES(2, 1, Users::leave, "deleteUser", "updateUser", "changePermissions"),

    ACT_BY_IDENTITY(5, 2, Identities::act),
    REMOVE_IDENTITY(1, 1, Identities::remove, "changeIdentities"),
    APPLY_DEFINITIONS(4, 2, Definitions::apply, "applyDefinitions"),
    RENAME_TOPIC(6, 1, UnheardChanges::rename),
    REVOKE(
            6,
            1,
            UnheardChanges::revoke,
            "createUserToken",
            "deleteUserToken",
            "createUserAccessKey",
            "deleteUserAccessKey",
            "login",
            "resetPassword"),
    CHANGE_UNHEARD(8, 1, UnheardChanges::any),
    COUNT(2, 2, Checks::count),
    WORK_BESIDE_A_FAILING_JOB(3, 1, Checks::workBesideAFailingJob),
    IDLE(1, 4, Disturbances::idle),
    RESTART(2, 1, Disturbances::restart),

    // From here on, an operation needs the simulated machine.
    SEND_CHAIN(4, 2, Sends::chain),
    RACE(2, 3, Disturbances::race),
    SUCCEED_LATE(3, 2, Workers::succeedLate),
    SUCCEED_IN_A_CRASH(4, 2, Workers::succeedInACrash),
    PRESS_LIMITS(2, 1, GroupLimits::press),
    WORK_BEHIND_A_LIMITED_KEY(4, 1, KeyLimits::workBehindALimitedKey),
    WORK_BEHIND_A_BUSY_KEY(4, 1, GroupLimits::workBehindABusyKey),
    FAIL_BESIDE_A_BUSY_KEY(5, 1, GroupLimits::failBesideABusyKey),
    AWAIT_ATTENTION(3, 1, Attention::await),
    DEPLOY(6, 1, Deployment::act, "declareGroup"),
    OTHER_CLIENT(4, 2, Disturbances::otherClient),
    SET_CLOCK_AHEAD(5, 1, Disturbances::setClockAhead),
    SET_CLOCK_BACK(4, 1, Disturbances::setClockBack),
    EVICT(12, 2, Disturbances::evict),
    DISK_ERROR(6, 1, Disturbances::failCall),
    KILL(2, 2, Disturbances::kill),
    POWER_CUT(2, 2, Disturbances::powerCut),
    LOSE_OFFSETS(6, 1, Disturbances::loseOffsets, "resolveRecoveryReport"),
    DAMAGE(5, 1, Disturbances::damage),
    RESTORE(6, 1, Disturbances::restore),
    FULL_DISK(6, 1, Space::fill),
    SHORT_DISK(5, 1, Space::shorten),
    AWAIT_RESULT_EXPIRY(8, 1, Space::awaitResultExpiry),
    AWAIT_EXPIRY(4, 1, Space::awaitExpiry);

    final int oneSeedIn;
    final int weight;
    final BiConsumer<Model, Dice> action;
    final List<String> calls;

    Operation(int oneSeedIn, int weight, BiConsumer<Model, Dice> action, String... calls) {
        this.oneSeedIn = oneSeedIn;
        this.weight = weight;
        this.action = action;
        this.calls = List.of(calls);
    }

    boolean needsMachine() {
        return compareTo(RACE) >= 0;
    }
}
