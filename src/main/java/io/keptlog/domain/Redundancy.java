// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Whether a cluster could lose any one machine now, without losing a message or the service.
 *
 * @param nodes empty if ZooKeeper and the bookies run separately
 * @param reasons sentences that say why it could not, and then which absent nodes an upgrade waits for
 * @param oldestCheck how long ago the copy was read that has waited longest; null if that is not known
 * @param healing null unless copies are being restored
 */
public record Redundancy(
        boolean canLoseOne,
        List<NodeRoles> nodes,
        List<String> reasons,
        @Nullable Duration oldestCheck,
        ClusterView.@Nullable Healing healing) {

    public record NodeRoles(String name, RoleState zooKeeper, RoleState bookie, RoleState broker) {}

    /** Replies have these names in lower case. */
    public enum RoleState {
        UP(true),
        LEADER(true),
        FOLLOWER(true),
        /** The node is not meant to have this role. */
        NONE(true),
        READ_ONLY(false),
        DOWN(false),
        /** The broker that answers is cut off. */
        UNKNOWN(false);

        private final boolean good;

        RoleState(boolean good) {
            this.good = good;
        }

        public boolean isGood() {
            return good;
        }
    }
}
