# SPDX-License-Identifier: Apache-2.0
"""What a worker does with the server's answer to its declaration. The server's own tests have the rules."""

import collections
import json

import pytest
from support import eventually, in_state, working

import keptlog


def failing_tasks(queue, **limits):
    """Declares a task that always fails for each name, and returns the counts of their tries and hooks."""
    calls = collections.Counter()

    def declare(name, limit):
        def fail():
            calls[name] += 1
            raise ValueError("The provider is down.")

        queue.task(name=name, max_deliveries=limit, backoff=0, on_dead=lambda: calls.update([f"{name} is dead"]))(fail)

    for name, limit in limits.items():
        declare(name, limit)
    return calls


@pytest.mark.parametrize(("permissions", "queue_limit"), [((), "0"), (("manage_topics",), "10")])
def test_a_job_of_a_queue_from_a_file_fails_for_good(api, own_clients, permissions, queue_limit):
    api.create_queue("jobs")
    user = api.create_user("worker", "poll_messages", "send_messages", *permissions)
    queue = keptlog.Queue("jobs", client=keptlog.Client(username=user, password="a-long-password"))
    calls = failing_tasks(queue, charge=None)

    with working(queue):
        in_state(queue.send("charge"), "dead")

    assert calls == {"charge": 9, "charge is dead": 1}
    assert api.options("jobs")["max_deliveries"] == queue_limit


def test_a_task_may_have_a_higher_limit_than_the_default_and_the_others_keep_that(keptlog_server):
    queue = keptlog.Queue("jobs")
    calls = failing_tasks(queue, patient=12, usual=None)

    with working(queue):
        for job in [queue.send("patient"), queue.send("usual")]:
            in_state(job, "dead")

    assert calls == {"patient": 12, "patient is dead": 1, "usual": 9, "usual is dead": 1}


def test_a_worker_repeats_its_declaration_under_the_name_of_its_claims(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url), lease="1m")
    queue.task(name="t")(lambda: None).schedule("nightly", cron="@yearly")

    with working(queue):
        eventually(lambda: len(proxy.paths("/declare")) == 2 and proxy.paths("/work"))

    start, repeat = [one for one in proxy.requests if one.path.endswith("/declare")]
    claim = next(one for one in proxy.requests if "/work" in one.path)
    assert json.loads(repeat.body) == json.loads(start.body) | {"mode": "repeat"}
    assert repeat.headers["User-Agent"] == claim.headers["User-Agent"]
