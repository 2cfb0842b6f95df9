# SPDX-License-Identifier: Apache-2.0
"""The options of a worker, and their spelling on the command line."""

import argparse
import re
import sys
from collections.abc import Mapping, Sequence

from .._durations import seconds
from ._shutdown import SHUTDOWN_TIMEOUT

type Concurrency = int | Mapping[str, int]
"""The jobs that run at once, in all queues together, or in each queue by its name."""

CONCURRENCY = 8


def thread_count(concurrency: Concurrency) -> int:
    return sum(concurrency.values()) if isinstance(concurrency, Mapping) else concurrency


def check_concurrency(concurrency: Concurrency, queue_names: Sequence[str]) -> None:
    if isinstance(concurrency, Mapping) and concurrency.keys() != set(queue_names):
        given, wanted = ", ".join(concurrency) or "no queue", ", ".join(queue_names)
        raise ValueError(f"The concurrency names {given}, but must name exactly the worker's queues: {wanted}.")
    if min(concurrency.values() if isinstance(concurrency, Mapping) else [concurrency]) < 1:
        raise ValueError(f"The concurrency must be at least 1, but it is {concurrency}.")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add(
        "--concurrency",
        type=_concurrency,
        default=CONCURRENCY,
        help="jobs at once in each process, or for each queue as in urgent=2,bulk=20 (default: %(default)s)",
    )
    add("--processes", type=_count, default=1, help="processes that run handlers (default: %(default)s)")
    add("--max-jobs-per-process", type=_count, metavar="JOBS", help="replace a process after so many jobs")
    add(
        "--max-memory-per-process",
        type=_size,
        metavar="SIZE",
        help="replace a process whose resident memory exceeds this after a job, as in 200MiB",
    )
    add("--health-port", type=_port, metavar="PORT", help="answer /health on this port, for a liveness probe")
    add("--log-jobs", action="store_true", help="log one line at the end of each try")
    add(
        "--shutdown-timeout",
        type=_duration,
        default=SHUTDOWN_TIMEOUT,
        metavar="DURATION",
        help="how long running jobs get after SIGTERM or Ctrl-C (default: %(default)s)",
    )
    add(
        "--log-level",
        type=str.upper,
        choices=("DEBUG", "INFO", "WARNING", "ERROR"),
        default="INFO",
        help="applies unless your code configures logging (default: %(default)s)",
    )
    add(
        "--reload", action="store_true", help="for development: restart when a Python file below this directory changes"
    )


def option_names() -> list[str]:
    add_arguments(parser := argparse.ArgumentParser())
    return list(vars(parser.parse_args([])))


def _port(text: str) -> int:
    if not text.isdecimal() or not 0 < int(text) < 65_536:
        raise argparse.ArgumentTypeError(f"{text!r} is not a port from 1 to 65535")
    return int(text)


def _size(text: str) -> int:
    if sys.platform == "win32":
        raise argparse.ArgumentTypeError("the worker cannot measure its memory on Windows")
    found = re.fullmatch(r"(\d+(?:\.\d+)?) ?([kmg])(i?)b?", text.lower())
    if not found or not (size := int(float(found[1]) * (1024 if found[3] else 1000) ** (1 + "kmg".index(found[2])))):
        raise argparse.ArgumentTypeError(f"{text!r} is not a size with a unit, such as 200MiB or 1.5GB")
    return size


def _count(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text!r} is not a whole number of at least 1")
    return int(text)


def _concurrency(text: str) -> Concurrency:
    if "=" not in text:
        return _count(text)
    pairs = [pair.rpartition("=") for pair in text.split(",")]
    counts = {name.strip(): _count(count.strip()) for name, _, count in pairs}
    if len(counts) < len(pairs) or "" in counts:
        raise argparse.ArgumentTypeError(f"{text!r} must name each queue once, as in urgent=2,bulk=20")
    return counts


def _duration(text: str) -> float:
    try:
        return seconds(float(text) if text.replace(".", "", 1).isdecimal() else text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None
