# SPDX-License-Identifier: Apache-2.0
import multiprocessing
import os

from gevent import monkey

# This comes first, because gevent chooses a start method if there is none.
multiprocessing.set_start_method("spawn")
monkey.patch_all()

import time  # noqa: E402

import keptlog  # noqa: E402

queue = keptlog.Queue("green")


@queue.task
def nap() -> str:
    time.sleep(0.01)
    return time.sleep.__module__


@queue.task(time_limit=0.1, backoff=0)
def oversleep() -> int:
    if keptlog.current_job().delivery_count == 1:
        time.sleep(600)
    return os.getpid()


@queue.task
def pid() -> int:
    return os.getpid()
