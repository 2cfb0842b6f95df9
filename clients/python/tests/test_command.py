# SPDX-License-Identifier: Apache-2.0
"""Workers in processes of their own: the command, signals and crashes."""

import os
import signal
import socket
import subprocess
import sys

import pytest
from apps import hazards
from support import APPS, PATIENCE, eventually, in_state, program


def worker(*options):
    return program("-m", "keptlog", "hazards:queue", *options)


def test_a_handler_that_holds_the_interpreters_lock_keeps_its_job_and_holds_no_other(api):
    before = [hazards.quick.send() for _ in range(30)]
    holder = hazards.hold_lock.send(4)
    after = [hazards.quick.send() for _ in range(5)]

    with worker("--concurrency", "1"):
        eventually(lambda: [api.group("hazards")[count] for count in ("done", "claimed")] == [len(before), 1])
        assert holder.status().state == "running"
        assert holder.result(PATIENCE) == 1
        assert {in_state(job, "done").delivery_count for job in after} == {1}


def test_a_handler_that_can_be_interrupted_keeps_its_process(keptlog_server):
    with worker():
        assert hazards.quick.send().result(PATIENCE) == hazards.oversleep.send().result(PATIENCE)


def test_a_handler_that_does_not_stop_gets_its_process_replaced_and_its_neighbour_finishes(keptlog_server, tmp_path):
    with worker():
        first = hazards.quick.send().result(PATIENCE)
        other, hanging = hazards.wait_for.send(str(tmp_path / "go")), hazards.hang.send()
        eventually(lambda: hazards.quick.send().result(PATIENCE) != first)
        (tmp_path / "go").touch()

        assert other.result(PATIENCE) == first
        assert (other.status().delivery_count, other.status().failures) == (1, ())
        assert "time limit" in in_state(hanging, "done").failures[0].reason
        with pytest.raises(ProcessLookupError):
            os.kill(first, 0)


def test_a_handler_that_blocks_the_event_loop_does_not_hold_its_async_neighbours(keptlog_server, tmp_path):
    with worker("--shutdown-timeout", "1s"):
        other = hazards.await_file.send(str(tmp_path / "go"))
        eventually(lambda: other.status().progress)
        assert "time limit" in in_state(hazards.block_the_loop.send(), "done").failures[0].reason
        (tmp_path / "go").touch()

        assert in_state(other, "done").delivery_count == 1


@pytest.mark.parametrize("cause", ["time limit", "killed worker"])
def test_a_handlers_program_ends_with_the_handlers_process(keptlog_server, cause):
    with socket.create_server(("127.0.0.1", 0)) as listener, worker() as process:
        listener.settimeout(PATIENCE)
        hazards.run_a_program_that_hangs.send(listener.getsockname()[1])
        with listener.accept()[0] as connection:
            if cause == "killed worker":
                process.kill()
            connection.settimeout(PATIENCE)
            assert connection.recv(1) == b""


def test_sigterm_finishes_what_it_can_and_returns_the_rest(api, tmp_path):
    short, long = (hazards.wait_for.send(str(tmp_path / name)) for name in ("short", "long"))
    command = "-m", "keptlog", "hazards:queue", "--processes", "2", "--concurrency", "1", "--shutdown-timeout", "2s"

    with program(*command, stderr=subprocess.PIPE, text=True) as process, process.stderr:
        in_state(short, "running")
        in_state(long, "running")
        assert len(api.call("GET", "topics/hazards/consumer-groups/hazards/workers")["workers"]) == 2
        # systemd and terminals signal the whole group.
        os.killpg(process.pid, signal.SIGTERM)
        assert any("Stopping" in line for line in process.stderr)
        late = hazards.quick.send()
        (tmp_path / "short").touch()
        assert process.wait(PATIENCE) == 0

    assert short.status().state == "done"
    assert [(job.status().ended, job.status().delivery_count) for job in (long, late)] == [(False, 0)] * 2


def test_the_jobs_of_a_killed_worker_run_again_and_its_child_ends(keptlog_server, tmp_path, caplog):
    job = hazards.wait_for.send(str(tmp_path / "go"))
    with program("-m", "keptlog", "hazards:queue", stdout=subprocess.PIPE) as process:
        in_state(job, "running")
        process.kill()
        # The pipe ends when no process has it any more.
        process.communicate(timeout=PATIENCE)

    (tmp_path / "go").touch()
    eventually(lambda: keptlog_server.drain(hazards.queue) or job.status().state == "done")
    (error,) = (record.getMessage() for record in caplog.records if record.levelname == "ERROR")
    assert error.endswith(f"has probably died: task='wait_for' id={job.id}")


def test_a_job_that_kills_processes_makes_no_dead_letters_of_its_neighbours(keptlog_server):
    neighbours = [hazards.neighbour.send(0.5) for _ in range(2)]
    killer = hazards.kill.send()

    with worker():
        assert in_state(killer, "dead").reason == "The worker's process has ended with signal 9."
        for job in neighbours:
            job.result(PATIENCE)


def test_a_job_that_kills_whole_workers_makes_no_dead_letters_of_its_neighbours(keptlog_server):
    jobs = [hazards.neighbour.send(0.5), hazards.neighbour.send(0.5), hazards.kill.send()]

    def have_ended():
        return all(job.status().ended for job in jobs)

    for _ in range(5):
        with program("hazards.py") as process:
            eventually(lambda: process.poll() is not None or have_ended())
            if process.poll() is None:
                break

    assert [job.status().state for job in jobs] == ["done", "done", "dead"]


def test_work_in_the_main_thread_returns_at_sigterm(keptlog_server):
    with program("hazards.py") as process:
        assert hazards.quick.send().result(PATIENCE) == process.pid
        process.terminate()
        assert process.wait(PATIENCE) == 0


@pytest.mark.parametrize(
    ("arguments", "advice"),
    [
        ("hazards.py", "There is no module 'hazards.py'"),
        ("apps/hazards:queue", "Write MODULE:QUEUE"),
        ("hazards", "The module has hazards:queue"),
        ("hazards:queue --concurrency 0", "at least 1"),
        ("hazards:queue --concurrency other=2", "the worker's queues: hazards"),
    ],
)
def test_a_wrong_command_line_says_what_to_write(keptlog_server, arguments, advice):
    command = [sys.executable, "-m", "keptlog", *arguments.split()]
    ended = subprocess.run(command, cwd=APPS, capture_output=True, text=True, timeout=PATIENCE, check=False)

    assert ended.returncode != 0
    assert advice in ended.stderr
    assert "Traceback" not in ended.stderr
