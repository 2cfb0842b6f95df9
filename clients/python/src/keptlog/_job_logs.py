# SPDX-License-Identifier: Apache-2.0
"""Names the running job in what the user's code logs."""

import functools
import logging
from typing import Any

from ._running import CURRENT
from ._transport import log


@functools.cache
def name_jobs_in_records() -> None:
    """Gives each record that is made during a job the attributes `keptlog_job` and `keptlog_task`.

    A filter could not do this, because it belongs to one logger or handler, and the program may add more at any time.
    """
    make_record = logging.getLogRecordFactory()

    def make_named_record(*args: Any, **kwargs: Any) -> logging.LogRecord:
        record = make_record(*args, **kwargs)
        if (job := CURRENT.get(None)) is not None:
            record.keptlog_job, record.keptlog_task = job.id, job.task
        return record

    logging.setLogRecordFactory(make_named_record)


class CommandFormatter(logging.Formatter):
    """The format of the worker command. The library's own lines name their job in their text."""

    def __init__(self) -> None:
        super().__init__("%(asctime)s %(levelname)s [%(process)d] %(name)s: %(message)s")

    def formatMessage(self, record: logging.LogRecord) -> str:
        line, fields = super().formatMessage(record), vars(record)
        if "keptlog_job" not in fields or record.name == log.name:
            return line
        return f"{line} task={fields.get('keptlog_task')!r} id={fields['keptlog_job']}"
