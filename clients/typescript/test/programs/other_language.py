# SPDX-License-Identifier: Apache-2.0
"""The other half of python.test.ts. It runs TypeScript's jobs until its input ends, and sends two jobs of its own."""
import sys
import threading

import keptlog

ours, theirs = keptlog.Queue("python"), keptlog.Queue("typescript")


@ours.task
def resize(url: str, width: int = 200) -> dict[str, object]:
    if not url.endswith(".png"):
        raise keptlog.Reject("not a photo")
    job = keptlog.current_job()
    return {"url": f"{url}?w={width}", "id": job.id, "key": job.key}


stop = threading.Event()
worker = threading.Thread(target=ours.work, kwargs={"stop": stop}, daemon=True)
worker.start()

sent = theirs.send("shout", {"text": "grüße"}, key="acme")
assert sent.result(timeout=60) == {"text": "GRÜSSE", "id": sent.id, "key": "acme"}
try:
    theirs.send("shout", {"text": ""}).result(timeout=60)
except keptlog.JobFailed as failure:
    assert (failure.state, failure.reason) == ("dead", "nothing to shout")
    print("TypeScript has run Python's jobs.", flush=True)

sys.stdin.read()
stop.set()
worker.join()
