# SPDX-License-Identifier: Apache-2.0
"""The fixtures that pytest finds once the library is installed."""

from collections.abc import Iterator

import pytest

from .testing import Server, dev_server, isolated


@pytest.fixture(scope="session")
def keptlog_url() -> Iterator[str]:
    """The URL of one `keptlog dev` for the whole session. Override this fixture to start the server in your own way."""
    with dev_server() as url:
        yield url


@pytest.fixture
def keptlog_server(keptlog_url: str) -> Iterator[Server]:
    """Leads all queues to a new stream on that server. `keptlog_server.drain(queue)` runs a queue's due jobs."""
    with isolated(keptlog_url) as server:
        yield server
