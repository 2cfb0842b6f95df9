# SPDX-License-Identifier: Apache-2.0
"""The tries, the back-off and the time limit of one send. checks/workers has the rules that all workers share."""

import pytest
from support import in_state, working

import keptlog
from keptlog._worker import _consumer


def test_a_send_replaces_the_tries_of_its_task_in_both_directions(keptlog_server):
    queue, tries = keptlog.Queue("jobs", max_deliveries=5), []

    @queue.task(max_deliveries=2, backoff="1h")
    def fail(name):
        tries.append((name, keptlog.current_job().last_delivery))
        raise OSError

    fail.with_options(max_deliveries=1).send("fewer")
    more = fail.with_options(max_deliveries=3).with_options(backoff=0).send("more")
    keptlog_server.drain(queue)

    assert sorted(tries) == [("fewer", True), ("more", False), ("more", False), ("more", True)]
    assert more.status().state == "dead"


def test_a_send_and_a_schedule_have_the_same_header(api, queue):
    task = queue.task(name="ocr")(lambda: None).with_options(max_deliveries=2, backoff="1.1s", time_limit="5m")
    task.send()
    task.set_schedule("nightly", every="1d")

    expected = '{"max_deliveries":2,"backoff_ms":1100,"time_limit_ms":300000}'
    assert api.call("GET", "topics/jobs/events")["events"][0]["headers"]["keptlog-limits"] == expected
    assert api.call("GET", "topics/jobs/schedules/nightly")["headers"]["keptlog-limits"] == expected


@pytest.mark.parametrize(
    "options",
    [{"max_deliveries": 0}, {"max_deliveries": True}, {"max_deliveries": "2"}, {"backoff": "31d"}, {"time_limit": 0}],
)
def test_a_limit_out_of_range_is_refused(options):
    with pytest.raises(ValueError, match=next(iter(options))):
        keptlog.Queue("jobs").prepare("ocr", **options)


def test_a_job_with_one_try_never_starts_as_a_prefetched_one(queue, monkeypatch):
    started, start = [], _consumer.Consumer._distribute

    def distribute(self, state, reply, slots):
        start(self, state, reply, slots)
        prefetched = {claim["claim_id"] for claim in reply["claims"] if claim.get("prefetched")}
        started.extend(event for run in self._runs.values() if run.claim.id in prefetched for event in run.events)

    monkeypatch.setattr(_consumer.Consumer, "_distribute", distribute)
    task = queue.task(name="quick")(lambda: None)
    sent = queue.send_many([task.prepare()] * 200 + [task.with_options(max_deliveries=1).prepare()] * 5)
    with working(queue):
        assert {in_state(job, "done").delivery_count for job in sent.jobs[-5:]} == {1}

    assert not [event for event in started if "keptlog-limits" in event["headers"]]
