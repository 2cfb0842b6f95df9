// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import io.keptlog.cluster.node.NodeAnswer.Agrees;
import io.keptlog.cluster.node.NodeAnswer.Differs;
import io.keptlog.cluster.node.NodeAnswer.Silent;
import io.keptlog.cluster.node.NodeState.Repair;
import io.keptlog.cluster.support.NodeAddress;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Decides when a node may start its ZooKeeper server (docs/adr/0240). A server with an empty or old disk has forgotten what it has acknowledged, and could
 * elect a leader that lacks it. This class has no I/O and no clock.
 */
final class StartRules {
    /** Nodes with data wait so long for one that may have newer data. */
    static final Duration WAIT_FOR_ALL = Duration.ofSeconds(20);

    private static final String SEE_REPAIR = " See docs/reference/nodes.md#a-damaged-zookeeper-log.";

    private static final Comparator<NodeState> AGE =
            Comparator.comparingLong(NodeState::zxid).thenComparing(NodeState::node);

    enum Step {
        /** Start, and take part in an election. */
        ELECT,
        /** Start after the others have committed a change without this node. Then a majority has all that it may have forgotten. */
        JOIN,
        /** As {@link #JOIN}, but if the others have no leader, they get this node's vote. */
        JOIN_OR_ELECT,
        WAIT,
        REFUSE
    }

    /** @param reason for the operator, if the node does not start now */
    record Decision(Step step, String reason) {}

    private StartRules() {}

    /** @param waited since a majority of the nodes has been answering */
    static Decision decide(
            NodeSettings settings, NodeState own, Map<NodeAddress, NodeAnswer> answers, Duration waited) {
        List<NodeState> others = agreeing(answers);
        String problems = problems(answers);
        if (isOutvoted(settings, answers, others)) {
            return new Decision(Step.REFUSE, "This node does not fit the others, and has changed nothing." + problems);
        }
        boolean all = others.size() == answers.size();
        boolean patient = waited.compareTo(WAIT_FOR_ALL) < 0;
        boolean isNew = own.cluster() == null && others.stream().allMatch(other -> other.cluster() == null);
        if (isNew && all && settings.runsZooKeeper()) {
            return new Decision(Step.ELECT, "");
        }
        List<NodeState> rivals = rivals(own, others);
        if (others.stream().filter(NodeState::votes).count() >= settings.majority()) {
            return new Decision(
                    own.hasVoted() && !patient && rivals.isEmpty() ? Step.JOIN_OR_ELECT : Step.JOIN,
                    "The other nodes have no ZooKeeper leader yet." + problems);
        }
        if (isNew) {
            return new Decision(
                    Step.WAIT,
                    "This node is empty. It needs a running cluster, or all listed nodes to form a new one."
                            + problems);
        }
        List<NodeState> withData = others.stream()
                .filter(other -> (other.hasVoted() || other.votes()) && !rivals.contains(other))
                .toList();
        if (!rivals.isEmpty() && withData.size() + 1 < settings.majority()) {
            return new Decision(
                    Step.WAIT,
                    "Some nodes have recovered changes that the others have forgotten, and this node's side has no"
                            + " majority." + problems + SEE_REPAIR);
        }
        Optional<NodeState> voter = rivals.stream().filter(NodeState::votes).findFirst();
        if (own.repair() != null && voter.isPresent()) {
            return new Decision(
                    Step.WAIT,
                    "This node has recovered changes that node " + voter.get().node()
                            + " has forgotten. Restart that node, so that it does not win the election." + SEE_REPAIR);
        }
        if (!own.hasVoted() || withData.size() + 1 < settings.majority()) {
            return new Decision(
                    Step.WAIT,
                    "The cluster needs " + settings.majority() + " listed nodes that have their data"
                            + (own.hasVoted() ? "." : ", and this node is not one of them.") + problems
                            + " If their disks are lost, restore the archive into a new cluster (docs/reference/runbooks.md).");
        }
        if (!all && patient && others.stream().noneMatch(NodeState::votes)) {
            return new Decision(
                    Step.WAIT,
                    "A missing node may have the newest data, so it gets " + WAIT_FOR_ALL.toSeconds() + " s."
                            + problems);
        }
        return withData.stream()
                .filter(other -> other.phase() == NodeState.Phase.WAITING && AGE.compare(other, own) > 0)
                .max(AGE)
                .map(newer -> new Decision(Step.WAIT, "Node " + newer.node() + " has newer data, and starts first."))
                .orElse(new Decision(Step.ELECT, ""));
    }

    /**
     * The nodes with which this one must not hold an election. A history that began without the end of a damaged log has
     * the higher epoch, so it would win against the repaired one.
     */
    private static List<NodeState> rivals(NodeState own, List<NodeState> others) {
        boolean forked =
                own.repair() == Repair.REWOUND || others.stream().anyMatch(other -> other.repair() == Repair.REWOUND);
        return others.stream()
                .filter(other -> forked && (other.repair() == null) != (own.repair() == null))
                .toList();
    }

    static List<NodeState> agreeing(Map<NodeAddress, NodeAnswer> answers) {
        return answers.values().stream()
                .flatMap(answer -> answer instanceof Agrees agrees ? Stream.of(agrees.state()) : Stream.empty())
                .toList();
    }

    /** One node with wrong settings must not end the start of the others. */
    private static boolean isOutvoted(
            NodeSettings settings, Map<NodeAddress, NodeAnswer> answers, List<NodeState> agreeing) {
        List<Differs> differing = answers.values().stream()
                .filter(Differs.class::isInstance)
                .map(Differs.class::cast)
                .toList();
        return differing.size() >= settings.majority()
                || (differing.stream().anyMatch(Differs::joined)
                        && (!settings.runsZooKeeper() || agreeing.stream().noneMatch(NodeState::votes)));
    }

    /** One sentence for each node that cannot vote, with a space before it. */
    static String problems(Map<NodeAddress, NodeAnswer> answers) {
        var text = new StringBuilder();
        new TreeMap<>(answers).forEach((node, answer) -> {
            String problem = switch (answer) {
                case Silent silent -> silent.why();
                case Differs differs -> differs.why();
                case Agrees agrees ->
                    agrees.state().hasVoted() || agrees.state().votes() ? null : "is empty";
            };
            if (problem != null) {
                text.append(" Node ").append(node).append(' ').append(problem).append('.');
            }
        });
        return text.toString();
    }
}
