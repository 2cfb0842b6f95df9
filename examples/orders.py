#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An order service in Python, without other packages. See README.md in this directory.

It keeps its own data in orders.db in the current directory.
"""
import base64
import http.client
import json
import os
import random
import sqlite3
import sys
import time
import urllib.error
import urllib.request

TOPIC = os.environ.get("KEPTLOG_CLIENT_URL", "http://127.0.0.1:3000") + "/streams/shop/topics/orders"
USER = os.environ.get("KEPTLOG_ROOT_USERNAME", "") + ":" + os.environ.get("KEPTLOG_ROOT_PASSWORD", "")

db = sqlite3.connect("orders.db")
db.executescript("""
    create table if not exists producer (id integer);
    create table if not exists orders (sequence integer primary key, text text, sent integer default 0);
    create table if not exists refused (sequence integer primary key);
    create table if not exists shipped (offset integer primary key, text text);
""")


def call(method, path, body=None, headers={}):
    """Repeats a request until the server has answered it, for up to a minute."""
    headers = {"Authorization": "Basic " + base64.b64encode(USER.encode()).decode(), **headers}
    deadline = time.monotonic() + 60
    while True:
        try:
            request = urllib.request.Request(TOPIC + path, body, headers, method=method)
            with urllib.request.urlopen(request, timeout=10) as reply:
                return reply.read()
        except urllib.error.HTTPError as e:
            if (e.code < 500 and e.code != 429) or time.monotonic() > deadline:
                raise
        except (OSError, http.client.HTTPException):  # no answer
            if time.monotonic() > deadline:
                raise
        time.sleep(1)


def order(text):
    """Writes the order down, then sends all that are not sent. After a crash in between, the server recognises the sequence."""
    with db:
        if not db.execute("select id from producer").fetchone():
            db.execute("insert into producer values (?)", [random.randrange(1, 2**63)])
        db.execute("insert into orders (text) values (?)", [text])
    [producer] = db.execute("select id from producer").fetchone()
    for sequence, unsent in db.execute("select sequence, text from orders where not sent order by sequence").fetchall():
        # After a refused order the sequence has a gap, which the server only allows in a new epoch.
        [epoch] = db.execute("select count(*) from refused").fetchone()
        refused = False
        try:
            call("POST", "/messages", unsent.encode(), {
                "Content-Type": "application/octet-stream", "Keptlog-Partition": "0",
                "Keptlog-Producer-Id": producer, "Keptlog-Producer-Epoch": epoch, "Keptlog-Producer-Sequence": sequence})
        except urllib.error.HTTPError as e:
            error = e.read().decode()
            refused = e.code in (400, 413)
            if refused:
                print(f"refused: {unsent}: {error}", file=sys.stderr)
            # That code means that the order was stored so long ago that the server can no longer compare it with this retry.
            elif "sequence_not_compared" not in error:
                raise
        with db:
            db.execute("update orders set sent = 1 where sequence = ?", [sequence])
            if refused:
                db.execute("insert into refused values (?)", [sequence])
    if refused:
        sys.exit(1)
    print("accepted:", text)


def ship():
    """Ships orders, then stores the last offset. After a crash in between, they come again: their offsets are already in the table."""
    while True:
        polled = json.loads(call("GET", "/messages?consumer_id=shipping-py&partition_id=0&kind=next&count=100"))
        if not polled["messages"]:
            return
        for message in polled["messages"]:
            offset, text = message["header"]["offset"], base64.b64decode(message["payload"]).decode()
            with db:
                if db.execute("insert or ignore into shipped values (?, ?)", [offset, text]).rowcount:
                    print("shipped:", text)
        call("PUT", "/consumer-offsets", json.dumps({"consumer_id": "shipping-py", "partition_id": 0, "offset": offset}).encode(),
             {"Content-Type": "application/json"})


try:
    if len(sys.argv) == 3 and sys.argv[1] == "order":
        order(sys.argv[2])
    elif sys.argv[1:] == ["ship"]:
        ship()
    else:
        print(f"Usage: {sys.argv[0]} order TEXT | ship", file=sys.stderr)
        sys.exit(2)
except urllib.error.HTTPError as e:
    sys.exit(f"Status {e.code}: {e.read().decode()}")
except (OSError, http.client.HTTPException) as e:
    sys.exit(f"No answer within a minute: {e}")
