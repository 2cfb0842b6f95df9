# SPDX-License-Identifier: Apache-2.0
"""How a handler is stopped, and what counts if it is not."""

import asyncio
import contextlib
import random
import socket
import sys
import threading
import time
import weakref

import pytest
from support import PATIENCE, eventually, in_state, working

import keptlog
from keptlog import _stops


def until_told():
    """Waits for the request to stop, without the handler's noticing it."""
    eventually(lambda: keptlog.current_job()._stop.is_requested)


@pytest.fixture
def endless_grace(monkeypatch):
    monkeypatch.setattr(_stops, "GRACE_SECONDS", PATIENCE)


@pytest.mark.parametrize("cause", ["time limit", "cancellation", "shutdown"])
def test_a_handler_that_returns_without_noticing_the_stop_is_done(keptlog_server, endless_grace, cause):
    queue, runs, dead = keptlog.Queue("jobs", lease="1s"), [], []
    options = {"time_limit": 0.1 if cause == "time limit" else "1h", "on_dead": lambda: dead.append(1)}

    @queue.task(**options)
    def charge():
        runs.append("plain")
        until_told()
        return "charged"

    @queue.task(**options)
    async def charge_without_await():
        runs.append("async")
        until_told()
        return "charged"

    jobs = charge.send(), charge_without_await.send()
    with working(queue, shutdown_timeout=0):
        eventually(lambda: len(runs) == 2)
        for job in jobs if cause != "shutdown" else ():
            if cause == "cancellation":
                assert job.cancel().cancelled
            job.result(PATIENCE)

    assert [(job.result(0), job.status().failures) for job in jobs] == [("charged", ())] * 2
    assert (len(runs), dead) == (2, [])


def test_a_handler_that_has_noticed_its_time_limit_has_failed_whatever_it_returns(keptlog_server, short_grace):
    queue = keptlog.Queue("jobs", max_deliveries=1)

    @queue.task(time_limit=0.1)
    def plain(looks: bool):
        with contextlib.suppress(keptlog.Interrupted):
            eventually(lambda: looks and keptlog.current_job().cancelled)
        return "half"

    @queue.task(time_limit=0.1)
    async def awaiting():
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(PATIENCE)
        return "half"

    with working(queue, concurrency=3):
        for job in (plain.send(True), plain.send(False), awaiting.send()):
            assert "time limit" in in_state(job, "dead").reason


def compute():
    while True:
        pass


def read_a_socket():
    ours, theirs = socket.socketpair()
    with ours, theirs:
        ours.recv(1)


def wait_for_another_queue():
    keptlog.Queue("other").send("t").result()


@pytest.mark.parametrize("hang", [compute, lambda: time.sleep(600), read_a_socket, wait_for_another_queue])
def test_a_time_limit_interrupts_a_plain_handler_and_its_cleanup_runs(keptlog_server, short_grace, caplog, hang):
    queue, seen = keptlog.Queue("jobs"), []

    @queue.around
    def hook(job):
        try:
            yield
        except BaseException as error:
            seen.append(type(error))
            raise

    @queue.task(time_limit=0.1, max_deliveries=1, on_dead=lambda: seen.append("on_dead"))
    def deaf():
        try:
            with contextlib.suppress(Exception):
                hang()
        finally:
            seen.append("finally")

    with working(queue, concurrency=1, shutdown_timeout=PATIENCE):
        assert in_state(deaf.send(), "dead").reason == "The job has passed its time limit of 0.1 s."
        assert queue.task(name="next")(lambda: "unharmed").send().result(PATIENCE) == "unharmed"

    assert seen == ["finally", keptlog.Interrupted, "on_dead"]
    assert "in deaf\n" in caplog.text


def drop_an_object(wait):
    class Finalized:
        def __del__(self):
            wait()

    Finalized()


def drop_a_weakly_referenced_object(wait):
    weakref.finalize(threading.Event(), wait)


def drop_a_generator(wait):
    def rows():
        try:
            yield
        finally:
            wait()

    next(rows())


@pytest.fixture
def discarded(monkeypatch):
    """The classes of the exceptions that the program's own `sys.unraisablehook` has got."""
    classes = []
    monkeypatch.setattr(sys, "unraisablehook", lambda unraisable: classes.append(unraisable.exc_type))
    return classes


