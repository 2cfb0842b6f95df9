# SPDX-License-Identifier: Apache-2.0
"""Starts the servers that queues.py compares. All listen on loopback, and end with the stack that is passed in."""
import contextlib
import functools
import os
import pathlib
import secrets
import signal
import subprocess
import time
import typing

import kafka
import run

NODES = 3
RABBITMQ = "rabbitmq-server=4.2"
NATS = "github.com/nats-io/nats-server/v2@v2.15.3"
START_SECONDS = 300


class Servers(typing.NamedTuple):
    ports: list[int]
    pids: list[int]
    # For Keptlog: each of these starts one server again, and returns its process.
    starts: tuple[typing.Callable[[], int], ...] = ()


def spawn(stack: contextlib.ExitStack, log: pathlib.Path, command: list[str], environment: dict[str, str]) -> int:
    with log.open("w") as output:
        # The parts of dev-cluster end when their input does.
        process = subprocess.Popen(command, env={**os.environ, **environment}, cwd=log.parent, stdin=subprocess.PIPE, stdout=output,
                                   stderr=subprocess.STDOUT, start_new_session=True)
    stack.callback(process.wait)
    stack.callback(os.killpg, process.pid, signal.SIGKILL)
    return process.pid


def await_text(log: pathlib.Path, text: str) -> None:
    deadline = time.monotonic() + START_SECONDS
    while text not in log.read_text():
        if time.monotonic() > deadline:
            raise SystemExit(f"A server has not started. Its log ends with:\n{log.read_text()[-2000:]}")
        time.sleep(0.2)


def keptlog(stack: contextlib.ExitStack, home: pathlib.Path, package: pathlib.Path, count: int, settings: list[str], first_port: int) -> Servers:
    """The package is an unpacked tar.gz, or a jar. A node takes some ports behind the one in its name."""
    ports, names = [run.free_port() for _ in range(count)], [f"127.0.0.1:{first_port + 10 * number}" for number in range(count)]
    environment = {"KEPTLOG_ROOT_USERNAME": "root", "KEPTLOG_ROOT_PASSWORD": "root-pass-1", "JAVA_OPTS": f"-Xmx1g {os.environ.get('JAVA_OPTS', '')}"}
    shared = [f"--keptlog.cluster.nodes={','.join(names)}", f"--keptlog.cluster.secret={secrets.token_hex(32)}"]
    launcher = [run.JAVA, *environment["JAVA_OPTS"].split(), "-jar", str(package)] if package.is_file() else [str(package / "bin/keptlog")]
    starts = []
    for port, name in zip(ports, names, strict=True):
        cluster = [f"--keptlog.cluster.node={name}", *shared] if count > 1 else []
        command = [*launcher, "--server.address=127.0.0.1", f"--server.port={port}", f"--keptlog.data-dir=data{port}"]
        starts.append(functools.partial(spawn, stack, home / f"{port}.log", [*command, *cluster, *settings], environment))
    pids = [start() for start in starts]
    for port in ports:
        await_text(home / f"{port}.log", "Ready")
    return Servers(ports, pids, tuple(starts))


def rabbitmq(stack: contextlib.ExitStack, home: pathlib.Path) -> Servers:
    installed = kafka.TARGET / "rabbitmq"
    if not installed.exists():
        subprocess.run(["micromamba", "create", "-qy", "-p", installed, "-c", "conda-forge", RABBITMQ], check=True, stdout=subprocess.DEVNULL)
    commands, ports = installed / "lib/rabbitmq/sbin", [run.free_port() for _ in range(NODES)]
    environment = {
        "HOME": str(home), "PATH": f"{installed}/bin:{os.environ['PATH']}", "ERL_EPMD_ADDRESS": "127.0.0.1", "ERL_EPMD_PORT": str(run.free_port()),
        "RABBITMQ_LOGS": "-", "RABBITMQ_MNESIA_BASE": str(home), "RABBITMQ_LOG_BASE": str(home), "RABBITMQ_ENABLED_PLUGINS_FILE": str(home / "plugins"),
        "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "-kernel inet_dist_use_interface {127,0,0,1}"}
    spawn(stack, home / "epmd.log", [str(installed / "bin/epmd")], environment)
    (home / ".erlang.cookie").write_text(secrets.token_hex(16))
    (home / ".erlang.cookie").chmod(0o400)
    members = "".join(f"cluster_formation.classic_config.nodes.{port} = r{port}@localhost\n" for port in ports)
    for port in ports:
        (home / f"{port}.conf").write_text(f"listeners.tcp.1 = 127.0.0.1:{port}\ncluster_formation.peer_discovery_backend = classic_config\n{members}")
        spawn(stack, home / f"{port}.log", [str(commands / "rabbitmq-server")], environment | {
            "RABBITMQ_NODENAME": f"r{port}@localhost", "RABBITMQ_DIST_PORT": str(run.free_port()), "RABBITMQ_CONFIG_FILE": str(home / f"{port}.conf"),
            "RABBITMQ_PID_FILE": str(home / f"{port}.pid")})
    for port in ports:
        await_text(home / f"{port}.log", "Server startup complete")
    subprocess.run([commands / "rabbitmqctl", "-q", "-n", f"r{ports[0]}@localhost", "await_online_nodes", str(NODES), "--timeout", "60"],
                   env={**os.environ, **environment}, check=True)
    return Servers(ports, [int((home / f"{port}.pid").read_text()) for port in ports])


def nats(stack: contextlib.ExitStack, home: pathlib.Path) -> Servers:
    server = kafka.TARGET / "nats/nats-server"
    if not server.exists():
        subprocess.run(["go", "install", NATS], env={**os.environ, "GOBIN": str(server.parent)}, check=True)
    ports = {run.free_port(): run.free_port() for _ in range(NODES)}
    routes = ",".join(f'"nats://127.0.0.1:{route}"' for route in ports.values())
    pids = []
    for port, route in ports.items():
        (home / f"{port}.conf").write_text(
            f'server_name: n{port}\nlisten: "127.0.0.1:{port}"\njetstream {{store_dir: "data{port}", sync_interval: always}}\n'
            f'cluster {{name: c, listen: "127.0.0.1:{route}", routes: [{routes}]}}\n')
        pids.append(spawn(stack, home / f"{port}.log", [str(server), "-c", f"{port}.conf"], {}))
    for port in ports:
        await_text(home / f"{port}.log", "metadata leader")
    return Servers(list(ports), pids)
