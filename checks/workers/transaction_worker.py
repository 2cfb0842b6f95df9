# SPDX-License-Identifier: Apache-2.0
"""Python's programs for transactions.py. Run it to get the sender, or give its queue `orders` to a worker."""
import os
import sys
from concurrent.futures import ThreadPoolExecutor

import keptlog.sqlalchemy
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session

TRANSACTIONS_AT_ONCE = 4

# The driver reads the PG* variables.
engine = create_engine("postgresql+psycopg://")
outbox = keptlog.sqlalchemy.Outbox(engine)
orders = keptlog.Queue("orders", outbox=outbox)


def say(line: str) -> None:
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


@orders.task
def record(n: int) -> None:
    say(f"@ran {n} {keptlog.current_job().id}")


def transact(line: str) -> None:
    number, kind = line.split()
    n = int(number)
    with Session(engine) as session:
        joined = record.with_options(transaction=session)
        if kind == "savepoint":
            savepoint = session.begin_nested()
            joined.send(-n)
            savepoint.rollback()
        session.execute(text("INSERT INTO orders VALUES (:n, :job)"), {"n": n, "job": joined.send(n).id})
        if kind != "rollback":
            session.commit()
    say(f"@ended {n}")


if __name__ == "__main__":
    outbox.create_table()
    with ThreadPoolExecutor(TRANSACTIONS_AT_ONCE) as threads:
        list(threads.map(transact, sys.stdin))
