# SPDX-License-Identifier: Apache-2.0
"""The outbox in a Django project. It changes every queue of its process, so each test runs a program."""

import os
import subprocess
import sys
import uuid

import pytest
from support import APPS, PATIENCE, eventually, program

import keptlog


@pytest.fixture
def store(keptlog_server, monkeypatch, tmp_path):
    monkeypatch.setenv("DJANGO_SETTINGS_MODULE", "store.settings")
    monkeypatch.setenv("STORE_DATABASE", str(tmp_path / "store"))
    monkeypatch.delenv("PGDATABASE", raising=False)


@pytest.fixture(params=["sqlite", "postgresql"])
def database(store, request, monkeypatch):
    if request.param == "postgresql":
        for name, value in request.getfixturevalue("postgres").create(f"store_{uuid.uuid4().hex}").variables().items():
            monkeypatch.setenv(name, value)


def run(*arguments, **variables):
    command = [sys.executable, *arguments]
    ended = subprocess.run(
        command, cwd=APPS, env=os.environ | variables, capture_output=True, text=True, timeout=PATIENCE, check=False
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr
    return ended


def test_calls_join_the_transaction(database):
    last = run("-m", "store.production").stdout.strip()

    assert keptlog.Queue("orders").job(last).status().arguments == {"order": "at the exit"}


def test_the_projects_own_tests_can_drain(database):
    assert "Ran 12 tests" in run("manage.py", "test", "store.tests").stderr


@pytest.mark.parametrize("command", [["manage.py", "keptlog_worker"], ["-c", "import django; django.setup(); input()"]])
def test_a_worker_or_a_server_sweeps_up_after_a_crash(store, command):
    crash = """if True:
        import django, os
        django.setup()
        from django.core.management import call_command
        from django.db import transaction
        from store.tasks import ship
        call_command("migrate", verbosity=0)
        with transaction.atomic():
            transaction.on_commit(lambda: os._exit(0))
            ship.send("left behind")"""
    run("-c", crash)
    orders = keptlog.Queue("orders")
    assert orders.counts().ready == 0

    with program(*command, stdin=subprocess.PIPE) as process:
        eventually(lambda: orders.counts().ready == 1)
        process.stdin.close()
