// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static io.keptlog.cluster.node.NodeState.Phase.ELECTING;
import static io.keptlog.cluster.node.NodeState.Phase.JOINED;
import static io.keptlog.cluster.node.NodeState.Phase.WAITING;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.node.NodeState.Repair;
import io.keptlog.cluster.support.NodeAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StartRulesTest {
    @ParameterizedTest
    @CsvSource({
        "empty, empty empty,         0, ELECT, ''",
        "empty, empty silent,      999, WAIT, Node n2:3100 does not answer",
        "empty, empty joined,      999, WAIT, restore the archive",
        "new,   empty empty,       999, WAIT, Node n1:3100 is empty",
        "empty, joined silent,     999, WAIT, this node is not one of them",
        "empty, joined joined,     999, JOIN, ''",
        "empty, old new,           999, WAIT, ''",
        "old,   joined joined,       0, JOIN, ''",
        "old,   electing electing, 999, JOIN_OR_ELECT, ''",
        "old,   old new,           999, WAIT, Node n2:3100 has newer data",
        "old,   electing new,      999, WAIT, Node n2:3100 has newer data",
        "new,   old empty,           0, ELECT, ''",
        "new,   old silent,          0, WAIT, may have the newest data",
        "new,   old silent,         20, ELECT, ''",
        "old,   joined silent,       0, ELECT, ''",
        "new,   foreign silent,      0, REFUSE, belongs to another cluster",
        "new,   otherList otherList, 0, REFUSE, has keptlog.cluster.nodes=others",
        "empty, empty otherList,   999, WAIT, has keptlog.cluster.nodes=others",
        "new,   joined foreign,      0, ELECT, ''",
        "new,   recovered silent,   20, ELECT, ''",
        "new,   rewound rewound,   999, WAIT, recovered changes that the others have forgotten",
        "new,   rewound silent,    999, WAIT, recovered changes that the others have forgotten",
        "new,   rewound old,         0, ELECT, ''",
        "new,   rewoundElecting rewoundElecting, 999, JOIN, ''",
        "rewound,   new silent,          999, WAIT, has no majority",
        "rewound,   joined joined,       999, JOIN, ''",
        "rewound,   rewound joined,      999, WAIT, Restart that node",
        "recovered, rewoundElecting new,   0, ELECT, ''",
        "empty, joined joined empty silent,  999, WAIT, needs 3 listed nodes",
        "empty, joined joined joined empty,    0, JOIN, ''"
    })
    void decides(String own, String others, int seconds, StartRules.Step step, String reason) {
        List<String> kinds = List.of((own + " " + others).split(" "));
        List<NodeAddress> nodes = IntStream.range(0, kinds.size())
                .mapToObj(i -> new NodeAddress("n" + i, 3100))
                .toList();
        NodeState self = state(nodes.getFirst(), own);
        var answers = new HashMap<NodeAddress, NodeAnswer>();
        for (int i = 1; i < nodes.size(); i++) {
            answers.put(
                    nodes.get(i),
                    kinds.get(i).equals("silent")
                            ? new NodeAnswer.Silent("does not answer")
                            : NodeAnswer.compare(self, nodes.get(i), state(nodes.get(i), kinds.get(i))));
        }
        var settings = new NodeSettings(
                nodes, nodes.getFirst(), Path.of("data"), Path.of("journal"), Duration.ofSeconds(4), 0, 0);

        var decision = StartRules.decide(settings, self, answers, Duration.ofSeconds(seconds));

        assertThat(decision.step()).isEqualTo(step);
        assertThat(decision.reason()).contains(reason);
    }

    private static NodeState state(NodeAddress node, String kind) {
        String name = node.toString();
        return switch (kind) {
            case "empty" -> new NodeState(name, "list", null, false, 0, WAITING, null, null);
            case "old" -> new NodeState(name, "list", "ours", true, 1, WAITING, null, null);
            case "new" -> new NodeState(name, "list", "ours", true, 2, WAITING, null, null);
            case "electing" -> new NodeState(name, "list", "ours", true, 1, ELECTING, null, null);
            case "joined" -> new NodeState(name, "list", "ours", true, 2, JOINED, null, null);
            case "foreign" -> new NodeState(name, "list", "theirs", true, 2, JOINED, null, null);
            case "otherList" -> new NodeState(name, "others", null, false, 0, WAITING, null, null);
            case "recovered" -> new NodeState(name, "list", "ours", true, 1, WAITING, Repair.RECOVERED, null);
            case "rewound" -> new NodeState(name, "list", "ours", true, 1, WAITING, Repair.REWOUND, null);
            case "rewoundElecting" -> new NodeState(name, "list", "ours", true, 1, ELECTING, Repair.REWOUND, null);
            default -> throw new IllegalArgumentException(kind);
        };
    }
}
