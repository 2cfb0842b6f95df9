# SPDX-License-Identifier: Apache-2.0
"""What a worker needs to run for a year: new processes, a probe, and logs that name their job."""

import argparse
import collections
import contextlib
import json
import logging
import os
import socket
import subprocess
import threading

import pytest
from apps import leaky
from support import PATIENCE, eventually, exchange, in_state, program, working

import keptlog
from keptlog._worker import add_arguments


def worker(*options, **more):
    return program("-m", "keptlog", "leaky:queue", *options, **more)


@pytest.fixture
def port():
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


def health(port):
    with contextlib.suppress(ConnectionError):
        reply, body = exchange(f"http://127.0.0.1:{port}", "GET", "/health?probe", None, {})
        return reply.status, json.loads(body)


def test_each_process_runs_its_number_of_jobs_and_each_job_runs_once(keptlog_server, tmp_path, port):
    notes, log = tmp_path / "notes", tmp_path / "log"
    sent = leaky.queue.send_many(leaky.note.prepare(str(notes), name) for name in range(250))
    options = ("--max-jobs-per-process=100", "--log-jobs", f"--health-port={port}")
    with log.open("w") as output, worker(*options, stderr=output) as command:
        assert max(collections.Counter(sent.results(PATIENCE)).values()) <= 100
        assert health(port) == (200, {"status": "ok", "connected": True})
        command.terminate()
        assert command.wait(PATIENCE) == 0

    assert sorted(map(int, notes.read_text().split())) == list(range(250))
    assert {(status.delivery_count, status.failures) for status in sent.statuses()} == {(1, ())}
    text, first = log.read_text(), sent.jobs[0].id
    assert f"shop: Noted. task='note' id={first}\n" in text
    assert f"A try has ended: queue=leaky task='note' id={first} delivery=1 outcome=done duration_ms=" in text
    assert (text.count("A try has ended"), text.count("WARNING"), text.count("ERROR")) == (250, 0, 0)


def test_a_long_job_outlasts_its_replacement_and_shares_the_concurrency_with_it(keptlog_server, tmp_path):
    gates = [tmp_path / name for name in "abc"]
    long = leaky.wait_for.send(str(gates[0]))
    with worker("--max-memory-per-process=150MiB", "--concurrency=2", "--shutdown-timeout=0"):
        in_state(long, "running")
        first = leaky.leak.send(1).result(PATIENCE)
        assert leaky.leak.send(150).result(PATIENCE) == first
        second, third = leaky.queue.send_many(leaky.wait_for.prepare(str(gate)) for gate in gates[1:]).jobs
        in_state(second, "running")
        assert third.status().state == "ready"

        gates[0].touch()
        assert (long.result(PATIENCE), long.status().delivery_count) == ((first, False), 1)
        in_state(third, "running")
        gates[2].touch()
        assert third.result(PATIENCE)[0] != first


@pytest.mark.parametrize(("text", "size"), [("200MiB", 200 << 20), ("1.5GB", 1_500_000_000), ("512Mi", 512 << 20)])
def test_a_size_needs_its_unit(text, size):
    add_arguments(parser := argparse.ArgumentParser(exit_on_error=False))
    assert parser.parse_args(["--max-memory-per-process", text]).max_memory_per_process == size
    with pytest.raises(argparse.ArgumentError, match="with a unit"):
        parser.parse_args(["--max-memory-per-process", "200"])


def test_the_probe_stays_good_through_an_outage_also_at_the_start(proxy, port):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))
    direct = keptlog.Queue("jobs", client=keptlog.Client(proxy.target))
    queue.task(name="quick")(lambda: None)
    away, back = ((200, {"status": "ok", "connected": is_connected}) for is_connected in (False, True))
    proxy.rule = lambda request: 503
    with working(queue, health_port=port):
        assert eventually(lambda: health(port)) == away
        proxy.rule = lambda request: None
        eventually(lambda: health(port) == back)
        proxy.rule = lambda request: 503
        direct.send("quick")
        eventually(lambda: health(port) == away)
        proxy.rule = lambda request: None
        eventually(lambda: health(port) == back)
        assert exchange(f"http://127.0.0.1:{port}", "GET", "/", None, {})[0].status == 404
    assert health(port) is None


def test_the_probe_fails_when_all_threads_are_lost(queue, port, monkeypatch):
    monkeypatch.setattr("keptlog._worker._consumer._STUCK_SECONDS", 0)
    release = threading.Event()
    hang = queue.task(name="hang", time_limit=0.1)(lambda: release.wait(PATIENCE))
    with working(queue, concurrency=1, shutdown_timeout=0, health_port=port):
        hang.with_options(max_deliveries=1).send()
        eventually(lambda: health(port) == (503, {"status": "stuck", "connected": True}))
        release.set()
        eventually(lambda: health(port)[0] == 200)


def test_the_probe_says_that_the_program_is_loading_and_a_taken_port_ends_the_worker(keptlog_server, tmp_path, port):
    (tmp_path / "slow.py").write_text("import threading\nthreading.Event().wait()\n")
    with program("-m", "keptlog", "slow:queue", f"--health-port={port}", cwd=tmp_path) as loading:
        assert eventually(lambda: health(port)) == (503, {"status": "starting", "connected": False})
        with worker(f"--health-port={port}", stderr=subprocess.PIPE, text=True) as second:
            assert f"The health port {port} cannot be opened" in second.communicate(timeout=PATIENCE)[1]
        loading.terminate()
        loading.wait(PATIENCE)


def test_records_name_their_job_and_each_try_has_a_line(queue, caplog):
    shop = logging.getLogger("shop")

    @queue.task(max_deliveries=2, on_dead=lambda: shop.warning("on_dead"))
    async def fail():
        shop.warning("handler")
        raise OSError

    @queue.task
    def snooze():
        raise keptlog.Snooze("1h")

    caplog.set_level(logging.INFO, "keptlog")
    with working(queue, log_jobs=True):
        in_state(job := fail.send(), "dead")
        snoozed = snooze.send()
        eventually(lambda: snoozed.status().due_at)
    shop.warning("outside")

    own = [vars(record) for record in caplog.records if record.name == "shop"]
    assert [(one.get("keptlog_job"), one.get("keptlog_task")) for one in own] == [(job.id, "fail")] * 3 + [(None, None)]
    ends = [line.split()[-2] for line in caplog.messages if line.startswith("A try has ended")]
    assert ends == ["outcome=failed", "outcome=dead", "outcome=put_off"]


@pytest.mark.parametrize("status", [404, 401])
def test_a_new_process_goes_on_through_a_fault_that_would_end_a_starting_worker(proxy, tmp_path, status):
    queue, gate = keptlog.Queue("leaky", max_deliveries=2), tmp_path / "gate"
    first = queue.send("wait_for", {"file": str(gate)})
    claimed, refused = [], []

    def rule(request):
        # Only the second process asks for a job again, or looks for the queue again.
        if claimed and len(refused) < 3 and "/declare" not in request.path and b'"extend"' not in request.body:
            refused.append(request)
            return status
        if "slots=" in request.path:
            claimed.append(request)
        return None

    proxy.rule = rule
    with worker("--max-jobs-per-process=1", env=os.environ | {"KEPTLOG_CLIENT_URL": proxy.url}) as command:
        eventually(lambda: len(refused) == 3 or command.poll() is not None)
        assert command.poll() is None
        second = queue.send("leak", {"mebibytes": 0}).result(PATIENCE)
        gate.touch()
        assert first.result(PATIENCE)[0] != second
