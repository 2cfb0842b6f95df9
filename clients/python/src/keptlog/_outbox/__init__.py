# SPDX-License-Identifier: Apache-2.0
"""Jobs that commit with the application's data. docs/reference/outbox.md has the table and the rules of its relay.

_calls   decides which calls become rows, and shows the jobs that are still rows. Django and SQLAlchemy extend it
_rows    turns a call into rows, and a row into a job's status
_table   has all SQL
_relay   decides when rows are sent: after a commit, in a sweep, and at the exit
_round   sends the rows of some transactions once
"""

from ._calls import Outbox, Uncommitted
from ._round import relay_all
from ._rows import Row
from ._table import Connection, OutboxStatus, Table, create_statements

__all__ = ["Connection", "Outbox", "OutboxStatus", "Row", "Table", "Uncommitted", "create_statements", "relay_all"]
