// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.peer.BrokerQueries;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.PartitionOwners;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * Routes the calls of services to the broker that owns a partition. The owner checks its lease before and after a call,
 * because it answers from its memory, which is outdated if another broker has taken over during a pause. Thread-safe.
 */
public final class ClusterOwners implements PartitionOwners {
    private static final JsonMapper JSON = JsonMapper.shared();

    private final PartitionRouter router;
    private final ServedPartitions served;
    private final BrokerQueries queries;

    public ClusterOwners(PartitionRouter router, ServedPartitions served, BrokerQueries queries) {
        this.router = router;
        this.served = served;
        this.queries = queries;
    }

    private record Addressed(PartitionRef partition, long incarnation, JsonNode request) {}

    @Override
    public <Q, A> OwnerCall<Q, A> register(String name, Class<Q> request, Class<A> reply, Function<Q, A> here) {
        queries.serve(name, Addressed.class, asked -> {
            // The log is not needed. Asking for it throws unless this broker owns the partition.
            var _ = served.readableLog(asked.partition, asked.incarnation);
            return served.current(here.apply(JSON.treeToValue(asked.request, request)));
        });
        return (partition, asked, deadline) -> router.readFromOwner(
                partition,
                deadline,
                owned -> here.apply(asked),
                address -> queries.askOne(
                        address,
                        name,
                        new Addressed(partition.ref(), partition.incarnation(), JSON.valueToTree(asked)),
                        reply,
                        deadline));
    }
}
