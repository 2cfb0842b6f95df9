# SPDX-License-Identifier: Apache-2.0
"""A module that does at its import what ordinary programs do."""

import logging.config
import multiprocessing
import os
import socket
import ssl
import subprocess
import threading
import time
from pathlib import Path

import keptlog

HOME = Path(os.environ["TEST_HOME"])
with (HOME / "imports").open("a") as imports:
    print(os.getpid(), file=imports)
if (HOME / "broken").exists():
    raise ImportError("The deployment is broken.")

metrics = socket.create_server(("127.0.0.1", int(os.environ["TEST_PORT"])))
logging.config.dictConfig(
    {
        "version": 1,
        "handlers": {"console": {"class": "logging.StreamHandler"}},
        "loggers": {"shop": {"handlers": ["console"], "level": "INFO"}},
    }
)


class Tracker(logging.Handler):
    """Gets the errors, as Sentry does."""

    def emit(self, record):
        with (HOME / "tracked").open("a") as tracked:
            print(record.getMessage(), file=tracked)


if "TEST_TRACKER" in os.environ:
    logging.getLogger("keptlog").addHandler(Tracker(logging.ERROR))
client = {
    "files": keptlog.Client(
        username=os.environ.get("TEST_USER"),
        password=lambda: "a-long-password",
        ca_file=HOME / "both.pem",
        cert_file=HOME / "both.pem",
        key_file=HOME / "both.key",
    ),
    "context": keptlog.Client(ssl_context=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)),
}.get(os.environ.get("TEST_CLIENT"))
queue = keptlog.Queue("ordinary", client=client, backoff="10ms", max_deliveries=2)


@queue.task
def greet() -> int:
    logging.getLogger("shop").info("a greeting")
    return os.getpid()


@queue.task
def use_pool() -> str | None:
    method = multiprocessing.get_start_method(allow_none=True)
    with multiprocessing.get_context("fork").Pool(2) as pool:
        pool.apply_async(time.sleep, (600,))
        pool.apply(abs, (1,))
    return method


@queue.task(time_limit=0.2)
def hang() -> None:
    if keptlog.current_job().delivery_count == 1:
        threading.Event().wait(600)


@queue.task
def wait_for_go() -> int:
    while not (HOME / "go").exists():
        time.sleep(0.02)
    return os.getpid()


@queue.task(max_deliveries=1)
def crash() -> None:
    os._exit(3)


@queue.task
def leave_an_orphan() -> int:
    return int(subprocess.check_output(["sh", "-c", "sleep 0.1 >&- & echo $!"]))
