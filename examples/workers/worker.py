#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Bills the orders of a consumer group. Usage: KEPTLOG_CLIENT_TOKEN=kpt_... worker.py GROUP_URL

Without a token, it logs in with KEPTLOG_CLIENT_USERNAME and KEPTLOG_CLIENT_PASSWORD, which `keptlog dev` prints.
"""
import base64
import http.client
import json
import os
import signal
import sys
import threading
import time
import traceback
import urllib.error
import urllib.request
from typing import Any

stopping = threading.Event()


def bill(event: dict[str, Any]) -> None:
    """Your work goes here. After a crash, the same event can come again."""
    order = event["data"]["order"]
    time.sleep(event["data"].get("seconds", 0))
    print("billed order", order, flush=True)


def authorization() -> str:
    if token := os.getenv("KEPTLOG_CLIENT_TOKEN"):
        return "Bearer " + token
    login = os.getenv("KEPTLOG_CLIENT_USERNAME", "") + ":" + os.getenv("KEPTLOG_CLIENT_PASSWORD", "")
    return "Basic " + base64.b64encode(login.encode()).decode()


def post(path: str, body: dict[str, str] | None = None, until: threading.Event | None = None) -> Any:
    """Repeats the request until the server has decided, or `until` is set. Returns None for no content, and for a claim that has expired."""
    headers = {"Authorization": authorization(), "Content-Type": "application/json"}
    request = urllib.request.Request(sys.argv[1] + path, json.dumps(body).encode() if body else b"", headers)
    while not (until and until.is_set()):
        try:
            with urllib.request.urlopen(request, timeout=10) as reply:
                return None if reply.status == 204 else json.load(reply)
        except urllib.error.HTTPError as error:
            print(error.code, error.read().decode(), file=sys.stderr)
            if error.code == 409:
                return None
            if error.code < 500 and error.code != 429:
                os._exit(1)  # Unlike sys.exit, this ends the process from any thread.
        except (OSError, http.client.HTTPException) as error:
            print(error, file=sys.stderr)
        time.sleep(1)
    return None


def extend(path: str, lease_ms: int, done: threading.Event) -> None:
    """Keeps the job from going to another worker while this one is busy with it."""
    while not done.wait(lease_ms / 3000) and post(path + "/extend", until=done):
        pass


for stop in (signal.SIGTERM, signal.SIGINT):
    signal.signal(stop, lambda *_: stopping.set())

# A signal lets the claim and its job finish, so the wait is shorter than the 10 s that Docker allows.
while not stopping.is_set():
    if (claim := post("/claims?wait=5s", until=stopping)) and claim["events"]:
        claimed, finished = "/claims/" + claim["claim_id"], threading.Event()
        threading.Thread(target=extend, args=(claimed, claim["lease_ms"], finished), daemon=True).start()
        try:
            bill(claim["events"][0])
        except Exception as error:  # noqa: BLE001 - whatever went wrong, the group retries the event.
            post(claimed + "/release", {"reason": repr(error)[:255], "detail": traceback.format_exc()[-8000:]})
        else:
            post(claimed + "/ack")
        finished.set()
