// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

/** The steps in which the stored formats have grown. A cluster takes a step when all of its brokers know it, and one node when it starts. */
public enum Format {
    /** Data directory 2: records have attributes, frames have idempotency keys and compression, and groups have options and claims. */
    EVENTS(3),
    /** Data directory 3: events have a time of delivery, groups have parked jobs, and topics have inboxes. */
    JOBS(4),
    /** Data directory 4: groups can be queues, users have access keys, and waiting jobs outlive their segments. */
    QUEUES(5),
    /** Data directory 5: queues have move tasks, and the attributes of their messages may be as large as a message. In a cluster, claims share ledger entries. */
    MOVE_TASKS(6),
    /** Data directory 6: dead letters have an owner and an origin, and groups store their start and their balance. */
    BALANCES(7),
    /** Data directory 7: streams have SNS topics, users have identities, and the catalog has the keys of issuers. */
    SNS(8),
    /** Data directory 8: groups store how their jobs have ended, and topics have schedules. */
    JOB_HISTORY(9),
    /**
     * Data directory 9: groups keep the results of jobs in a hidden log and can cancel running jobs, and schedules can
     * name a task.
     */
    RESULTS(10),
    /**
     * Data directory 10: users can have {@code manage_jobs}, schedules store who has declared them, and groups store
     * when their jobs have ended.
     */
    MANAGE_JOBS(11);

    private final int catalogVersion;

    Format(int catalogVersion) {
        this.catalogVersion = catalogVersion;
    }

    /** The first version of a cluster's catalog that has this step. */
    public int catalogVersion() {
        return catalogVersion;
    }
}
