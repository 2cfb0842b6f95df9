# SPDX-License-Identifier: Apache-2.0
"""The user's program as the supervisor's child. It describes its queues, and then runs their handlers."""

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
from .._errors import RequestFailed
from .._transport import log
from ._channel import ANSWER, ASK, LOG, READY, Channel, pack, unpack
from ._queues import WorkerQueue, working_on
from ._runner import Runner
from ._shutdown import handling_signals

SOCKETS_VARIABLE = "_KEPTLOG_WORKER_SOCKETS"
EXIT_SECONDS = 5
LOG_FORMAT = "%(asctime)s %(levelname)s [%(process)d] %(name)s: %(message)s"


def is_child() -> bool:
    return SOCKETS_VARIABLE in os.environ


def work_as_child(queues: Sequence[WorkerQueue], clients: Sequence[Client], log_level: str) -> None:
    """Runs the jobs that the supervisor claims, until it hangs up. `clients` has the client of each queue."""
    ends = [socket.socket(fileno=int(number)) for number in os.environ.pop(SOCKETS_VARIABLE).split(",")]
    for end in ends:
        end.set_inheritable(False)
    control, *channels = map(Channel, ends)
    if reconfigure := getattr(sys.stdout, "reconfigure", None):
        # A handler's output should reach a container's log at once, and survive a kill.
        reconfigure(line_buffering=True)
    _set_up_logging(log_level)

    def answer(id: int, number: int, what: str, arguments: tuple[Any, ...]) -> None:
        try:
            if what == "request":
                value: Any = queues[number].remote.transport.request(*arguments)
            else:
                value = "".join(getattr(clients[number], what)())
        except RequestFailed as error:
            value = error
        except Exception as error:  # noqa: BLE001 - The supervisor raises it, but must not import its class.
            value = RuntimeError(f"{type(error).__name__}: {error}")
        control.write(ANSWER + pack((id, value)))

    def serve(message: bytes) -> None:
        if message[:1] == LOG:
            log.log(*unpack(message[1:]))
        elif message[:1] == ASK:
            threading.Thread(target=answer, args=unpack(message[1:]), name="keptlog-answer", daemon=True).start()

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
        runner = Runner(queues, control, channels)
        runner.start_threads()
        # This is JSON, because a pickle could make the supervisor import a class of the program.
        control.write(READY + json.dumps(description, default=os.fspath).encode())
        runner.run(serve)
        if sys.platform != "win32":
            # This asks the handlers' programs to end, also if the supervisor was killed.
            os.killpg(os.getpgrp(), signal.SIGTERM)
    # If the supervisor was killed, nobody else would end a child whose threads keep it alive.
    timer = threading.Timer(EXIT_SECONDS, os._exit, (1,))
    timer.daemon = True
    timer.start()


def _describe(queue: WorkerQueue, client: Client) -> dict[str, Any]:
    settings = {field.name: getattr(client, field.name) for field in dataclasses.fields(client) if field.init}
    # A consumer has its own rules for retries.
    del settings["retry_timeout"]
    kept = [name for name, value in settings.items() if callable(value) or (name == "ssl_context" and value)]
    return {
        "name": queue.remote.name,
        "stream": queue.remote.stream,
        "client": {name: value for name, value in settings.items() if name not in kept},
        "kept_settings": kept,
        "options": queue.options,
        "schedules": queue.schedules,
        "time_limits": {name: task.time_limit for name, task in queue.tasks.items()},
    }


def _set_up_logging(level: str) -> None:
    """Prints the records for which the program has no handler of its own."""

    def is_unhandled(record: logging.LogRecord) -> bool:
        logger: logging.Logger | None = logging.getLogger(record.name)
        while logger is not None:
            if any(other is not handler and not isinstance(other, logging.NullHandler) for other in logger.handlers):
                return False
            logger = logger.parent
        return True

    handler = logging.StreamHandler()
    handler.addFilter(is_unhandled)
    logging.basicConfig(level=level, format=LOG_FORMAT, handlers=[handler])
    # By default, dictConfig disables each logger that exists, and ours exists from the library's import on.
    log.disabled = False
