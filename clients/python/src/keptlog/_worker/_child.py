# SPDX-License-Identifier: Apache-2.0
"""The user's program as the supervisor's child. It describes its queues, and then runs their handlers."""

import argparse
import dataclasses
import json
import logging
import os
import signal
import socket
import sys
import threading
from collections.abc import Sequence
from typing import Any

from .._client import Client
from .._job_logs import CommandFormatter
from .._transport import log
from ._arguments import Concurrency, check_concurrency
from ._channel import ANSWER, ASK, LOG, READY, Channel, Message
from ._handlers import Handlers, Reporting
from ._queues import WorkerQueue, working_on
from ._shutdown import handling_signals

SOCKETS_VARIABLE = "_KEPTLOG_WORKER_SOCKETS"
EXIT_SECONDS = 5
_IS_PRINTED = "keptlog_is_printed"


def is_child() -> bool:
    return SOCKETS_VARIABLE in os.environ


def work_as_child(queues: Sequence[WorkerQueue], clients: Sequence[Client], options: argparse.Namespace) -> None:
    """Runs the jobs that the supervisor claims, until it hangs up. `clients` has the client of each queue."""
    _check(queues, clients, options.concurrency)
    ends = [socket.socket(fileno=int(number)) for number in os.environ.pop(SOCKETS_VARIABLE).split(",")]
    for end in ends:
        end.set_inheritable(False)
    channels = [Channel(end) for end in ends]
    control = channels[0]
    if reconfigure := getattr(sys.stdout, "reconfigure", None):
        # A handler's output should reach a container's log at once, and survive a kill.
        reconfigure(line_buffering=True)
    _set_up_logging(options.log_level)

    def answer(id: int, queue_number: int, setting: str) -> None:
        try:
            value: str | Exception = "".join(getattr(clients[queue_number], setting)())
        except Exception as error:  # noqa: BLE001 - The supervisor raises it, but must not import its class.
            value = RuntimeError(f"{type(error).__name__}: {error}")
        control.write((ANSWER, (id, value)))

    def serve(message: Message) -> None:
        kind, value = message
        if kind == LOG:
            level, text, is_printed = value
            log.log(level, text, extra={_IS_PRINTED: is_printed})
        elif kind == ASK:
            threading.Thread(target=answer, args=value, name="keptlog-answer", daemon=True).start()

    # A service manager may signal all processes, but the supervisor decides when this one ends. SIG_IGN would be
    # inherited by the programs that handlers start.
    with working_on(queues), handling_signals(lambda number: None):
        description = {
            "queues": [_describe(queue, client) for queue, client in zip(queues, clients, strict=True)],
            # The program may have set these, as with a .env file.
            "variables": {name: value for name, value in os.environ.items() if name.startswith(("KEPTLOG_", "SSL_"))},
            "directory": os.getcwd(),
            "log_level": log.getEffectiveLevel(),
        }
        handlers = Handlers(queues, channels, Reporting(options.log_jobs, bool(options.max_memory_per_process)))
        handlers.start_threads()
        # This is JSON, because a pickle could make the supervisor import a class of the program.
        control.write((READY, json.dumps(description, default=os.fspath)))
        handlers.run(serve)
        if sys.platform != "win32":
            # This asks the handlers' programs to end, also if the supervisor was killed.
            os.killpg(os.getpgrp(), signal.SIGTERM)
    # If the supervisor was killed, nobody else would end a child whose threads keep it alive.
    timer = threading.Timer(EXIT_SECONDS, os._exit, (1,))
    timer.daemon = True
    timer.start()


def _check(queues: Sequence[WorkerQueue], clients: Sequence[Client], concurrency: Concurrency) -> None:
    if any(client.ssl_context for client in clients):
        sys.exit(
            "The worker command makes its requests in another process, which an ssl_context cannot reach. "
            "Give the client ca_file, cert_file and key_file instead, or call keptlog.work in your own program."
        )
    try:
        check_concurrency(concurrency, [queue.remote.name for queue in queues])
    except ValueError as error:
        sys.exit(str(error))


def _describe(queue: WorkerQueue, client: Client) -> dict[str, Any]:
    settings = {field.name: getattr(client, field.name) for field in dataclasses.fields(client) if field.init}
    # A consumer has its own rules for retries.
    del settings["retry_timeout"], settings["read_timeout"]
    functions = [name for name, value in settings.items() if callable(value)]
    return {
        "name": queue.remote.name,
        "stream": queue.remote.stream,
        "client": {name: value for name, value in settings.items() if name not in functions},
        "functions": functions,
        "options": queue.options,
        "schedules": queue.schedules,
        "tasks": {name: task._limits for name, task in queue.tasks.items()},
        "other_tasks": {name: task._limits for name, task in queue.other_tasks.items()},
    }


def _set_up_logging(level: str) -> None:
    """Prints the records for which the program has no handler of its own."""

    def is_unhandled(record: logging.LogRecord) -> bool:
        logger: logging.Logger | None = logging.getLogger(record.name)
        while logger is not None:
            if any(other is not handler and not isinstance(other, logging.NullHandler) for other in logger.handlers):
                return False
            logger = logger.parent
        return not getattr(record, _IS_PRINTED, False)

    handler = logging.StreamHandler()
    handler.addFilter(is_unhandled)
    handler.setFormatter(CommandFormatter())
    logging.basicConfig(level=level, handlers=[handler])
    # By default, dictConfig disables each logger that exists, and ours exists from the library's import on.
    log.disabled = False
