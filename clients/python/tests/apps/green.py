# SPDX-License-Identifier: Apache-2.0
from gevent import monkey

monkey.patch_all()

import multiprocessing  # noqa: E402
import time  # noqa: E402

import keptlog  # noqa: E402

multiprocessing.set_start_method("spawn")
queue = keptlog.Queue("green")


@queue.task
def nap() -> str:
    time.sleep(0.01)
    return time.sleep.__module__
