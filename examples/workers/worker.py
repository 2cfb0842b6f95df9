#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Bills the orders of a consumer group. Usage: KEPTLOG_CLIENT_TOKEN=kpt_... worker.py GROUP_URL"""
import http.client
import json
import os
import sys
import time
import urllib.error
import urllib.request
from typing import Any


def bill(event: dict[str, Any]) -> None:
    """Your work goes here. After a crash, the same event can come again."""
    print("billed order", event["data"]["order"], flush=True)


def post(path: str, body: dict[str, str] | None = None) -> Any:
    """Repeats the request until the server has decided. Returns None for no content, and for a claim that has expired."""
    headers = {"Authorization": "Bearer " + os.environ["KEPTLOG_CLIENT_TOKEN"], "Content-Type": "application/json"}
    request = urllib.request.Request(sys.argv[1] + path, json.dumps(body).encode() if body else b"", headers)
    while True:
        try:
            with urllib.request.urlopen(request, timeout=30) as reply:
                return None if reply.status == 204 else json.load(reply)
        except urllib.error.HTTPError as error:
            print(error.code, error.read().decode(), file=sys.stderr)
            if error.code == 409:
                return None
            if error.code < 500 and error.code != 429:
                sys.exit(1)
        except (OSError, http.client.HTTPException) as error:
            print(error, file=sys.stderr)
        time.sleep(1)


while True:
    if (claim := post("/claims?wait=20s")) and claim["events"]:
        try:
            bill(claim["events"][0])
        except Exception as error:  # noqa: BLE001 - whatever went wrong, the group retries the event.
            post(f"/claims/{claim['claim_id']}/release", {"reason": repr(error)})
        else:
            post(f"/claims/{claim['claim_id']}/ack")
