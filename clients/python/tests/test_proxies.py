# SPDX-License-Identifier: Apache-2.0
"""Replies that come from something in front of the server, or that are cut off."""

import http.client
import socket

import pytest
from support import PATIENCE, working

import keptlog

FOREIGN_REPLIES = {
    "no route": 404,
    "origin is down": 521,
    "maintenance page": b"HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 6\r\n\r\n<html>",
    "cut in the head": b"HTTP/1.1 200 OK\r\nServer: proxy\r\nContent-Ty",
    "cut in a body without a length": b'HTTP/1.1 200 OK\r\nServer: proxy\r\n\r\n{"cl',
    "cut in a chunk": b'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n9\r\n{"cl',
    "only an interim reply": b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n",
}


@pytest.mark.parametrize("reply", FOREIGN_REPLIES.values(), ids=list(FOREIGN_REPLIES))
def test_senders_workers_and_results_go_on_after_a_foreign_reply(proxy, reply):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))
    task = queue.task(name="t")(lambda: "kept")
    task.send().status()
    # The first request of each of these kinds gets the foreign reply.
    kinds = ["/events?", "/declare", "/work?", "/jobs/"]

    def rule(request):
        for kind in kinds:
            if kind in request.path:
                kinds.remove(kind)
                return reply
        return None

    proxy.rule = rule
    job = task.send()
    with working(queue, concurrency=1):
        assert job.result(PATIENCE) == "kept"

    assert not kinds


@pytest.mark.parametrize("kind", ["no route", "maintenance page"])
def test_the_address_of_another_web_server_fails_at_once(proxy, kind):
    proxy.rule = lambda request: FOREIGN_REPLIES[kind]

    with pytest.raises(keptlog.RequestFailed, match="not from Keptlog"):
        keptlog.Queue("jobs", client=keptlog.Client(proxy.url)).send("t")


def test_a_connection_that_was_closed_while_idle_costs_no_attempt(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url, retry_timeout=0))
    first = queue.send("t")
    proxy.requests[-1].connection.shutdown(socket.SHUT_RDWR)

    assert queue.send("t").id != first.id


def test_a_small_send_is_one_write(queue, monkeypatch):
    queue.send("t")
    writes, send = [], http.client.HTTPConnection.send
    monkeypatch.setattr(http.client.HTTPConnection, "send", lambda self, data: writes.append(data) or send(self, data))

    queue.send("t", {"text": "one write"})

    [write] = [one for one in writes if b"one write" in one]
    assert write.startswith(b"POST ")


def test_a_queue_that_is_unavailable_does_not_hold_up_the_workers_other_queues(proxy):
    urgent, bulk = (keptlog.Queue(name, client=keptlog.Client(proxy.url)) for name in ("urgent", "bulk"))
    job = bulk.task(name="t")(lambda: "kept").send()
    proxy.rule = lambda request: 503 if "/urgent/work" in request.path else None

    with working(urgent, bulk):
        assert job.result(PATIENCE) == "kept"


def test_a_pause_that_a_proxy_asks_for_is_limited(proxy):
    proxy.rule = lambda request: b"HTTP/1.1 503 Away\r\nRetry-After: 3600\r\nContent-Length: 0\r\n\r\n"

    with pytest.raises(keptlog.SendUnconfirmed) as failure:
        keptlog.Queue("jobs", client=keptlog.Client(proxy.url, retry_timeout=0)).send("t")
    assert failure.value.__cause__.retry_after == 30


def test_a_redirect_is_not_followed_and_its_error_names_the_location(proxy):
    location = f"{proxy.url}/moved"
    proxy.rule = lambda request: f"HTTP/1.1 308 Moved\r\nLocation: {location}\r\nContent-Length: 0\r\n\r\n".encode()

    with pytest.raises(keptlog.RequestFailed, match=f"redirects to '{location}'"):
        keptlog.Queue("jobs", client=keptlog.Client(proxy.url)).send("t")
    assert len(proxy.requests) == 1
