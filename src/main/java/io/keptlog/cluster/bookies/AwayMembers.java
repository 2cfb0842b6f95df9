// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import io.keptlog.domain.QuorumPolicy;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.bookkeeper.net.BookieId;

/**
 * Lets the ledgers of nodes go on without a member (docs/adr/0281). If no spare is there, an ensemble may name a listed node that
 * takes no writes now, because such a node always comes back. For separate bookies, this allows nothing. Thread-safe; asks nobody.
 */
public final class AwayMembers {
    private volatile Nodes nodes = new Nodes(List.of(), Long.MAX_VALUE);
    private volatile Set<BookieId> writable = Set.of();
    private volatile Set<BookieId> readOnly = Set.of();

    private record Nodes(List<String> listed, long lagMaxBytes) {}

    /**
     * @param listed the bookies of the nodes that run ZooKeeper
     * @param lagMaxBytes a member that has left this much more unanswered than the others gets no further entries for now
     */
    public void useNodes(List<String> listed, long lagMaxBytes) {
        nodes = new Nodes(List.copyOf(listed), lagMaxBytes);
    }

    /** From the watch of BookKeeper's client. */
    void registered(Set<BookieId> nowWritable, Set<BookieId> nowReadOnly) {
        writable = Set.copyOf(nowWritable);
        readOnly = Set.copyOf(nowReadOnly);
    }

    Set<BookieId> writable() {
        return writable;
    }

    /** Such a bookie always syncs its journal. */
    boolean isListed(String bookie) {
        return nodes.listed().contains(bookie);
    }

    /** Whether this is a node's bookie without a registration, which cannot be reached. */
    boolean isAway(BookieId bookie) {
        return !nodes.listed().isEmpty() && !writable.contains(bookie) && !readOnly.contains(bookie);
    }

    /** Whether one of these is a further node's and is away. Such a node need not come back, and no new ledger names it. */
    public boolean includeFurtherNodeAway(List<String> ensemble) {
        return ensemble.stream().anyMatch(bookie -> !isListed(bookie) && isAway(BookieId.parse(bookie)));
    }

    boolean areAllowed() {
        return !nodes.listed().isEmpty();
    }

    long lagMaxBytes() {
        return nodes.lagMaxBytes();
    }

    /** How many places of a new ensemble can go to members that are not among these bookies. */
    int places(QuorumPolicy policy, Set<String> usable) {
        return (int) others(usable).limit(policy.awayMax()).count();
    }

    /** These bookies, filled up with listed ones. Call it only if there are enough {@link #places}. */
    List<String> ensemble(QuorumPolicy policy, Set<String> usable) {
        return Stream.concat(usable.stream(), others(usable))
                .limit(policy.ensembleSize())
                .toList();
    }

    private Stream<String> others(Set<String> usable) {
        return nodes.listed().stream().filter(bookie -> !usable.contains(bookie));
    }
}
