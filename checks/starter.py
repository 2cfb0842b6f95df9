#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Uses the Spring Boot starter as a new project would.

  checks/starter.py            installs the server's jar and the libraries into the local Maven repository, with their tests, and then:
  checks/starter.py project    builds and tests a copy of examples/spring outside the checkout, and runs it twice

While orders flow, one run kills its server with SIGKILL and starts it again; the other kills a broker of a cluster. Each order must be
accepted, stored exactly once and in the order of its customer, and shipped.
Build the jar before: mvn -DskipTests package. Needs Python 3.9 and about 3 GB of memory. After a failure, the logs stay in the directory it names.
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
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

TOP = Path(__file__).resolve().parent.parent
JAR = TOP / "target/keptlog.jar"
WAIT_SECONDS = 300
CUSTOMERS = 16
UNANSWERED_MAX = 100
QUICK = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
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

    def __init__(self, command: list[str], log: Path, variables: dict[str, str]) -> None:
        self.log = log
        with log.open("wb") as output:
            self.process = subprocess.Popen(command, cwd=log.parent, env=CLEAN | variables, stdin=subprocess.PIPE, stdout=output,
                                            stderr=subprocess.STDOUT, bufsize=0, start_new_session=True)

    def find(self, pattern: str) -> list[Any]:
        return re.findall(pattern, self.log.read_text(errors="replace"), re.MULTILINE)

    def wait(self, what: str, condition: Callable[[], object]) -> None:
        end = time.monotonic() + WAIT_SECONDS
        while not condition():
            require(self.process.poll() is None and time.monotonic() < end,
                    f"Waited in vain for {what}. The end of {self.log}:\n{self.log.read_text(errors='replace')[-4_000:]}")
            time.sleep(0.1)

    def kill(self) -> None:
        """Also kills its children."""
        if self.process.returncode is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait(WAIT_SECONDS)

    def __exit__(self, *_: object) -> None:
        self.kill()


def keptlog(log: Path, *arguments: str) -> Program:
    """Starts from the cache that the system tests have trained, if it is up to date."""
    variables = {"KEPTLOG_ROOT_USERNAME": USER, "KEPTLOG_ROOT_PASSWORD": PASSWORD}
    cache = TOP / "target/system-tests/app-1/keptlog.aot"
    if cache.exists() and cache.stat().st_mtime > JAR.stat().st_mtime:
        homes = [Path(os.environ.get("JAVA_HOME", "/")), *Path("/usr/lib/jvm").glob("*25*")]
        for home in homes:
            if (home / "release").is_file() and 'JAVA_VERSION="25' in (home / "release").read_text():
                return Program([str(home / "bin/java"), *QUICK, f"-XX:AOTCache={cache}", "-jar", str(cache.with_suffix(".jar")), *arguments], log, variables)
    return Program([str(TOP / "bin/keptlog"), *arguments], log, variables | {"KEPTLOG_JAR": str(JAR), "JAVA_TOOL_OPTIONS": QUICK[0]})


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


def stored(url: str) -> list[dict[str, str]]:
    orders: list[dict[str, str]] = []
    cursor = ""
    while True:
        page = get(f"{url}/streams/shop/topics/customer-orders/events?limit=1000{cursor}")
        require(not page["gaps"], f"The topic has gaps: {page['gaps']}")
        if not page["events"]:
            return orders
        orders += [event["data"] for event in page["events"]]
        cursor = "&cursor=" + page["cursor"]


class Shop:
    """The order service. The items of each order are its number."""

    def __init__(self, service: Program) -> None:
        self.service = service
        self.ordered = 0

    def numbers(self, verb: str) -> list[int]:
        require(not self.service.find("^failed: .*"), f"An order has failed; see {self.service.log}")
        return [int(number) for number in self.service.find(rf"^{verb}: Order\[customer=\w+, items=(\d+)]$")]

    def wait_for_more(self) -> None:
        accepted, shipped = len(self.numbers("accepted")), len(self.numbers("shipped"))
        self.service.wait("orders to be accepted and shipped",
                          lambda: len(self.numbers("accepted")) > accepted + 2 * UNANSWERED_MAX and len(self.numbers("shipped")) > shipped + 20)

    @contextlib.contextmanager
    def ordering(self) -> Iterator[None]:
        stop = threading.Event()

        def order() -> None:
            assert self.service.process.stdin
            while not stop.wait(0.01):
                if self.ordered < len(self.numbers("accepted")) + UNANSWERED_MAX:
                    self.service.process.stdin.write(f"c{self.ordered % CUSTOMERS} {self.ordered}\n".encode())
                    self.ordered += 1

        with ThreadPoolExecutor(1) as thread:
            orders = thread.submit(order)
            try:
                yield
            finally:
                stop.set()
            orders.result()


