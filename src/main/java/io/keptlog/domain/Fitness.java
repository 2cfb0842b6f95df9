// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.List;
import java.util.Optional;

/**
 * What is wrong with a node of a cluster, and what it may still do. Ownership, retention, health and the cluster's
 * status all ask this. Any finding turns the status red.
 */
public record Fitness(List<Finding> findings) {
    public static final Fitness FIT = new Fitness(List.of());

    /** @param text names the node, the cause and the next step */
    public record Finding(Cause cause, String text) {}

    public enum Duty {
        /** Have a share of the partitions. */
        OWN,
        /** Have partitions at all. While no broker has a share, those that may do this take them. */
        STAND_IN,
        /** Delete messages. */
        DELETE,
        /** Get requests from a load balancer. */
        SERVE
    }

    public enum Cause {
        /** Its locks end with its session, so it has nothing to hand over. */
        CUT_OFF("metadata store", Duty.DELETE, Duty.SERVE),
        CLOCK_WRONG("clock", Duty.OWN, Duty.DELETE, Duty.SERVE),
        /** Wrong, but no other broker has a share. It goes by the majority's time, so it can stand in. */
        CLOCK_WRONG_AND_ALONE("clock", Duty.OWN, Duty.DELETE),
        /** No majority of the clocks has agreed since it started. That may be so on all nodes, so it can stand in. */
        CLOCK_UNCONFIRMED("clock", Duty.OWN, Duty.DELETE),
        /**
         * Unconfirmed, and another broker is the safer owner. One that has a share knows the majority's time. If none
         * has, the latest clock is safest: a date that is too early lets retention delete a new message, and one that
         * is too late does not.
         */
        CLOCK_DOUBTED("clock", Duty.OWN, Duty.STAND_IN, Duty.DELETE, Duty.SERVE),
        /** Its broker does not use that disk, and deleting is the cure. */
        DISK_LOW("disk"),
        DISK_SLOW("disk"),
        /** Its open connections still work, and the others may have the same fault. */
        CERTIFICATE_INVALID("certificate"),
        /** The catalog has a format that its release does not know. */
        CATALOG_UNREADABLE("catalog", Duty.OWN, Duty.STAND_IN, Duty.DELETE, Duty.SERVE),
        /** Another broker runs a release that does not know the catalog's format. */
        PEER_TOO_OLD("catalog"),
        PEER_SILENT("network"),
        /** Most of the others cannot call it. It can still pass requests on to them. */
        UNREACHABLE("network", Duty.OWN),
        /** It cannot call most of the others, but has kept its session, as ZooKeeper's leader does. */
        ISOLATED("network", Duty.OWN, Duty.SERVE);

        private final String component;

        @SuppressWarnings("ImmutableEnumChecker") // List.of is immutable.
        private final List<Duty> bars;

        Cause(String component, Duty... bars) {
            this.component = component;
            this.bars = List.of(bars);
        }

        /** As in a {@link Fault}. */
        public String component() {
            return component;
        }
    }

    public boolean has(Cause cause) {
        return findings.stream().anyMatch(finding -> finding.cause == cause);
    }

    /** Empty if the node may do this. */
    public Optional<Finding> against(Duty duty) {
        return findings.stream()
                .filter(finding -> finding.cause.bars.contains(duty))
                .findFirst();
    }
}
