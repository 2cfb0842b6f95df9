#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Lets unmodified SQS clients work through crashes: boto3, Celery, sqs-consumer, Symfony, and Spring Cloud AWS on Spring Boot 4 and 3.

  checks/sqs.py install    installs the clients in target/sqs, from PyPI, npm, Maven Central and Debian
  checks/sqs.py            also kills the workers in the middle of their jobs, and then the server; then lets jobs fail
  checks/sqs.py failing    only the jobs that fail
  checks/sqs.py quick      only boto3, through lost replies and both kills. "install quick" installs only boto3 and Celery, which SqsGuideIT needs
  checks/sqs.py cluster    kills the workers, and then the broker that owns the most queues
  checks/sqs.py sns [1|3]  publishes through SNS with boto3, Spring and gocloud.dev while one server, or one of three nodes, is killed. It also
                           runs Terraform and Debian's AWS CLI there, and starts tomodachi again with another filter. It needs Go and the package awscli

Each client in checks/sqs sends the numbers on its standard input as jobs, and prints "sent N" or "failed N". Its worker prints "began N", waits while
the file "hold" exists, and prints "done N". Every job that was sent must be done. A proxy loses the reply to every fifth send, and no job may be
stored twice for that. A job throws while the file "fail-N" exists, and ends its process with the code 99 while "crash-N" does.
Build the jar before: mvn -DskipTests package. After a failure, the logs stay in the directory it names.
"""
import base64
import contextlib
import fcntl
import functools
import itertools
import json
import os
import re
import secrets
import select
import shutil
import signal
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from starter import (
    HTTP,
    JAR,
    JAVA,
    PASSWORD,
    QUICK,
    TOP,
    USER,
    Program,
    free_port,
    get,
    keptlog,
    maven,
    require,
)

SOURCES = TOP / "checks/sqs"
EXAMPLE = TOP / "examples/celery"
INSTALLED = TOP / "target/sqs"
SPRING = {"spring4": ("4.2.1", "4.1.0"), "spring3": ("3.5.16", "3.4.2")}
ROUND = 12


def install(only_python: bool = False) -> None:
    """Installs nothing if the sources have not changed since the last time. Several checks may call it at once."""
    INSTALLED.mkdir(parents=True, exist_ok=True)
    with (INSTALLED / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        install_once("python-installed", install_python_clients)
        if not only_python:
            write_php_of_the_guide()
            install_once("installed", install_other_clients)


def install_once(marker: str, action: Callable[[], None]) -> None:
    done = INSTALLED / marker
    if not done.exists() or any(source.stat().st_mtime >= done.stat().st_mtime for source in [Path(__file__), *SOURCES.rglob("*.*")]):
        action()
        done.touch()


def write_php_of_the_guide() -> None:
    for code, name in re.findall(r"```php\n(<\?php // \S*?(\w+\.php)\n.*?)```", (TOP / "docs/sqs.md").read_text(), re.DOTALL):
        # Another check may be reading the file.
        (INSTALLED / "new.php").write_text(code)
        (INSTALLED / "new.php").replace(INSTALLED / name)


def install_python_clients() -> None:
    shutil.copytree(SOURCES, INSTALLED, dirs_exist_ok=True)
    install_environment("venv", "requirements.txt")


def install_environment(name: str, requirements: str) -> None:
    subprocess.run([sys.executable, "-m", "venv", INSTALLED / name], check=True)
    subprocess.run([INSTALLED / name / "bin/pip", "install", "-q", "--disable-pip-version-check", "--no-compile", "-r", SOURCES / requirements], check=True)


def install_other_clients() -> None:
    install_environment("tomodachi-venv", "tomodachi-requirements.txt")
    subprocess.run(["npm", "install", "--prefix", INSTALLED, "--no-audit", "--no-fund", "--loglevel=error"], check=True)
    subprocess.run([SOURCES / "install-symfony.sh", INSTALLED / "symfony"], check=True)
    for name, (boot, awspring) in SPRING.items():
        project = Path(shutil.copytree(SOURCES / "spring", INSTALLED / name, dirs_exist_ok=True))
        maven(project, "compile", "dependency:build-classpath", "-Dmdep.outputFile=classpath", f"-Dboot.version={boot}", f"-Dawspring.version={awspring}")


def spring(name: str, main_class: str) -> list[str]:
    return [JAVA, *QUICK, "-cp", f"{INSTALLED / name}/target/classes:{(INSTALLED / name / 'classpath').read_text()}", main_class]


def php(script: str) -> list[str]:
    return ["php", "-d", f"include_path={INSTALLED}/symfony/usr/share/php", str(INSTALLED / script)]


def boto3_alone(_endpoint: str) -> dict[str, list[str]]:
    return {"boto3.fifo": [str(INSTALLED / "venv/bin/python"), str(INSTALLED / "boto3_client.py"), "boto3.fifo", "sqs"]}


def commands(endpoint: str) -> dict[str, list[str]]:
    """By the name of the client's queue."""
    python = str(INSTALLED / "venv/bin/python")
    return {
        **boto3_alone(endpoint),
        "boto3-sns": [python, str(INSTALLED / "boto3_client.py"), "boto3-sns", "sns"],
        "celery": [python, str(INSTALLED / "celery_client.py"), "celery", "--concurrency=4"],
        "node": ["node", str(INSTALLED / "consumer.mjs")],
    } | {name: [*spring(name, "check.Listener"), f"--queue={name}", f"--spring.cloud.aws.endpoint={endpoint}"] for name in SPRING}


