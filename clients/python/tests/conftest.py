# SPDX-License-Identifier: Apache-2.0
import os
import runpy
import weakref

import pytest
from support import TOP, Api, Proxy

import keptlog

os.environ.setdefault("KEPTLOG_TEST_COMMAND", str(TOP / "bin/keptlog"))


@pytest.fixture(scope="session", autouse=True)
def _shared_bytecode(tmp_path_factory):
    """Lets the tests' programs share their bytecode. Without it, each would spend a second on compiling."""
    with pytest.MonkeyPatch.context() as patch:
        patch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
        patch.setenv("PYTHONPYCACHEPREFIX", str(tmp_path_factory.mktemp("bytecode")))
        yield


@pytest.fixture(autouse=True)
def _only_own_tasks(monkeypatch):
    """Keeps a worker from finding the tasks of other tests."""
    monkeypatch.setattr(keptlog._registry, "_queues", weakref.WeakKeyDictionary())


@pytest.fixture(autouse=True)
def _own_default_client(monkeypatch):
    """A client reads its variables only once, so it must not keep those of an earlier test."""
    monkeypatch.setattr("keptlog._queue._DEFAULT_CLIENT", keptlog.Client())


@pytest.fixture
def api(keptlog_server):
    return Api(keptlog_server)


@pytest.fixture
def queue(keptlog_server):
    return keptlog.Queue("jobs", backoff="10ms", max_deliveries=3)


@pytest.fixture
def short_grace(monkeypatch):
    """Interrupts a handler in this process soon after it was told to stop."""
    monkeypatch.setattr("keptlog._stops.GRACE_SECONDS", 0.1)


@pytest.fixture
def own_clients(keptlog_server):
    """Lets queues use their own clients again. They still get the test's stream from its variable."""
    # The shared monkeypatch would undo this after the server's fixture has ended, and so bring its redirect back.
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(keptlog._registry, "redirect", None)
        yield


@pytest.fixture
def proxy(keptlog_server, own_clients):
    proxy = Proxy(keptlog_server.url)
    yield proxy
    proxy.close()


@pytest.fixture(scope="session")
def postgres():
    """One PostgreSQL for all tests. Its `create` adds a database."""
    with runpy.run_path(str(TOP / "checks/postgres.py"))["postgres"]() as database:
        yield database
