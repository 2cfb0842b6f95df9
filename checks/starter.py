#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Uses the Spring Boot starter as a new project would.

  checks/starter.py            installs the server's jar and the libraries into the local Maven repository, with their tests, and then:
  checks/starter.py project    runs the first program of docs/spring.md, then builds and tests a copy of examples/spring outside the checkout, and runs it twice
  checks/starter.py quick      only builds the libraries and runs their tests, without Javadoc; it installs nothing

The service keeps its orders in PostgreSQL. While they flow, one run kills the server, and the service between its commits and their sends; the other
kills a broker of a cluster. Each committed order must be stored exactly once and charged, no other may be, and only unpaid ones may keep a reminder.
On Spring Boot 3, the starter must stop the guide's program and say what it needs.
Build the jar before: mvn -DskipTests package. Needs Python 3.15, PostgreSQL's programs and about 3 GB of memory.
After a failure, the logs stay in the directory it names.
"""
import base64
import contextlib
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

TOP = Path(__file__).resolve().parent.parent
JAR = TOP / "target/keptlog.jar"
WAIT_SECONDS = 300
ROUND = 42
QUICK = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
QUICK_HASHES = "-Dio.keptlog.test.password-iterations=10"
JAVA = str(Path(os.environ["JAVA_HOME"], "bin/java")) if os.environ.get("JAVA_HOME") else "java"
USER, PASSWORD = "root", "starter-check"
CLEAN = {name: value for name, value in os.environ.items() if not name.startswith(("KEPTLOG_", "IGGY_"))}
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def require(condition: object, problem: str) -> None:
    if not condition:
        raise AssertionError(problem)


def maven(directory: Path, *arguments: str) -> None:
    began = time.monotonic()
    command = ["mvn", "-B", "-ntp", *arguments]
    run = subprocess.run(command, cwd=directory, env=CLEAN, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=900, check=False)
    require(run.returncode == 0, f"{' '.join(command)} failed in {directory}:\n{run.stdout[-20_000:]}")
    tests = re.findall(r"Tests run: \d+, Failures: 0, Errors: 0, Skipped: \d+$", run.stdout, re.MULTILINE)
    print(f"{directory.name}: mvn {arguments[0]} took {time.monotonic() - began:.0f} s.", *tests, flush=True)


class Program(contextlib.AbstractContextManager["Program"]):
    """A process with its output in a file."""

    def __init__(self, command: list[str], log: Path, variables: dict[str, str], user: str | None = None) -> None:
        self.log = log
        with log.open("wb") as output:
            self.process = subprocess.Popen(command, cwd=log.parent, env=CLEAN | variables, stdin=subprocess.PIPE, stdout=output,
                                            stderr=subprocess.STDOUT, bufsize=0, start_new_session=True, user=user)

    def find(self, pattern: str) -> list[Any]:
        return re.findall(pattern, self.log.read_text(errors="replace"), re.MULTILINE)

    def wait(self, what: str, condition: Callable[[], object]) -> None:
        end = time.monotonic() + WAIT_SECONDS
        while not condition():
            require(self.process.poll() is None and time.monotonic() < end,
                    f"Waited in vain for {what}. The end of {self.log}:\n{self.log.read_text(errors='replace')[-4_000:]}")
            time.sleep(0.25)

    def kill(self) -> None:
        """Also kills its children."""
        if self.process.returncode is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait(WAIT_SECONDS)

    def __exit__(self, *_: object) -> None:
        self.kill()


def keptlog(log: Path, *arguments: str, more_variables: dict[str, str] | None = None) -> Program:
    """Starts from the cache that the system tests have trained, if it is up to date."""
    variables = {"KEPTLOG_ROOT_USERNAME": USER, "KEPTLOG_ROOT_PASSWORD": PASSWORD, "KEPTLOG_ALLOW_VOLATILE_DISK": "true"} | (more_variables or {})
    home = TOP / "target/system-tests/package-1"
    done = home.with_suffix(".done")
    if done.exists() and done.stat().st_mtime > JAR.stat().st_mtime:
        return Program([str(home / "runtime/bin/java"), *QUICK, QUICK_HASHES, f"@{home}/jvm.options", f"-XX:AOTCache={home}/server.aot",
                        "-jar", str(home / "app/keptlog.jar"), *arguments], log, variables)
    return Program([str(TOP / "bin/keptlog"), *arguments], log, variables | {"KEPTLOG_JAR": str(JAR), "JAVA_TOOL_OPTIONS": f"{QUICK[0]} {QUICK_HASHES}"})


def get(url: str) -> Any:
    """Waits while a partition has no owner."""
    login = "Basic " + base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()
    end = time.monotonic() + WAIT_SECONDS
    while True:
        try:
            with HTTP.open(urllib.request.Request(url, headers={"Authorization": login}), timeout=60) as reply:
                return json.load(reply)
        except urllib.error.HTTPError as e:
            if e.code != 503 or time.monotonic() > end:
                raise
            time.sleep(0.2)


def stored(url: str) -> list[tuple[str, int]]:
    """The type and the order of each event."""
    events: list[tuple[str, int]] = []
    cursor = ""
    while True:
        page = get(f"{url}/streams/shop/topics/customer-orders/events?limit=1000{cursor}")
        require(not page["gaps"], f"The topic has gaps: {page['gaps']}")
        if not page["events"]:
            return events
        events += [(event["headers"]["keptlog-task"], event["data"]["id"]) for event in page["events"]]
        cursor = "&cursor=" + page["cursor"]


def reminders(url: str) -> set[int]:
    """The orders that have a scheduled reminder."""
    orders: set[int] = set()
    cursor = ""
    while True:
        page = get(f"{url}/streams/tasks/topics/orders/consumer-groups/orders/jobs?state=scheduled&limit=100{cursor}")
        orders |= {int(job["job_options"]["replace"].removeprefix("order-")) for job in page["jobs"]}
        if not page.get("cursor"):
            return orders
        cursor = "&cursor=" + urllib.parse.quote(page["cursor"])


class Database:
    def __init__(self, programs: Path, port: int, name: str) -> None:
        self.programs, self.port, self.name = programs, port, name

    def sql(self, statement: str) -> list[int]:
        command = [str(self.programs / "psql"), "-XqAt", f"postgresql://shop@127.0.0.1:{self.port}/{self.name}", "-c", statement]
        return [int(row) for row in subprocess.run(command, text=True, stdout=subprocess.PIPE, timeout=WAIT_SECONDS, check=True).stdout.split()]

    def create(self, name: str) -> "Database":
        self.sql(f"create database {name}")
        return Database(self.programs, self.port, name)

    def unsent(self) -> int:
        return self.sql("select count(*) from event_publication where completion_date is null")[0]


@contextlib.contextmanager
def postgres(directory: Path) -> Iterator[Database]:
    found = shutil.which("initdb") or max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    if found is None:
        sys.exit("PostgreSQL's initdb is missing. On Debian: apt-get install postgresql")
    programs, data, port = Path(found).resolve().parent, directory / "postgres", free_port(30_000)
    data.mkdir()
    # PostgreSQL refuses to run as root.
    user = "nobody" if os.geteuid() == 0 else None
    if user:
        directory.chmod(0o711)
        shutil.chown(data, user)
    subprocess.run([programs / "initdb", "--no-sync", "--auth=trust", "--username=shop", "--locale=C", "--encoding=UTF8", data],
                   cwd=data, user=user, stdout=subprocess.DEVNULL, timeout=WAIT_SECONDS, check=True)
    command = [str(programs / "postgres"), "-D", str(data), "-h", "127.0.0.1", "-p", str(port), "-k", "", "-F"]
    with Program(command, directory / "postgres.log", {}, user) as server:
        try:
            server.wait("PostgreSQL", lambda: server.find("ready to accept connections"))
            yield Database(programs, port, "postgres")
        finally:
            # SIGKILL would leave its shared memory behind.
            server.process.send_signal(signal.SIGQUIT)
            server.process.wait(WAIT_SECONDS)


class Shop(contextlib.ExitStack):
    """The order service, through its restarts. Every seventh order is too large and rolls back; of the others, those with an odd id are paid."""

    def __init__(self, project: Path, database: Database, urls: list[str]) -> None:
        super().__init__()
        self.project, self.database, self.urls = project, database, urls
        self.runs: list[Program] = []
        self.ordered = 0

    def start(self) -> None:
        variables = {"KEPTLOG_CLIENT_URL": ",".join(self.urls), "KEPTLOG_CLIENT_USERNAME": USER, "KEPTLOG_CLIENT_PASSWORD": PASSWORD,
                     "SPRING_DATASOURCE_URL": f"jdbc:postgresql://127.0.0.1:{self.database.port}/{self.database.name}",
                     "SPRING_DATASOURCE_USERNAME": "shop"}
        command = [JAVA, *QUICK, "-jar", str(self.project / "target/orders-1.jar"), "--remind-after=1h", "--keptlog.client.modulith.resubmit-interval=1s"]
        self.runs.append(self.enter_context(Program(command, self.project.parent / f"orders-{self.database.name}-{len(self.runs)}.log", variables)))

    def said(self, what: str) -> set[int]:
        return {int(order) for run in self.runs for order in run.find(rf"^{what} (\d+)\b")}

    def order(self, until: str) -> None:
        """Places a round of orders, and returns when the service has said this about the one in the middle."""
        service = self.runs[-1]
        assert service.process.stdin
        for order in range(self.ordered, self.ordered + ROUND):
            payment = f"pay {order}\n" if order % 2 and order % 7 else ""
            service.process.stdin.write(f"order {order} {3 if order % 7 else 11}\n{payment}".encode())
        self.ordered += ROUND
        middle = self.ordered - ROUND // 2 + 1
        service.wait(f"'{until} {middle}'", lambda: middle in self.said(until))

    def verify(self, url: str) -> None:
        service, database, name = self.runs[-1], self.database, self.database.name
        service.wait("the last payment", lambda: self.ordered - 1 in self.said("committed: pay"))
        committed, paid = set(database.sql("select id from orders")), set(database.sql("select id from orders where paid"))
        refused = self.said("refused: order")
        require(refused and self.said("committed: order") <= committed and not refused & committed, f"{name}: the database contradicts the service.")
        service.wait("each committed order to be charged", lambda: committed <= self.said("charged:") and paid <= self.said("settled:"))
        service.wait("all publications to complete", lambda: database.unsent() == 0)
        # As if the service had died after each send, before it could record the receipt.
        database.sql("update event_publication set status = 'PROCESSING', completion_date = null")
        service.wait("all publications to be repeated", lambda: database.unsent() == 0)

        events = stored(url)
        expected = [("OrderPlaced", order) for order in committed] + [("OrderPaid", order) for order in paid]
        require(sorted(events) == sorted(expected),
                f"{name}: {len(expected)} events were committed, and {len(events)} stored. These are in only one: {set(events) ^ set(expected)}")
        require(all(events.index(("OrderPlaced", order)) < events.index(("OrderPaid", order)) for order in paid), f"{name}: a payment passed its order.")
        charged = set(database.sql("select order_id from charges"))
        require(charged == committed, f"{name}: charged but not committed: {charged - committed}; committed but not charged: {committed - charged}")
        service.wait("only unpaid orders to have a reminder", lambda: reminders(url) == committed - paid)
        service.process.terminate()
        service.process.wait(WAIT_SECONDS)
        print(f"{name}: {len(committed)} committed orders were stored once and charged, and {len(refused)} rolled-back ones were not. "
              f"{len(paid)} reminders were cancelled.", flush=True)


def free_port(first: int) -> int:
    """Returns a port below the ephemeral range, so that no connection takes it while the server is down."""
    for port in range(first, first + 1_000):
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            return port
    raise OSError(f"No port from {first} to {first + 999} is free.")


def run_the_first_job_of_the_guide(outside: Path) -> None:
    """Builds the guide's first program with the guide's dependency alone, and runs it beside keptlog dev."""
    guide = (TOP / "docs/spring.md").read_text()
    dependency, source = re.findall(r"`(<dependency>.*?)`", guide)[0], re.findall(r"```java\n(.*?)```", guide, re.DOTALL)[0]
    project = outside / "first"
    (project / "src/main/java/demo").mkdir(parents=True)
    (project / "src/main/java/demo/First.java").write_text(source)
    pom = (TOP / "examples/spring/pom.xml").read_text().replace(">orders<", ">first<")
    (project / "pom.xml").write_text(re.sub(r"<dependency>.*</dependency>", dependency, pom, flags=re.DOTALL))
    maven(project, "package")
    port = free_port(29_000)
    with keptlog(outside / "dev.log", "dev", f"--port={port}") as server:
        server.wait("keptlog dev", lambda: server.find("^The console is at"))
        command = [JAVA, *QUICK, "-jar", str(project / "target/first-1.jar")]
        with Program(command, outside / "first.log", {"KEPTLOG_CLIENT_URL": f"http://127.0.0.1:{port}"}) as application:
            application.wait("the job's result", lambda: application.find("^5$"))
    refuse_spring_boot_3(project)


def refuse_spring_boot_3(project: Path) -> None:
    pom = project / "pom.xml"
    pom.write_text(re.sub(r"(starter-parent</artifactId>\s*<version>)[^<]*", r"\g<1>3.5.16", pom.read_text()))
    maven(project, "clean", "package")
    with Program([JAVA, *QUICK, "-jar", str(project / "target/first-1.jar")], project.parent / "boot-3.log", {}) as application:
        application.process.wait(WAIT_SECONDS)
        require(application.find("^keptlog-spring-boot-starter needs Spring Boot 4"), f"The starter does not say what it needs in {application.log}.")


def kill_the_server_and_the_service(project: Path, databases: Database) -> None:
    port = free_port(31_000)
    url = f"http://127.0.0.1:{port}"
    with contextlib.ExitStack() as running, Shop(project, databases.create("kill"), [url]) as shop:
        def start(log: str) -> Program:
            server = running.enter_context(keptlog(project.parent / log, f"--server.port={port}", f"--keptlog.data-dir={project.parent}/data",
                                                   "--logging.level.org.springframework.boot.tomcat.TomcatWebServer=info"))
            server.wait("the server", lambda: server.find("Tomcat started on port"))
            return server

        server = start("server-0.log")
        shop.start()
        shop.order(until="charged:")
        server.kill()
        shop.order(until="committed: order")
        shop.runs[-1].kill()
        unsent = shop.database.unsent()
        require(unsent > 0, "The service was not killed between a commit and its send.")
        print(f"kill: killed the service with {unsent} events committed and not confirmed.", flush=True)

        server = start("server-1.log")
        shop.start()
        shop.order(until="charged:")
        server.kill()
        shop.order(until="committed: order")
        start("server-2.log")
        shop.verify(url)


def kill_a_broker(project: Path, databases: Database) -> None:
    with keptlog(project.parent / "cluster.log", "dev-cluster", "--bookies=2", "--brokers=2", "--port=0") as cluster:
        cluster.wait("the cluster", lambda: cluster.find("^dev-cluster is ready"))
        brokers = cluster.find(r"^(broker-\d) +pid (\d+) +(\S+)$")
        with Shop(project, databases.create("failover"), [broker[2] for broker in brokers]) as shop:
            shop.start()
            shop.order(until="charged:")
            # The first broker also has the service's connections.
            owned = get(brokers[0][2] + "/cluster/partitions")["owned"]
            victim, survivor = brokers if owned.get(brokers[0][0]) else reversed(brokers)
            shop.order(until="committed: order")
            os.kill(int(victim[1]), signal.SIGKILL)
            print(f"failover: killed {victim[0]}, the owner of {owned[victim[0]]} partitions.", flush=True)
            shop.order(until="charged:")
            shop.verify(survivor[2])


def main() -> None:
    if sys.argv[1:] not in ([], ["project"], ["quick"]) or not JAR.is_file():
        sys.exit(__doc__)
    if sys.argv[1:] == ["quick"]:
        maven(TOP / "clients", "verify", "-Dmaven.javadoc.skip", "-Dmaven.source.skip")
        return
    if not sys.argv[1:]:
        maven(TOP, "install:install-file", f"-Dfile={JAR}", "-DpomFile=pom.xml")
        maven(TOP / "clients", "install")
    outside = Path(tempfile.mkdtemp(prefix="keptlog-starter-"))
    print(f"Working in {outside}", flush=True)
    run_the_first_job_of_the_guide(outside)
    project = Path(shutil.copytree(TOP / "examples/spring", outside / "orders", ignore=shutil.ignore_patterns("target")))
    maven(project, "package", f"-DargLine={' '.join(QUICK)}")
    began = time.monotonic()
    # Together, because both wait for leases and sessions to end.
    with postgres(outside) as databases, ThreadPoolExecutor(2) as threads:
        for run in [threads.submit(scenario, project, databases) for scenario in (kill_the_server_and_the_service, kill_a_broker)]:
            run.result()
    print(f"Both runs took {time.monotonic() - began:.0f} s.")
    shutil.rmtree(outside)


if __name__ == "__main__":
    main()