@pytest.mark.parametrize("drop", [drop_an_object, drop_a_weakly_referenced_object, drop_a_generator])
def test_an_interruption_that_ends_in_a_finalizer_comes_again(keptlog_server, short_grace, discarded, drop):
    queue, caught = keptlog.Queue("jobs"), []

    @queue.task(time_limit=0.1, max_deliveries=1)
    def hang():
        with pytest.raises(keptlog.Interrupted) as raised:
            drop(lambda: time.sleep(PATIENCE))
            time.sleep(PATIENCE)
        caught.append(raised.type)

    with working(queue):
        assert "time limit" in in_state(hang.send(), "dead").reason

    assert caught == discarded == [keptlog.Interrupted]


@pytest.mark.parametrize("drop", [drop_an_object, drop_a_weakly_referenced_object, drop_a_generator])
def test_a_handler_whose_finalizer_was_interrupted_has_stopped_even_if_it_returns(monkeypatch, discarded, drop):
    monkeypatch.setattr(_stops, "GRACE_SECONDS", 0)
    stop = _stops.Stop(_stops.interrupter_of_this_thread())
    control = threading.Thread(target=stop.request, args=(True,))

    def handler():
        drop(lambda: (control.start(), control.join(PATIENCE), time.sleep(PATIENCE)))
        return "half"

    assert (stop.guard(handler)(), discarded) == ("half", [keptlog.Interrupted])
    assert stop.is_noticed and stop.has_raised


def test_drain_interrupts_a_handler_in_the_tests_thread(keptlog_server, queue, short_grace):
    woke = []
    job = queue.task(name="t", time_limit=0.1, max_deliveries=1)(lambda: woke.append(time.sleep(PATIENCE))).send()
    keptlog_server.drain(queue)

    assert "time limit" in job.status().reason
    assert not woke


def test_a_cancellation_interrupts_only_a_task_that_asks_for_it(keptlog_server, short_grace):
    queue, finish, ended = keptlog.Queue("jobs", lease="1s"), threading.Event(), []

    def wait(name):
        try:
            eventually(finish.is_set)
        finally:
            ended.append(name)
        return name

    usual, asking = queue.task(name="usual")(wait), queue.task(name="asking", interrupt=True)(wait)
    with working(queue):
        first, second = usual.send("usual"), asking.send("asking")
        for job in (first, second):
            in_state(job, "running")
            job.cancel()
        in_state(second, "skipped")
        assert ended == ["asking"]
        finish.set()
        assert first.result(PATIENCE) == "usual"


def test_an_interruption_leaves_the_librarys_shared_state_whole(keptlog_server, short_grace):
    queue, other = keptlog.Queue("jobs", max_deliveries=1), keptlog.Queue("other")
    target = other.send("t", delay="1h")

    @queue.task(time_limit=0.1)
    def busy():
        while True:
            keptlog.current_job().progress(target.status().state)

    with working(queue, concurrency=8):
        for job in [busy.send() for _ in range(8)]:
            assert "time limit" in in_state(job, "dead").reason

    batcher = other._remote().lookups._statuses
    eventually(lambda: (batcher._requests, batcher._in_flight) == (0, 0))


def test_an_interruption_never_arrives_outside_the_users_code(monkeypatch, discarded):
    monkeypatch.setattr(_stops, "GRACE_SECONDS", 0)
    current, finished, noticed = [], threading.Event(), 0

    def interrupt_each():
        while not finished.is_set():
            for stop in current[-1:]:
                stop.request(interrupts=True)
            time.sleep(0)

    def handler(steps):
        for _ in range(steps):
            with _stops.shielded():
                steps_under_way.append(1)
                time.sleep(0)
                steps_under_way.pop()
            time.sleep(0)
        return "whole"

    control, steps_under_way, chance = threading.Thread(target=interrupt_each), [], random.Random(1)
    control.start()
    try:
        for _ in range(1_000):
            current.append(stop := _stops.Stop(_stops.interrupter_of_this_thread()))
            try:
                result = stop.guard(handler)(chance.randrange(3))
            except keptlog.Interrupted:
                result = None
            # An exception that was still pending would now fail the test.
            time.sleep(0)
            # The collector can run the finalizers of earlier tests' objects inside the handler.
            was_hit = result is None or keptlog.Interrupted in discarded
            assert (was_hit, steps_under_way) == (stop.is_noticed, [])
            discarded.clear()
            noticed += stop.is_noticed
    finally:
        finished.set()
        control.join(PATIENCE)

    assert 0 < noticed < 1_000