def order_through(name: str, project: Path, urls: list[str], failure: Callable[[], str]) -> None:
    """The failure returns the URL of a server that runs."""
    java = str(Path(os.environ["JAVA_HOME"], "bin/java")) if os.environ.get("JAVA_HOME") else "java"
    variables = {"KEPTLOG_CLIENT_URL": ",".join(urls), "KEPTLOG_CLIENT_USERNAME": USER, "KEPTLOG_CLIENT_PASSWORD": PASSWORD}
    with Program([java, *QUICK, "-jar", str(project / "target/orders-1.jar")], project.parent / f"orders-{name}.log", variables) as service:
        shop = Shop(service)
        with shop.ordering():
            shop.wait_for_more()
            url = failure()
            shop.wait_for_more()
        everything = list(range(shop.ordered))
        service.wait("all receipts", lambda: sorted(shop.numbers("accepted")) == everything)
        service.wait("all orders to be shipped", lambda: set(shop.numbers("shipped")) == set(everything))
        service.process.terminate()
        service.process.wait(WAIT_SECONDS)

    shipped = shop.numbers("shipped")
    in_log = [int(order["items"]) for order in stored(url)]
    require(sorted(in_log) == everything, f"{name}: {len(everything)} orders were accepted, but the topic has {len(in_log)}, {len(set(in_log))} of them different.")
    for what, numbers in ("stored", in_log), ("shipped", shipped):
        for customer in range(CUSTOMERS):
            own = [number for number in numbers if number % CUSTOMERS == customer]
            require(own == sorted(own), f"{name}: the orders of c{customer} were {what} out of order: {own}")
    print(f"{name}: {len(everything)} orders accepted, stored once and shipped; {len(shipped) - len(everything)} were delivered again.", flush=True)


def free_port() -> int:
    """Returns a port below the ephemeral range, so that no connection takes it while the server is down."""
    for port in range(31_000, 32_768):
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            return port
    raise OSError("No port from 31000 to 32767 is free.")


def kill_the_server(project: Path) -> None:
    port = free_port()
    url = f"http://127.0.0.1:{port}"
    with contextlib.ExitStack() as running:
        def start(log: str) -> Program:
            server = running.enter_context(keptlog(project.parent / log, f"--server.port={port}", f"--keptlog.data-dir={project.parent}/data",
                                                   "--logging.level.org.springframework.boot.tomcat.TomcatWebServer=info"))
            server.wait("the server", lambda: server.find("Tomcat started on port"))
            return server

        first = start("server.log")

        def failure() -> str:
            first.kill()
            start("server-again.log")
            return url

        order_through("kill", project, [url], failure)


def kill_a_broker(project: Path) -> None:
    with keptlog(project.parent / "cluster.log", "dev-cluster", "--bookies=2", "--brokers=2", "--port=0") as cluster:
        cluster.wait("the cluster", lambda: cluster.find("^dev-cluster is ready"))
        brokers = cluster.find(r"^(broker-\d) +pid (\d+) +(\S+)$")

        def failure() -> str:
            # The first broker also has the service's connections.
            owned = get(brokers[0][2] + "/cluster/partitions")["owned"]
            victim, survivor = brokers if owned.get(brokers[0][0]) else reversed(brokers)
            os.kill(int(victim[1]), signal.SIGKILL)
            print(f"failover: killed {victim[0]}, the owner of {owned[victim[0]]} partitions.", flush=True)
            return survivor[2]

        order_through("failover", project, [broker[2] for broker in brokers], failure)


def main() -> None:
    if sys.argv[1:] not in ([], ["project"]) or not JAR.is_file():
        sys.exit(__doc__)
    if not sys.argv[1:]:
        maven(TOP, "install:install-file", f"-Dfile={JAR}", "-DpomFile=pom.xml")
        maven(TOP / "clients", "install")
    outside = Path(tempfile.mkdtemp(prefix="keptlog-starter-"))
    print(f"Working in {outside}", flush=True)
    project = Path(shutil.copytree(TOP / "examples/spring", outside / "orders", ignore=shutil.ignore_patterns("target")))
    maven(project, "package", f"-DargLine={' '.join(QUICK)}")
    began = time.monotonic()
    # Together, because both wait for leases and sessions to end.
    with ThreadPoolExecutor(2) as threads:
        for run in [threads.submit(scenario, project) for scenario in (kill_the_server, kill_a_broker)]:
            run.result()
    print(f"Both runs took {time.monotonic() - began:.0f} s.")
    shutil.rmtree(outside)


if __name__ == "__main__":
    main()
