// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static org.apache.zookeeper.server.util.ZxidUtils.makeZxid;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.node.NodeState.Repair;
import io.keptlog.cluster.support.NodeAddress;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.jute.Record;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooDefs.OpCode;
import org.apache.zookeeper.server.DataTree;
import org.apache.zookeeper.server.Request;
import org.apache.zookeeper.server.persistence.FileTxnSnapLog;
import org.apache.zookeeper.txn.CreateTxn;
import org.apache.zookeeper.txn.SetDataTxn;
import org.apache.zookeeper.txn.TxnDigest;
import org.apache.zookeeper.txn.TxnHeader;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each transaction creates the value {@code /data/EPOCH.COUNTER}, so the names tell which of them a server has. */
class LogRepairTest {
    private static final int DIGEST_VERSION = 2;

    private NodeSettings settings;
    private NodeDirectory directory;
    private FileTxnSnapLog files;

    /** What the leader has applied. */
    private final List<Request> history = new ArrayList<>();

    @BeforeEach
    void aServerHasJoined(@TempDir Path root) throws IOException {
        List<NodeAddress> nodes = NodeAddress.parseAll("a:3100,b:3100,c:3100");
        settings =
                new NodeSettings(nodes, nodes.getFirst(), root, root.resolve("journal"), Duration.ofSeconds(4), 0, 0);
        directory = new NodeDirectory(settings);
        directory.claim();
        files = open();
        files.save(new DataTree(), new ConcurrentHashMap<>(), false);
        Files.writeString(epochFile(), "9");
        log(propose(1, 1, OpCode.create, creation("/data")));
        log(propose(1, 2, OpCode.create, creation("/node-a:3100")));
    }

    @AfterEach
    void close() throws IOException {
        files.close();
        directory.close();
    }

    @Test
    void aSoundLogAndATornEndAreLeftToZooKeeper() throws IOException {
        create(1, 3, 4);
        create(2, 1);
        assertThat(find()).isNull();

        damageEndAndRestart();
        assertThat(find()).isNull();
    }

    @Test
    void whatFollowsATornRecordComesBack() throws IOException {
        create(1, 3, 4);
        create(2, 1, 2);
        tearAt(1, 4);
        assertThat(loaded()).containsExactly("1.3");

        assertThat(repair()).isEqualTo(Repair.RECOVERED);

        assertThat(loaded()).containsExactlyInAnyOrder("1.3", "1.4", "2.1", "2.2");
        assertThat(epochFile()).hasContent("9");
        assertThat(directory.transactionLog().resolve("damaged-200000002/log.100000001"))
                .exists();
        assertThat(find()).isNull();
    }

    @Test
    void aHiddenProposalThatWasNeverCommittedStaysOut() throws IOException {
        create(1, 3, 4, 5, 6);
        history.subList(4, 6).clear();
        create(2, 1, 2);
        tearAt(1, 4);

        repair();

        assertThat(loaded()).containsExactlyInAnyOrder("1.3", "1.4", "2.1", "2.2");
    }

    @Test
    void nothingIsAppliedBehindAMissingTransaction() throws IOException {
        create(1, 3);
        propose(1, 4, OpCode.create, creation("/data/1.4"));
        create(1, 5);

        repair();

        assertThat(loaded()).containsExactly("1.3");
        assertThat(epochFile()).as("it must not win an election").hasContent("1");
    }

    @Test
    void aMissingEndOfAnEpochShowsInTheDigest() throws IOException {
        create(1, 3, 4);
        propose(1, 5, OpCode.create, creation("/data/1.5"));
        create(2, 1);
        tearAt(1, 4);

        repair();

        assertThat(loaded()).containsExactlyInAnyOrder("1.3", "1.4");
    }

    @Test
    void aDamagedLastRecordOfAnEpochIsNotTakenForATornOne() throws IOException {
        create(1, 3, 4);
        damageEndAndRestart();
        create(2, 1);
        assertThat(loaded()).as("a state that no server has had").containsExactlyInAnyOrder("1.3", "2.1");

        repair();

        assertThat(loaded()).containsExactly("1.3");
        assertThat(epochFile()).as("it must not win an election").hasContent("1");
    }

