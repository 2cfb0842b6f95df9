# SPDX-License-Identifier: Apache-2.0
"""Under the worker command, the user's module behaves as it does in a script."""

import contextlib
import os
import signal
import socket
import ssl
import sys
from pathlib import Path

import pytest
from support import PATIENCE, Proxy, eventually, in_state, program
from test_sending import new_certificate

import keptlog

queue = keptlog.Queue("ordinary")
COMMAND = "-m", "keptlog", "ordinary:queue"


@pytest.fixture
def log(keptlog_server, tmp_path, monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as free:
        monkeypatch.setenv("TEST_PORT", str(free.getsockname()[1]))
    monkeypatch.setenv("TEST_HOME", str(tmp_path))
    with (tmp_path / "log").open("w") as file:
        yield file


def test_the_module_is_imported_once_and_keeps_its_port_its_logging_and_its_pools(log, tmp_path):
    with program(*COMMAND, stderr=log) as worker:
        pid = queue.send("greet").result(PATIENCE)
        assert queue.send("use_pool").result(PATIENCE) is None
        worker.terminate()
        assert worker.wait(PATIENCE) == 0

    assert (tmp_path / "imports").read_text().split() == [str(pid)]
    text = Path(log.name).read_text()
    assert (text.count("a greeting"), text.count("Working on the queue"), text.count("Stopping")) == (1, 1, 1)


def test_gevent_and_a_start_method_work(log):
    with program("-m", "keptlog", "green:queue", stderr=log):
        green = keptlog.Queue("green")
        assert green.send("nap").result(PATIENCE).startswith("gevent")
        assert green.send("pid").result(PATIENCE) == green.send("oversleep").result(PATIENCE)

    assert "Warning" not in Path(log.name).read_text()


def test_the_crash_of_the_only_process_reaches_the_programs_logging(log, tmp_path, monkeypatch):
    monkeypatch.setenv("TEST_TRACKER", "on")
    (tracked := tmp_path / "tracked").touch()
    job = queue.send("crash")
    with program(*COMMAND, stderr=log):
        (line,) = eventually(lambda: tracked.read_text().splitlines())
        assert "exit code 3" in line
        assert job.id in line
        os.kill(queue.send("greet").result(PATIENCE), signal.SIGKILL)
        eventually(lambda: "signal 9. It was running no job." in tracked.read_text())


def test_a_program_that_cannot_start_ends_the_command(log, tmp_path):
    (tmp_path / "broken").touch()
    with program(*COMMAND, stderr=log) as worker:
        assert worker.wait(PATIENCE) == 1

    assert Path(log.name).read_text().count("ImportError: The deployment is broken.") == 1


def test_a_replacement_waits_for_the_port_and_ends_the_command_if_it_never_starts(log, tmp_path):
    with program(*COMMAND, stderr=log) as worker:
        neighbour, hanging = queue.send("wait_for_go"), queue.send("hang")
        eventually(lambda: "started again when the old one has ended" in Path(log.name).read_text())
        assert hanging.status().state == "running"
        (tmp_path / "go").touch()
        assert in_state(hanging, "done").delivery_count == 2
        assert neighbour.result(0) != queue.send("greet").result(PATIENCE)
        assert neighbour.status().delivery_count == 1

        (tmp_path / "broken").touch()
        os.kill(queue.send("greet").result(PATIENCE), signal.SIGKILL)
        assert worker.wait(PATIENCE) == 1


def test_a_client_can_have_a_function_for_its_password_and_present_a_certificate(api, log, tmp_path, monkeypatch):
    job = queue.send("greet")
    certificate, key = new_certificate(tmp_path, "both")
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=certificate)
    tls.verify_mode = ssl.CERT_REQUIRED
    tls.load_cert_chain(certificate, key)
    monkeypatch.setenv("TEST_CLIENT", "files")
    monkeypatch.setenv("TEST_USER", api.create_user("worker", "manage_topics", "poll_messages"))

    with contextlib.closing(Proxy(api.url, tls)) as proxy:
        monkeypatch.setenv("KEPTLOG_CLIENT_URL", proxy.url)
        with program(*COMMAND, stderr=log):
            assert job.result(PATIENCE) > 0
    assert proxy.paths("/users/login")


def test_the_command_refuses_an_ssl_context(log, monkeypatch):
    monkeypatch.setenv("TEST_CLIENT", "context")

    with program(*COMMAND, stderr=log) as worker:
        assert worker.wait(PATIENCE) == 1
    assert "cert_file" in Path(log.name).read_text()


def test_with_reload_the_command_follows_the_code_also_through_a_mistake(api, log, tmp_path):
    def save(limit, result):
        code = f"queue = keptlog.Queue('ordinary', max_deliveries={limit})\nqueue.task(name='t')(lambda: {result})"
        (tmp_path / "changing.py").write_text(f"import keptlog\n{code}\n")

    save(2, "'old'")
    with program("-m", "keptlog", "changing:queue", "--reload", cwd=tmp_path, stderr=log) as worker:
        assert queue.send("t").result(PATIENCE) == "old"
        save(2, "(")
        eventually(lambda: "cannot start" in Path(log.name).read_text())
        save(3, "'the new'")
        assert queue.send("t").result(PATIENCE) == "the new"
        assert api.options("ordinary")["max_deliveries"] == "3"
        worker.terminate()
        assert worker.wait(PATIENCE) == 0


def test_a_reload_gives_back_a_job_whose_handler_waits_for_a_thread(log, tmp_path):
    def save(body):
        head = "import time, keptlog\nfrom concurrent.futures import ThreadPoolExecutor\n"
        head += "queue = keptlog.Queue('ordinary')\njob = keptlog.current_job\n"
        (tmp_path / "changing.py").write_text(f"{head}queue.task(name='t')(lambda: {body})\n")

    save("ThreadPoolExecutor().submit(time.sleep, 600).result()")
    with program("-m", "keptlog", "changing:queue", "--reload", cwd=tmp_path, stderr=log):
        job = queue.send("t")
        in_state(job, "running")
        save("job().delivery_count")
        assert job.result(PATIENCE) == 1


@pytest.mark.skipif(sys.platform != "linux", reason="Only Linux has subreapers.")
def test_as_process_1_the_command_leaves_no_zombies(log):
    # A subreaper inherits orphans as process 1 does.
    as_reaper = "import ctypes, os, sys; ctypes.CDLL(None).prctl(36, 1); os.execv(sys.executable, sys.argv[1:])"

    with program("-c", as_reaper, sys.executable, *COMMAND, stderr=log):
        orphan = queue.send("leave_an_orphan").result(PATIENCE)
        eventually(lambda: not Path(f"/proc/{orphan}").exists())
