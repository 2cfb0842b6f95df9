# SPDX-License-Identifier: Apache-2.0
"""Starts the server and builds the workers, for the scenarios and the histories.

Both need a built checkout, "checks/python.sh install" and "checks/typescript.sh install". These variables replace a part:

    KEPTLOG_TEST_COMMAND   the launcher of the server, which is checks/trained.sh
    TEST_PYTHON            a Python that has Keptlog's library
    TEST_TYPESCRIPT        the file dist/esm/index.js of a TypeScript library that is already built
"""
import contextlib
import functools
import os
import shlex
import signal
import socket
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

from stage import PASSWORD, USER, Server, wait

HERE = Path(__file__).resolve().parent
TOP = HERE.parent.parent
LANGUAGES = ("java", "python", "typescript")
# The server would take this variable for a misspelled setting.
LAUNCHER = shlex.split(os.environ.pop("KEPTLOG_TEST_COMMAND", "")) or [str(TOP / "checks/trained.sh")]


@contextlib.contextmanager
def starting_server() -> Iterator[tuple[Path, Callable[[], Server]]]:
    """Yields a temporary directory, and a function that waits until the server is ready. The caller can build its workers meanwhile."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with tempfile.TemporaryDirectory() as home, Path(home, "server.log").open("w") as log:
        settings = ["--server.address=127.0.0.1", f"--server.port={port}", f"--keptlog.data-dir={home}/data", "--keptlog.allow-volatile-disk=true"]
        process = subprocess.Popen([*LAUNCHER, *settings], env=os.environ | {"KEPTLOG_ROOT_USERNAME": USER, "KEPTLOG_ROOT_PASSWORD": PASSWORD},
                                   stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

        def ready() -> Server:
            wait("the server", lambda: process.poll() is not None or "Ready" in Path(log.name).read_text(), 300)
            return Server(port)

        try:
            yield Path(home), ready
        finally:
            if process.poll() is not None:
                print(f"The server has ended:\n{Path(log.name).read_text()[-3000:]}")
            process.kill()
            process.wait()


@functools.cache
def typescript_library() -> str:
    if not (library := os.environ.get("TEST_TYPESCRIPT")):
        subprocess.run(["node", TOP / "clients/typescript/build.js"], check=True)
    return Path(library or TOP / "clients/typescript/dist/esm/index.js").resolve().as_uri()


def build_worker(language: str, program: str, home: Path, *jars: Path) -> list[str]:
    """Builds a program of a language, such as "rules", "history" or "transport", and returns its command. A worker in Python still needs its queues."""
    if language == "python":
        return [os.environ.get("TEST_PYTHON") or str(TOP / "target/python/tools/bin/python"), "-X", f"pycache_prefix={home}/pycache",
                *(["transport_worker.py"] if program == "transport" else ["-m", "keptlog"])]
    if language == "typescript":
        return ["node", f"{program}-worker.mjs", typescript_library()]
    # The script server.sh finds a Java that is new enough for the server's classes.
    java = subprocess.check_output(["bash", "-c", '. checks/server.sh; echo "$java"'], cwd=TOP, text=True).strip()
    libraries = [jar for jar in (TOP / "target/class-path").read_text().strip().split(":") if Path(jar).name.startswith(("jackson-", "httpcore5"))]
    classes = ":".join([str(home), str(TOP / "target/classes"), *libraries, *map(str, jars)])
    quick = ["-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
    name = f"{program.title()}Worker"
    subprocess.run([f"{java}c", *(f"-J{option}" for option in quick), "-proc:none", "-cp", classes, "-d", home, HERE / f"{name}.java"], check=True)
    return [java, *quick, "-cp", classes, name]
