# SPDX-License-Identifier: Apache-2.0
"""Fits the process's limit of open files to the worker, which has a pair of sockets for each handler thread."""

import contextlib
import sys

from .._errors import KeptlogError

# For the standard streams, logs, selectors and the connections to the server.
_OTHER_FILES = 64
# A handler usually has a few connections or files of its own.
_FILES_PER_HANDLER = 4


def raise_file_limit(threads: int, children: int = 1, retiring: int = 0) -> None:
    """Raises the soft limit, which children inherit. It raises KeptlogError if the sockets cannot fit.

    The process keeps one end of each pair for each of `children`, and has both ends while it starts one. It gets
    room for the `retiring` children and the handlers' own files too, as far as the hard limit allows.
    """
    if sys.platform == "win32":
        return
    import resource

    needed = (1 + threads) * (1 + children) + _OTHER_FILES
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = needed + (1 + threads) * retiring + _FILES_PER_HANDLER * threads
    if soft == resource.RLIM_INFINITY or soft >= wanted:
        return
    for limit in (wanted if hard == resource.RLIM_INFINITY else min(wanted, hard), needed):
        # macOS has a further limit below the hard one.
        with contextlib.suppress(ValueError, OSError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, limit), hard))
        soft = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
        if soft >= needed:
            return
    raise KeptlogError(
        f"These options need {needed} open files, but the process may have only {soft}. "
        "Raise the hard limit, as with `ulimit -n` or systemd's LimitNOFILE, or lower the concurrency."
    )