def publishers(endpoint: str) -> dict[str, list[str]]:
    """By the name of the client's queue and SNS topic."""
    return {
        **{name: [str(INSTALLED / "venv/bin/python"), str(INSTALLED / "boto3_client.py"), name, "sns"] for name in ("boto3", "boto3.fifo")},
        "gocloud": [str(INSTALLED / "gocloud/gocloud")],
        **{name: [*spring(name, "fanout.Publisher"), f"--queue={name}", f"--spring.cloud.aws.endpoint={endpoint}", "--spring.cloud.aws.sns.enabled=true"]
           for name in SPRING},
    }


class Proxy(socketserver.ThreadingTCPServer):
    """A load balancer in front of these ports that loses some replies."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, ports: list[int]) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.ports = itertools.cycle(ports)
        self.tries = len(ports)
        self.seen: set[bytes] = set()
        self.lost = 0
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request: Any, client_address: Any) -> None:
        for _ in range(self.tries):
            with contextlib.suppress(ConnectionRefusedError), socket.create_connection(("127.0.0.1", next(self.ports))) as server:
                self.relay(request, server)
                return

    def loses_reply(self, request: bytes) -> bool:
        """Only the reply to a first attempt, so that the SDK has retries left."""
        invocation = request.lower().partition(b"amz-sdk-invocation-id:")[2][:37]
        if not (b"AmazonSQS.SendMessage" in request or b"/sns/aws4_request" in request) or invocation in self.seen:
            return False
        self.seen.add(invocation)
        return len(self.seen) % 5 == 0

    def relay(self, client: socket.socket, server: socket.socket) -> None:
        lose = False
        with contextlib.suppress(OSError):
            while True:
                source = select.select([client, server], [], [])[0][0]
                data = source.recv(65_536)
                if not data or (lose and source is server):
                    self.lost += bool(data)
                    return
                lose = lose or (source is client and self.loses_reply(data))
                (server if source is client else client).sendall(data)


class Client:
    """One of the programs, through its restarts."""

    def __init__(self, queue: str, start: Callable[[int], Program]) -> None:
        self.queue, self.launch = queue, start
        self.runs: list[Program] = []
        self.jobs = 0

    def start(self) -> None:
        self.runs.append(self.launch(len(self.runs)))

    def said(self, *words: str) -> set[int]:
        return {int(job) for run in self.runs for job in run.find(rf"^(?:{'|'.join(words)}) (\d+)\b")}

    def send(self) -> None:
        stdin = self.runs[-1].process.stdin
        assert stdin
        stdin.write("".join(f"{job}\n" for job in range(self.jobs, self.jobs + ROUND)).encode())
        self.jobs += ROUND

    def await_sends(self) -> None:
        self.runs[-1].wait(f"{self.queue} to send its jobs", lambda: len(self.said("sent", "failed")) == self.jobs)

    def await_a_job_in_progress(self) -> None:
        self.runs[-1].wait(f"{self.queue} to begin a job", lambda: self.said("began") - self.said("done"))

    def await_all_done(self) -> None:
        self.await_sends()
        self.runs[-1].wait(f"{self.queue} to finish every job that was sent", lambda: self.said("sent") <= self.said("done"))

    def verify(self, url: str) -> None:
        topic = f"{url}/streams/shop/topics/{self.queue}"
        self.runs[-1].wait(f"{self.queue} to delete every message", lambda: get(f"{topic}/consumer-groups/{self.queue}")["lag_messages"] == 0)
        stored = [job_of(base64.b64decode(event["base64"])) for event in get(f"{topic}/events?payload=base64&limit=1000")["events"]]
        sent = self.said("sent")
        require(len(stored) == len(set(stored)), f"{self.queue}: a job was stored twice.")
        require(sent >= set(range(self.jobs - ROUND, self.jobs)), f"{self.queue}: some of the last sends have failed, although the server was back.")
        print(f"{self.queue}: all {len(sent)} acknowledged jobs of {self.jobs} are done, and {len(stored)} were stored, each once.", flush=True)


def job_of(payload: bytes) -> bytes | str:
    """Two envelopes of one job would differ in their times."""
    return json.loads(payload)["Message"] if b'"TopicArn"' in payload else payload


def post(url: str, body: dict[str, Any]) -> Any:
    headers = {"Authorization": "Basic " + base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode(), "Content-Type": "application/json"}
    with HTTP.open(urllib.request.Request(url, json.dumps(body).encode(), headers), timeout=60) as reply:
        return json.load(reply)


def aws_variables(key_id: str, secret: str, endpoint: str) -> dict[str, str]:
    return {"AWS_ACCESS_KEY_ID": key_id, "AWS_SECRET_ACCESS_KEY": secret, "AWS_ENDPOINT_URL_SQS": endpoint, "AWS_ENDPOINT_URL_SNS": endpoint, "AWS_ENDPOINT_URL": endpoint,
            "AWS_REGION": "eu-west-1", "AWS_DEFAULT_REGION": "eu-west-1", "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "no_proxy": "127.0.0.1"}


def account(url: str, stream: str, endpoint: str) -> dict[str, str]:
    """Creates the stream and a key, and returns the variables of its clients."""
    post(url + "/streams", {"name": stream})
    key = post(url + "/access-keys", {"stream": stream, "name": stream})
    return aws_variables(key["access_key_id"], key["secret_access_key"], endpoint) | {"LEASE_SECONDS": "5", "PYTHONPATH": f"{EXAMPLE}{os.pathsep}{INSTALLED}"}


@contextlib.contextmanager
def running_clients(directory: Path, programs: dict[str, list[str]], variables: dict[str, str], name: str) -> Iterator[list[Client]]:
    with contextlib.ExitStack() as running:
        def client(queue: str, command: list[str]) -> Client:
            return Client(queue, lambda run: running.enter_context(Program(command, directory / f"{name}-{queue}-{run}.log", variables)))

        yield [client(queue, command) for queue, command in programs.items()]


def work_through_crashes(directory: Path, urls: list[str], crash: Callable[[], None], recover: Callable[[], str],
                         programs: Callable[[str], dict[str, list[str]]] = commands) -> None:
    """`recover` returns the URL of a server that is running."""
    hold = directory / "hold"
    with (Proxy([urllib.parse.urlsplit(url).port or 0 for url in urls]) as proxy,
          running_clients(directory, programs(proxy.url), account(urls[0], "shop", proxy.url), "crashes") as clients):
        def everyone(*steps: Callable[[Client], None]) -> None:
            for step, one in itertools.product(steps, clients):
                step(one)

        hold.touch()
        everyone(Client.start, Client.send, Client.await_sends, Client.await_a_job_in_progress, lambda one: one.runs[-1].kill())
        hold.unlink()
        everyone(Client.start, Client.send, Client.await_all_done)

        # The server dies while workers hold messages and senders send. The workers then cannot delete what they finish.
        hold.touch()
        everyone(Client.send, Client.await_sends, Client.await_a_job_in_progress, Client.send)
        clients[0].runs[-1].wait("a send", lambda: clients[0].jobs - ROUND in clients[0].said("sent"))
        crash()
        hold.unlink()
        url = recover()
        everyone(Client.await_all_done, Client.send, Client.await_all_done, lambda one: one.verify(url))
        require(proxy.lost > len(clients), f"The proxy has lost only {proxy.lost} replies.")
        proxy.shutdown()


def let_jobs_fail(directory: Path, url: str, crash: Callable[[], None], recover: Callable[[], str]) -> None:
    """With the set-up of docs/sqs.md, bad jobs become dead letters and no others do. A move task runs them again."""
    variables = account(url, "failing", url)

    def sqs(action: str, **members: object) -> Any:
        return json.loads(subprocess.check_output(
            ["curl", "-sS", "--fail-with-body", "--noproxy", "*", "-m", "60", url + "/", "--aws-sigv4", "aws:amz:eu-west-1:sqs", "-d", json.dumps(members),
             "-u", "{AWS_ACCESS_KEY_ID}:{AWS_SECRET_ACCESS_KEY}".format(**variables), "-H", f"X-Amz-Target: AmazonSQS.{action}"]))

    def attributes(queue: str) -> Any:
        return sqs("GetQueueAttributes", QueueUrl=queue, AttributeNames=["All"])["Attributes"]

    def has(queue: str, dead: int) -> bool:
        counts = [sum(int(value) for name, value in attributes(one).items() if name.startswith("Approximate")) for one in (queue, queue + "-dead")]
        return counts == [0, dead] and len(get(f"{url}/streams/failing/topics/{queue}/consumer-groups/{queue}/jobs?state=dead")["jobs"]) == dead

    # Spring is started again only after a job has ended its process, and Celery replaces such a process itself.
    # Symfony's workers exit after any error, and rely on a supervisor.
    supervised = ["sh", "-c", 'while "$@"; [ $? = 99 ]; do :; done', "sh"]
    programs = {
        "celery": [*commands(url)["celery"], "--concurrency=1"],
        "spring4": [*supervised, *commands(url)["spring4"], "--at-once=1"],
        "symfony": ["sh", "-c", 'while sleep 0.5; do "$@" work "$0"; done & "$@" send "$0"', url.replace("http", "sqs") + "/symfony?sslmode=disable&buffer_size=1",
                    *php("symfony.php")],
    }
    for queue in programs:
        sqs("CreateQueue", QueueName=queue + "-dead")
        policy = {"deadLetterTargetArn": attributes(queue + "-dead")["QueueArn"], "maxReceiveCount": 3}
        sqs("CreateQueue", QueueName=queue, Attributes={"VisibilityTimeout": "5", "RedrivePolicy": json.dumps(policy)})
    bad = {2: directory / "fail-2", 7: directory / "fail-7", 9: directory / "crash-9"}
    for file in [directory / "hold", *bad.values()]:
        file.touch()

    with running_clients(directory, programs, variables, "failing") as clients:
        for step, one in itertools.product([Client.start, Client.send, Client.await_sends, Client.await_a_job_in_progress], clients):
            step(one)
        crash()
        (directory / "hold").unlink()
        recover()
        for one in clients:
            one.runs[-1].wait(f"{one.queue} to have only its dead letters", functools.partial(has, one.queue, len(bad)))
            require(one.said("done") == set(range(ROUND)) - bad.keys(), f"{one.queue} has done the jobs {one.said('done')}.")
        retries = get(f"{url}/streams/failing/topics/symfony-dead/events")
        require("keptlog-sqs-part-" in json.dumps(retries), "No retry of Symfony had an attribute of more than 8 KiB.")
        for file in bad.values():
            file.unlink()
        for one in clients:
            sqs("StartMessageMoveTask", SourceArn=attributes(one.queue + "-dead")["QueueArn"])
        for one in clients:
            one.await_all_done()
            one.runs[-1].wait(f"both queues of {one.queue} to be empty", functools.partial(has, one.queue, 0))
            print(f"{one.queue}: {len(bad)} bad jobs of {ROUND} became dead letters, and were done after a move task.", flush=True)


def kill_the_server(directory: Path) -> None:
    port = free_port(29_000)
    url = f"http://127.0.0.1:{port}"
    servers: list[Program] = []
    with contextlib.ExitStack() as running:
        def start() -> str:
            server = running.enter_context(keptlog(directory / f"server-{len(servers)}.log", f"--server.port={port}", f"--keptlog.data-dir={directory}/data",
                                                   "--keptlog.write-timeout=30s", "--logging.level.org.springframework.boot.tomcat.TomcatWebServer=info"))
            servers.append(server)
            server.wait("the server", lambda: server.find("Tomcat started on port"))
            return url

        start()
        if sys.argv[1:] == ["quick"]:
            work_through_crashes(directory, [url], lambda: servers[-1].kill(), start, boto3_alone)
            return
        if sys.argv[1:] != ["failing"]:
            work_through_crashes(directory, [url], lambda: servers[-1].kill(), start)
        let_jobs_fail(directory, url, lambda: servers[-1].kill(), start)


def kill_a_broker(directory: Path) -> None:
    with keptlog(directory / "cluster.log", "dev-cluster", "--bookies=2", "--brokers=2", "--port=0", f"--dir={directory}/cluster",
                 "--broker-arg=--keptlog.cluster.session-timeout=10s", "--broker-arg=--keptlog.write-timeout=30s") as cluster:
        cluster.wait("the cluster", lambda: cluster.find("^dev-cluster is ready"))
        brokers = cluster.find(r"^(broker-\d) +pid (\d+) +(\S+)$")

        def crash() -> None:
            owned = get(brokers[0][2] + "/cluster/partitions")["owned"]
            victim = max(brokers, key=lambda broker: owned.get(broker[0], 0))
            brokers.remove(victim)
            os.kill(int(victim[1]), signal.SIGKILL)
            print(f"Killed {victim[0]}, the owner of {owned[victim[0]]} partitions.", flush=True)

        def recover() -> str:
            name, _, url = brokers[0]
            queues = len(get(url + "/streams/shop/topics"))
            cluster.wait("the other broker to take over", lambda: get(url + "/cluster/partitions")["owned"].get(name, 0) >= queues)
            return str(url)

        work_through_crashes(directory, [broker[2] for broker in brokers], crash, recover)


def change_a_filter(directory: Path, url: str) -> None:
    """tomodachi updates a subscription only if the server refuses the new filter with the words of AWS."""
    variables = account(url, "tomodachi", url)
    # It looks for the file only below its working directory.
    shutil.copy(SOURCES / "tomodachi_service.py", directory)
    command = [str(INSTALLED / "tomodachi-venv/bin/tomodachi"), "run", "--production", "tomodachi_service.py"]
    for starts, colour in enumerate(["red", "blue"], 1):
        with Program(command, directory / f"tomodachi-{colour}.log", variables | {"COLOUR": colour}) as service:
            for line in ("published", f"got {colour}"):
                service.wait(f"tomodachi to print '{line}'", functools.partial(service.find, f"^{line}$"))
        [subscription] = get(url + "/streams/tomodachi/sns-topics/colours")["subscriptions"]
        require((subscription["delivered"], subscription["filtered"]) == (starts, starts), f"tomodachi's subscription to {colour} is {subscription}.")
    print("tomodachi: started again with another filter, and got only what that matches.", flush=True)


def publish_on(directory: Path, count: int) -> None:
    """On one server, or on so many nodes."""
    directory.mkdir()
    # A node takes some ports behind the one in its name. The Java tests, which may run meanwhile, have lower ones.
    ports = [free_port(31_400 + 100 * number) for number in range(count)]
    names, urls = [f"127.0.0.1:{port + 10}" for port in ports], [f"http://127.0.0.1:{port}" for port in ports]
    cluster = [f"--keptlog.cluster.nodes={','.join(names)}", f"--keptlog.cluster.secret={secrets.token_hex(32)}"]
    with contextlib.ExitStack() as running:
        def start(number: int, log: str) -> Program:
            return running.enter_context(keptlog(directory / log, f"--server.port={ports[number]}", f"--keptlog.data-dir={directory}/data-{number}",
                                                 "--keptlog.write-timeout=30s", *([f"--keptlog.cluster.node={names[number]}", *cluster] if count > 1 else [])))

        def await_all() -> None:
            for server in servers:
                server.wait("the server", functools.partial(server.find, "Ready:"))

        def recover() -> str:
            servers[0] = start(0, "restarted.log")
            await_all()
            return urls[0]

        servers = [start(number, f"server-{number}.log") for number in range(count)]
        await_all()
        work_through_crashes(directory, urls, servers[0].kill, recover, publishers)
        change_a_filter(directory, urls[-1])
        subprocess.run([SOURCES / "aws-cli.sh"], env=os.environ | account(urls[0], "cli", urls[-1]), check=True)
        subprocess.run([TOP / "checks/terraform.sh", "sns", urls[-1], PASSWORD], check=True)


def main() -> None:
    if sys.argv[1:] not in ([], ["install"], ["install", "quick"], ["quick"], ["cluster"], ["failing"], ["sns"], ["sns", "1"], ["sns", "3"]):
        sys.exit(__doc__)
    require(sys.argv[1:2] != ["sns"] or Path("/usr/bin/aws").is_file(), "Debian's package awscli is missing. Install it with: .ci/install long")
    install(only_python="quick" in sys.argv[1:])
    if sys.argv[1:2] == ["install"]:
        return
    require(JAR.is_file(), "Build the jar before: mvn -DskipTests package")
    directory = Path(tempfile.mkdtemp(prefix="keptlog-sqs-"))
    print(f"Working in {directory}", flush=True)
    began = time.monotonic()
    if sys.argv[1:2] == ["sns"]:
        subprocess.run(["go", "build", "-buildvcs=false"], cwd=INSTALLED / "gocloud", check=True)
        for count in sys.argv[2:] or ["1", "3"]:
            publish_on(directory / count, int(count))
    else:
        (kill_a_broker if sys.argv[1:] == ["cluster"] else kill_the_server)(directory)
    print(f"The SQS clients took {time.monotonic() - began:.0f} s.")
    shutil.rmtree(directory)


if __name__ == "__main__":
    main()