    @Test
    void aTornEndOfAnEarlierEpochIsLeftToZooKeeper() throws IOException {
        create(1, 3, 4);
        damageEndAndRestart();
        history.removeLast();
        create(2, 1);

        assertThat(find()).isNull();
    }

    private void damageEndAndRestart() throws IOException {
        files.close();
        Path log = EmbeddedZooKeeper.filesIn(directory.transactionLog()).resolve("log.100000001");
        byte[] bytes = Files.readAllBytes(log);
        bytes[new String(bytes, StandardCharsets.ISO_8859_1).lastIndexOf('B')] = 0;
        Files.write(log, bytes);
        files = open();
    }

    @Test
    void aLaterHistoryThatHasForgottenThisNodesBeatIsDropped() throws IOException {
        forkAfterATornBeat();

        assertThat(repair()).isEqualTo(Repair.REWOUND);

        assertThat(loaded()).containsExactlyInAnyOrder("1.3", "1.5");
        assertThat(epochFile()).hasContent("1");
        assertThat(LogRepair.noted(directory)).isEqualTo(Repair.REWOUND);
        LogRepair.forget(directory);
        assertThat(LogRepair.noted(directory)).isNull();
    }

    @Test
    void aLaterHistoryInWhichThisNodeHasServedStays() throws IOException {
        forkAfterATornBeat();
        beat(2, 2);

        assertThat(repair()).isEqualTo(Repair.RECOVERED);

        assertThat(loaded()).containsExactlyInAnyOrder("1.3", "2.1");
    }

    private void forkAfterATornBeat() throws IOException {
        create(1, 3);
        beat(1, 4);
        create(1, 5);
        tearAt(1, 4);
        history.subList(3, 5).clear();
        create(2, 1);
        files.save(tree(), new ConcurrentHashMap<>(), false);
    }

    private void beat(int epoch, int counter) throws IOException {
        log(propose(epoch, counter, OpCode.setData, new SetDataTxn("/node-a:3100", new byte[0], 1)));
        directory.write(directory.snapshots().resolve("heartbeat"), new Heartbeat.Beat(1, makeZxid(epoch, counter)));
    }

    private void create(int epoch, int... counters) throws IOException {
        for (int counter : counters) {
            log(propose(epoch, counter, OpCode.create, creation("/data/" + epoch + "." + counter)));
        }
    }

    private static CreateTxn creation(String path) {
        return new CreateTxn(path, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, false, -1);
    }

    private Request propose(int epoch, int counter, int type, Record change) {
        long zxid = makeZxid(epoch, counter);
        var request = new Request(1, 1, type, new TxnHeader(1, 1, zxid, 1, type), change, zxid);
        history.add(request);
        request.setTxnDigest(new TxnDigest(DIGEST_VERSION, tree().getTreeDigest()));
        return request;
    }

    private DataTree tree() {
        var tree = new DataTree();
        history.forEach(request -> tree.processTxn(request.getHdr(), request.getTxn()));
        return tree;
    }

    private void log(Request request) throws IOException {
        files.append(request);
        files.commit();
    }

    /** The server is restarted after it, and begins a new file. */
    private void tearAt(int epoch, int counter) throws IOException {
        files.close();
        TornLogs.tearAt(directory.transactionLog(), makeZxid(epoch, counter));
        files = open();
    }

    private FileTxnSnapLog open() throws IOException {
        return new FileTxnSnapLog(
                directory.transactionLog().toFile(), directory.snapshots().toFile());
    }

    private Path epochFile() {
        return EmbeddedZooKeeper.filesIn(directory.snapshots()).resolve("currentEpoch");
    }

    private LogRepair find() throws IOException {
        return LogRepair.find(
                directory, new Heartbeat(directory, new SyncTimer(Duration.ofMinutes(1)), settings.self()));
    }

    private Repair repair() throws IOException {
        LogRepair repair = find();
        repair.apply();
        return repair.kind();
    }

    /** As ZooKeeper itself reads the files. */
    private Set<String> loaded() throws IOException {
        var tree = new DataTree();
        open().restore(tree, new ConcurrentHashMap<>(), (header, change, digest) -> {});
        return tree.getNode("/data").getChildren();
    }
}
