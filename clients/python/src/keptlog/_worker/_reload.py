# SPDX-License-Identifier: Apache-2.0
"""The option `--reload` of the worker command."""

import os
import subprocess
import sys
import threading
from collections.abc import Sequence

from .._errors import KeptlogError
from ._shutdown import handling_signals

RELOAD_SHUTDOWN_SECONDS = 2
# A supervisor has deadlines for all steps of its shutdown, and they add up to less than this.
_END_SECONDS = 60


def run_with_reloads(command: Sequence[str]) -> None:
    """Restarts the whole worker after each change, so that it also sets the new options and schedules.

    The function `run_process` of watchfiles would kill a worker after 5 s, before it has given its jobs back.
    """
    try:
        import watchfiles
    except ImportError:
        raise KeptlogError("--reload needs the package watchfiles. Install it with: pip install watchfiles") from None
    stop = threading.Event()
    with handling_signals(lambda number: stop.set()):
        worker = subprocess.Popen(command)
        try:
            files = watchfiles.PythonFilter()
            for changes in watchfiles.watch(
                os.getcwd(), watch_filter=files, stop_event=stop, ignore_permission_denied=True
            ):
                print(f"Reloading, because {min(changes)[1]} has changed.", file=sys.stderr)
                _end(worker)
                if not stop.is_set():
                    worker = subprocess.Popen(command)
        finally:
            _end(worker)


def _end(worker: subprocess.Popen[bytes]) -> None:
    worker.terminate()
    try:
        worker.wait(_END_SECONDS)
    except subprocess.TimeoutExpired:
        worker.kill()
        worker.wait()
