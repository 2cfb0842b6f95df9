#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Follows the runbooks of docs/reference/separate.md and docs/reference/runbooks.md, with the configurations as they are written there, while messages are written all the time.

    mvn -DskipTests package && checks/compose.sh distribution && checks/runbooks.py [--older JAR] [--format-1 JAR] [--pulsar LIB]

With the previous release as the older jar, the cluster begins with that one, and the restart of its brokers is an upgrade. With a jar that has the catalog's
format 1, an upgrade from that after a full stop comes first.
With the directory of Pulsar's jars, a Pulsar broker uses the cluster before Keptlog arrives; it runs on the java of the path.
Each machine is a network namespace on this one, so it needs root, and about 6 GB of memory. It takes about ten minutes. At the end, every acknowledged
message must be there. Data and logs are in target/runbooks. JAVA_HOME must be a JDK 25.
"""
import argparse
import base64
import http.client
import json
import os
import re
import shutil
import signal
import subprocess
import threading
import time
import urllib.error
import urllib.request
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
WORK = ROOT / "target/runbooks"
JAVA = str(Path(os.environ.get("JAVA_HOME", "/usr")) / "bin/java")
BOOKKEEPER = str(ROOT / "target/compose/bin/bookkeeper")
BRIDGE = "keptlog-br"
LOGIN = "Basic " + base64.b64encode(b"root:runbook-pass-1").decode()
TOPIC = "/streams/shop/topics/orders"
PULSAR_TOPIC = "/persistent/public/default/other"
# Enough for each broker to get some.
PARTITIONS = 16


def run(*command, **options):
    return subprocess.run(command, check=True, capture_output=True, text=True, **options).stdout


def written(marker):
    """The properties block of docs/reference/separate.md that contains a marker."""
    blocks = re.findall(r"```properties\n(.*?)```", (ROOT / "docs/reference/separate.md").read_text(), re.S)
    return "".join(line.strip() + "\n" for line in next(b for b in blocks if marker in b).splitlines())


class Machine:
    all = []

    def __init__(self, name):
        self.name = name
        self.ip = f"10.77.0.{len(Machine.all) + 1}"
        self.disk = WORK / name
        self.process = None
        Machine.all.append(self)

    def connect(self):
        link = f"k{Machine.all.index(self)}"
        names = Path("/etc/netns") / self.namespace()
        names.mkdir(parents=True, exist_ok=True)
        (names / "hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{m.ip} {m.name}\n" for m in Machine.all))
        run("ip", "netns", "add", self.namespace())
        run("ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", self.namespace())
        run("ip", "link", "set", link, "master", BRIDGE, "up")
        for command in (["link", "set", "lo", "up"], ["addr", "add", self.ip + "/24", "dev", "eth0"], ["link", "set", "eth0", "up"]):
            run("ip", "-n", self.namespace(), *command)
        self.disk.mkdir(parents=True)

    def namespace(self):
        return "keptlog-" + self.name

    def here(self, text):
        """Gives a machine the disks that a configuration names."""
        return text.replace("/var/lib/", f"{self.disk}/").replace("/disks/", f"{self.disk}/")

    def command(self, *command, **environment):
        return {"args": ["ip", "netns", "exec", self.namespace(), *command], "env": {**os.environ, **environment}, "cwd": self.disk}

    def start(self, *command, **environment):
        with open(self.disk / "log", "ab") as log:
            self.process = subprocess.Popen(**self.command(*command, **environment), stdout=log, stderr=log)

    def stop(self, how=signal.SIGTERM):
        if self.process and self.process.poll() is None:
            self.process.send_signal(how)
            self.process.wait(60)


def call(path, body=None, broker=None, kind="application/json", headers=(), method=None):
    at = broker or next(b for b in brokers if b.process and b.process.poll() is None)
    request = urllib.request.Request(f"http://{at.ip}:3000{path}", body, {"Authorization": LOGIN, "Content-Type": kind, **dict(headers)}, method=method)
    with urllib.request.urlopen(request, timeout=20) as reply:
        text = reply.read()
        return json.loads(text) if reply.headers.get_content_type() == "application/json" and text else text


def until(what, condition, seconds=180):
    deadline = time.monotonic() + seconds
    while True:
        try:
            if condition():
                return
            why = "not yet"
        except (OSError, KeyError, StopIteration) as e:
            why = e
        if time.monotonic() > deadline:
            raise SystemExit(f"not within {seconds} s: {what} ({why})")
        time.sleep(0.5)


zookeepers = [Machine(f"zk-{i}") for i in (1, 2, 3)]
bookies = [Machine(f"bookie-{i}") for i in (1, 2, 3, 4, 5)]
recovery = Machine("recovery-1")
pulsar = Machine("pulsar-1")
brokers = [Machine(f"broker-{i}") for i in (1, 2)]


def start_zookeeper(machine):
    config = machine.here(written("server.1=zk-1"))
    data = machine.disk / "zookeeper"
    data.mkdir(exist_ok=True)
    (data / "myid").write_text(machine.name[-1])
    (machine.disk / "zoo.cfg").write_text(config + "admin.enableServer=false\n")
    machine.start(JAVA, "-Xmx128m", "-cp", f"{ROOT}/target/compose/lib/*", "org.apache.zookeeper.server.quorum.QuorumPeerMain", "zoo.cfg")


def bookie_conf(machine):
    conf = machine.disk / "bookie.conf"
    conf.write_text(machine.here(written("journalDirectories")).replace("bookie-1", machine.name))
    return str(conf)


def start_bookie(machine):
    machine.start(BOOKKEEPER, "bookie", BOOKIE_CONF=bookie_conf(machine), JAVA_HOME=str(Path(JAVA).parent.parent))


def start_autorecovery():
    recovery.start(BOOKKEEPER, "autorecovery", BOOKIE_CONF=bookie_conf(recovery), JAVA_HOME=str(Path(JAVA).parent.parent))


def shell(machine, *command):
    environment = {"BOOKIE_CONF": bookie_conf(machine), "JAVA_HOME": str(Path(JAVA).parent.parent)}
    done = subprocess.run(**machine.command(BOOKKEEPER, "shell", *command, **environment), capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, (done.stdout + done.stderr)[-4000:]


def start_broker(machine, jar=ROOT / "target/keptlog.jar"):
    block = re.search(r"```sh\n(export KEPTLOG_ROOT_USERNAME=root KEPTLOG_ROOT_PASSWORD=… .*?)```", (ROOT / "docs/reference/separate.md").read_text(), re.S)[1]
    settings = dict(re.findall(r"(KEPTLOG_\w+)=(\S+)", block.replace("broker-1", machine.name)))
    settings["KEPTLOG_ROOT_PASSWORD"] = "runbook-pass-1"
    machine.start(JAVA, "-Xmx400m", "-XX:TieredStopAtLevel=1", "-jar", os.path.abspath(jar), "--server.address=0.0.0.0", **settings)


def start_pulsar():
    java = ["java", "-Xmx400m", "-XX:TieredStopAtLevel=1", "-cp", os.path.abspath(options.pulsar) + "/*"]
    store = "zk:zk-1:2181,zk-2:2181,zk-3:2181"
    subprocess.run(**pulsar.command(*java, "org.apache.pulsar.PulsarClusterMetadataSetup", "--cluster", "shared", "--metadata-store", store,
                                    "--configuration-metadata-store", store, "--web-service-url", "http://pulsar-1:3000"),
                   check=True, capture_output=True, timeout=300)
    (pulsar.disk / "broker.conf").write_text(f"clusterName=shared\nmetadataStoreUrl={store}\nadvertisedAddress={pulsar.ip}\nwebServicePort=3000\n")
    pulsar.start(*java, "org.apache.pulsar.PulsarBrokerStarter", "--broker-conf", "broker.conf")
    until("Pulsar is ready", lambda: call("/admin/v2/brokers/leaderBroker", broker=pulsar))
    until("Pulsar has a topic", lambda: call(f"/admin/v2{PULSAR_TOPIC}", b"{}", pulsar, method="PUT") is not None)
    call(f"/admin/v2{PULSAR_TOPIC}/subscription/keeps", b"", pulsar, method="PUT")
    call("/topics" + PULSAR_TOPIC, b'{"messages": [{"payload": "of Pulsar"}]}', pulsar)


def ready(broker):
    return call("/actuator/health/readiness", broker=broker) is not None


def owned(names):
    owners = call("/cluster/partitions")
    return owners["without_owner"] == 0 and all(owners["owned"].get(n, 0) > 0 for n in names)


def bookie_is_well(machine):
    for one in call("/bookies"):
        if one["id"] == machine.name + ":3181":
            return one["status"] == "up" and one["writable"] and one["journal_sync"] == "synced" and one["under_replicated_ledgers"] == 0
    return False


class Writer(threading.Thread):
    """Writes numbers to all partitions, and remembers which were acknowledged."""

    def __init__(self):
        super().__init__(daemon=True)
        self.acknowledged = set()
        self.longest = 0
        self.running = True

    def run(self):
        number, last = 0, time.monotonic()
        while self.running:
            number += 1
            broker = brokers[number // PARTITIONS % 2]
            try:
                call(TOPIC + "/messages", str(number).encode(), broker, "application/octet-stream", {"Keptlog-Partition": str(number % PARTITIONS)}.items())
                self.acknowledged.add(number)
                self.longest = max(self.longest, time.monotonic() - last)
                last = time.monotonic()
            except OSError:
                time.sleep(0.05)


def has_given_up(bookie: Machine) -> bool:
    if bookie.process.poll() is not None:
        return True
    try:
        with urllib.request.urlopen(f"http://{bookie.ip}:8080/api/v1/bookie/state", timeout=5) as reply:
            return bool(json.load(reply)["shuttingDown"])
    except (OSError, http.client.HTTPException):
        # It is still starting, or just exiting.
        return False


class Supervisor(threading.Thread):
    """Starts bookies again that have given up."""

    def __init__(self, machines: list[Machine]) -> None:
        super().__init__(daemon=True)
        self.machines = machines
        self.ended = threading.Event()

    def run(self) -> None:
        while not self.ended.wait(1):
            for machine in self.machines:
                if has_given_up(machine):
                    print(f"{machine.name} has given up, and starts again", flush=True)
                    machine.stop(signal.SIGKILL)
                    start_bookie(machine)

    def end(self) -> None:
        self.ended.set()
        if self.is_alive():
            self.join(30)


def stored():
    found = set()
    for partition in range(PARTITIONS):
        at = 0
        while True:
            page = call(f"{TOPIC}/messages?partition_id={partition}&kind=offset&value={at}&count=1000")
            found.update(int(base64.b64decode(m["payload"])) for m in page["messages"])
            if not page["messages"]:
                break
            at = page["messages"][-1]["header"]["offset"] + 1
    return found


def write_everywhere(producer):
    """A message of an idempotent producer and a consumer offset in each partition."""
    for partition in range(PARTITIONS):
        headers = {"Keptlog-Partition": partition, "Keptlog-Producer-Id": producer, "Keptlog-Producer-Epoch": 1, "Keptlog-Producer-Sequence": 0}
        until("a message is stored", lambda: call(TOPIC + "/messages", b"0", None, "application/octet-stream", headers))
        offset = json.dumps({"consumer_id": producer, "partition_id": partition, "offset": 0}).encode()
        until("an offset is stored", lambda: call(TOPIC + "/consumer-offsets", offset, method="PUT") is not None)


def has_offset(consumer, partition):
    try:
        return bool(call(f"{TOPIC}/consumer-offsets?consumer_id={consumer}&partition_id={partition}"))
    except urllib.error.HTTPError as e:
        if e.code != 404:
            raise
        return False


def collect_garbage(bookie):
    """What a bookie does by itself every ten minutes."""
    url = f"http://{bookie.ip}:8080/api/v1/bookie/gc"
    until(bookie.name + " collects its garbage", lambda: urllib.request.urlopen(urllib.request.Request(url, b"", method="PUT"), timeout=20).read())
    until("the garbage is collected", lambda: b"false" in urllib.request.urlopen(url, timeout=20).read())


def runbook(title):
    def register(steps):
        begin = time.monotonic()
        writer.longest = 0
        steps()
        print(f"{title}: {time.monotonic() - begin:.0f} s, at most {writer.longest:.1f} s without an acknowledgement", flush=True)
    return register


writer = Writer()
supervisor = Supervisor(bookies[1:])


def deploy():
    for machine in zookeepers:
        start_zookeeper(machine)
    shell(bookies[0], "initnewcluster")
    for machine in bookies[:4]:
        start_bookie(machine)
    start_autorecovery()
    if options.pulsar:
        start_pulsar()
    for machine in brokers:
        start_broker(machine, options.format_1 or options.older)
        if options.format_1:
            # In those versions, two first starts must not overlap.
            until("it is ready", lambda: ready(machine))
    until("all brokers are ready", lambda: all(ready(b) for b in brokers))
    until("all bookies are up and synced", lambda: all(bookie_is_well(b) for b in bookies[:4]))
    until("all brokers are listed", lambda: len(call("/cluster/metadata")["nodes"]) == 2)
    call("/streams", b'{"name": "shop", "options": {"ensemble_size": "3", "write_quorum": "3", "ack_quorum": "2"}}')
    call("/streams/shop/topics", json.dumps({
        "name": "orders", "partitions_count": PARTITIONS, "compression_algorithm": "none", "message_expiry": 0, "max_topic_size": 0,
        "options": {"durability": "persisted"}}).encode())


def follow():
    begin = time.monotonic()
    deploy()
    print(f"Deploy: {time.monotonic() - begin:.0f} s", flush=True)
    writer.start()
    until("messages are acknowledged", lambda: len(writer.acknowledged) > 20)

    if options.format_1:
        @runbook("Upgrade from format 1")
        def _():
            for broker in brokers:
                broker.stop()
            for broker in brokers:
                start_broker(broker, options.older)
            until("all brokers are ready", lambda: all(ready(b) for b in brokers))
            write_everywhere(4)

    until("every partition has an owner", lambda: owned(["broker-1", "broker-2"]))

    @runbook("Restart brokers")
    def _():
        for broker in brokers:
            broker.stop()
            start_broker(broker)
            until(broker.name + " is ready", lambda: ready(broker))
            until(broker.name + " owns partitions again", lambda: owned([broker.name]))

    if options.pulsar:
        @runbook("Use an existing Pulsar cluster")
        def _():
            call("/admin/v2/bookies/racks-info/bookie-1:3181?group=default", b'{"rack": "rack-a"}', pulsar)
            until("Keptlog knows Pulsar's rack", lambda: "rack-a" in json.dumps(call("/bookies")))
            call("/bookies/bookie-2:3181/rack", b'{"rack": "rack-b"}', method="PUT")
            until("Pulsar knows Keptlog's rack", lambda: "rack-b" in json.dumps(call("/admin/v2/bookies/racks-info", broker=pulsar)))
            call(f"/admin/v2{PULSAR_TOPIC}/unload", b"", pulsar, method="PUT")
            with urllib.request.urlopen(f"http://{pulsar.ip}:3000/admin/v2{PULSAR_TOPIC}/subscription/keeps/position/1", timeout=20) as reply:
                assert b"of Pulsar" in reply.read()
            pulsar.stop()

    @runbook("Restart a bookie")
    def _():
        bookies[3].stop()
        start_bookie(bookies[3])
        until("it is well", lambda: bookie_is_well(bookies[3]))

    @runbook("Replace a bookie")
    def _():
        start_bookie(bookies[4])
        until("the new bookie is listed", lambda: bookie_is_well(bookies[4]))
        assert call("/bookies/bookie-1:3181/decommission-check")["safe"]
        bookies[0].stop()
        shell(bookies[4], "decommissionbookie", "-bookieid", "bookie-1:3181")

    @runbook("Replace a disk of a bookie")
    def _():
        bookies[1].stop(signal.SIGKILL)
        shutil.rmtree(bookies[1].disk / "journal")
        start_bookie(bookies[1])
        assert bookies[1].process.wait(60) != 0, "a bookie without its journal must not start"
        until("it is away", lambda: all(one["status"] == "away" for one in call("/bookies") if one["id"] == "bookie-2:3181"))
        shell(bookies[4], "decommissionbookie", "-bookieid", "bookie-2:3181")
        shutil.rmtree(bookies[1].disk / "ledgers")
        start_bookie(bookies[1])
        until("it is well", lambda: bookie_is_well(bookies[1]))

    @runbook("Lose a broker")
    def _():
        brokers[0].stop(signal.SIGKILL)
        until("the other broker has everything", lambda: call("/cluster/partitions")["owned"] == {"broker-2": PARTITIONS})
        start_broker(brokers[0])
        until("it is ready", lambda: ready(brokers[0]))

    @runbook("ZooKeeper loses its quorum, and one server its disk")
    def _():
        for machine in zookeepers[1:]:
            machine.stop(signal.SIGKILL)
        time.sleep(15)
        # A bookie may give up when its session ends. This one always does.
        bookies[4].stop(signal.SIGKILL)
        supervisor.start()
        shutil.rmtree(zookeepers[2].disk / "zookeeper")
        for machine in zookeepers[1:]:
            start_zookeeper(machine)
        until("every partition has an owner", lambda: owned(["broker-1", "broker-2"]))
        count = len(writer.acknowledged)
        until("messages are acknowledged", lambda: len(writer.acknowledged) > count + 20)

    @runbook("Most ZooKeeper servers lose their data")
    def _():
        for machine in zookeepers:
            machine.stop(signal.SIGKILL)
        for machine in zookeepers[1:]:
            shutil.rmtree(machine.disk / "zookeeper/version-2")
            shutil.copytree(zookeepers[0].disk / "zookeeper/version-2", machine.disk / "zookeeper/version-2")
        for machine in zookeepers:
            start_zookeeper(machine)
        until("every partition has an owner", lambda: owned(["broker-1", "broker-2"]))
        write_everywhere(1)
        until("all bookies are well", lambda: all(bookie_is_well(b) and not has_given_up(b) for b in bookies[1:]))

    @runbook("Back up and restore the catalog")
    def _():
        backup = WORK / "backup"
        backed_up = set(writer.acknowledged)
        run("sh", "-c", f"mkdir {backup} && cp -r {zookeepers[0].disk}/zookeeper/version-2 {backup}/"
            f" && cp {zookeepers[0].disk}/zookeeper/version-2/log.* {backup}/version-2/")
        # The cluster goes on: partitions move and get new ledgers, and the bookies delete ledgers that the backup names.
        brokers[0].stop()
        write_everywhere(2)
        # Only messages that all consumers have read can be deleted.
        for one in call(TOPIC + "/consumers")["consumers"]:
            if one["partition_id"] == 0:
                caught_up = {"consumer_id": one["consumer_id"], "partition_id": 0, "offset": one["current_offset"]}
                call(TOPIC + "/consumer-offsets", json.dumps(caught_up).encode(), method="PUT")
        call(TOPIC + "/partitions/0?segments_count=1", method="DELETE")
        deleted = backed_up - stored()
        assert deleted
        for machine in bookies[1:]:
            collect_garbage(machine)
        supervisor.end()
        for machine in brokers + [recovery] + bookies + zookeepers:
            machine.stop()
        # As documented: when a broker stops, its partitions begin new ledgers, which the backup does not have.
        at_risk = writer.acknowledged - (backed_up - deleted)
        writer.acknowledged -= at_risk
        for machine in zookeepers:
            shutil.rmtree(machine.disk / "zookeeper/version-2")
            shutil.copytree(backup / "version-2", machine.disk / "zookeeper/version-2")
            start_zookeeper(machine)
        for machine in bookies[1:]:
            start_bookie(machine)
        for machine in brokers:
            start_broker(machine)
        until("all brokers are ready", lambda: all(ready(b) for b in brokers))
        until("every partition has an owner", lambda: owned(["broker-1", "broker-2"]))
        start_autorecovery()

        write_everywhere(3)
        without_messages = {number % PARTITIONS for number in at_risk - stored()}
        without_offsets = {p for p in range(PARTITIONS) if not has_offset(1, p)}
        reports = call("/recovery")
        assert any("ZooKeeper is older" in one["detail"] for one in reports), reports
        for found, partitions in (("missing_segment", without_messages), ("journal_damage", without_offsets)):
            assert partitions <= {one.get("partition_id") for one in reports if one["found"] == found}, (found, partitions, reports)
        print(f"Lost and reported: messages of {len(without_messages)} partitions, and the consumer offsets of {len(without_offsets)}")

    writer.running = False
    writer.join(30)
    missing = writer.acknowledged - stored()
    assert not missing, f"{len(missing)} acknowledged messages are lost, among them {sorted(missing)[:10]}"
    print(f"All {len(writer.acknowledged)} acknowledged messages are there.")


def clean():
    for machine in Machine.all:
        machine.stop(signal.SIGKILL)
        # A namespace, and with it its link, lives on while its sockets close.
        subprocess.run(["ip", "link", "delete", f"k{Machine.all.index(machine)}"], capture_output=True)
        subprocess.run(["ip", "netns", "delete", machine.namespace()], capture_output=True)
        shutil.rmtree(Path("/etc/netns") / machine.namespace(), ignore_errors=True)
    subprocess.run(["ip", "link", "delete", BRIDGE], capture_output=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--older", default=ROOT / "target/keptlog.jar")
    parser.add_argument("--format-1")
    parser.add_argument("--pulsar")
    options = parser.parse_args()
    clean()
    shutil.rmtree(WORK, ignore_errors=True)
    run("ip", "link", "add", BRIDGE, "type", "bridge")
    run("ip", "addr", "add", "10.77.0.254/24", "dev", BRIDGE)
    run("ip", "link", "set", BRIDGE, "up")
    try:
        for machine in Machine.all:
            machine.connect()
        follow()
    finally:
        supervisor.end()
        clean()
