// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.claims.GroupStart;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.read.OffsetService;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.time.InstantSource;
import java.util.function.ToLongFunction;

/** Moves a group in all partitions, which ends its open claims. It is not atomic: after an error some partitions may have moved, and the call can be repeated. */
public final class GroupReset {
    private static final String TO = "to";

    private final GroupService groups;
    private final OffsetService offsets;
    private final OpenLogs openLogs;
    private final InstantSource clock;
    private final Duration timeout;

    public GroupReset(
            GroupService groups, OffsetService offsets, OpenLogs openLogs, InstantSource clock, Duration timeout) {
        this.groups = groups;
        this.offsets = offsets;
        this.openLogs = openLogs;
        this.clock = clock;
        this.timeout = timeout;
    }

    /** @param to as the option {@code start} */
    public void reset(GroupName name, String to, int userId) {
        groups.requireMayMove(name, userId);
        long micros = GroupOption.startMicros(to, TO, clock.instant(), ErrorCode.INVALID_FORMAT);
        // No offset can say "before the first message"; there the option decides.
        move(name, groups.startNoLaterThan(name, micros), log -> GroupStart.offset(micros, log));
    }

    /** Moves the group past every message that is visible now, whatever the clock says. */
    public void toEnd(GroupName name, int userId) {
        groups.requireMayMove(name, userId);
        move(name, groups.get(name.stream(), name.topic(), name.group()), log -> log.status()
                .visibleEnd());
    }

    private void move(GroupName name, GroupView group, ToLongFunction<PartitionLog> nextOffset) {
        for (PartitionSpec partition : group.topic().specs()) {
            PartitionLog log = openLogs.require(partition, Deadline.in(timeout), ErrorCode.TRANSIENT_NOT_ACCEPTED);
            long next = nextOffset.applyAsLong(log);
            var place = new OffsetService.Place(
                    name.stream(),
                    name.topic(),
                    ConsumerKey.Kind.CONSUMER_GROUP,
                    new Identifier.Numeric(group.id()),
                    partition.ref().partitionId(),
                    null);
            if (next > 0) {
                offsets.store(place, next - 1);
            } else {
                deleteIfStored(place);
            }
        }
    }

    private void deleteIfStored(OffsetService.Place place) {
        try {
            offsets.delete(place);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.CONSUMER_OFFSET_NOT_FOUND) {
                throw e;
            }
        }
    }
}
