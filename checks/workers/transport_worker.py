# SPDX-License-Identifier: Apache-2.0
"""The Python sender of transport.py, which describes its calls."""

import functools
import json
import os
import sys
import threading
from typing import Any

import keptlog

LAST_JOBS: dict[keptlog.Queue, keptlog.Job[Any]] = {}


@functools.cache
def queue_of(url: str, stream: str, ca: str, seconds: int, **login: Any) -> keptlog.Queue:
    client = keptlog.Client(url, username="root" if "password" in login else None, ca_file=ca or None, retry_timeout=seconds, **login)
    return keptlog.Queue("rules", stream=stream, client=client)


def answer(call: str, **place: Any) -> None:
    queue, outcome = queue_of(**place), "ok"
    try:
        if call == "send":
            LAST_JOBS[queue] = queue.send("act")
        elif call == "status":
            LAST_JOBS[queue].status()
        else:
            queue.counts()
    except keptlog.KeptlogError as error:
        outcome = f"{'unconfirmed' if isinstance(error, keptlog.SendUnconfirmed) else 'failed'} {error!r}"
    os.write(1, f"@{place['stream']} {outcome}\n".encode())


for line in sys.stdin:
    threading.Thread(target=answer, kwargs=json.loads(line), daemon=True).start()
