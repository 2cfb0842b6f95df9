# SPDX-License-Identifier: Apache-2.0
"""Sending, and the connection to the server."""

import asyncio
import contextlib
import itertools
import os
import socket
import ssl
import subprocess
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import pytest
from support import PATIENCE, Proxy, eventually, working

import keptlog
from keptlog._batcher import Batcher


def test_the_first_use_creates_a_safe_queue(api):
    job = keptlog.Queue("jobs", lease=90).send("t", {"a": 1}, key="ä b&c")

    assert api.call("GET", "queues/jobs")["durability"] == "persisted"
    expected = {"fair": "true", "backoff": "1s", "max_deliveries": "10", "lease": "90s"}
    assert expected.items() <= api.options("jobs").items()
    (stored,) = api.call("GET", "topics/jobs/consumer-groups/jobs/jobs?state=ready")["jobs"]
    assert (stored["message_id"], stored["task"], stored["key"], stored["data"]) == (job.id, "t", "ä b&c", {"a": 1})


def test_programs_that_start_together_create_one_queue(api):
    with ThreadPoolExecutor(8) as threads:
        jobs = list(threads.map(lambda _: keptlog.Queue("jobs").send("t"), range(8)))

    assert sorted((job.partition, job.offset) for job in jobs) == [(0, offset) for offset in range(8)]


def test_a_topic_that_is_not_a_queue_is_left_alone(api, queue):
    queue.send("t")
    api.call("POST", "topics", {"name": "log"})
    api.call("POST", "topics/log/events", {})

    with pytest.raises(keptlog.RequestFailed, match="no such queue"):
        keptlog.Queue("log").send("t")


def test_a_deleted_queue_is_created_again(api, queue):
    queue.send("t")
    api.call("DELETE", f"/streams/{api.stream}")

    assert queue.send("t").status().state == "ready"


def test_a_queue_may_have_a_name_of_digits(keptlog_server):
    assert keptlog.Queue("2027").send("t").status().state == "ready"


def test_a_stream_must_not_have_a_name_of_digits(own_clients):
    with pytest.raises(ValueError, match="read as an id"):
        keptlog.Queue("jobs", stream="2027").send("t")


def test_a_queue_of_the_library_refuses_a_job_that_is_no_json_object(api, queue):
    queue.send("t")

    with pytest.raises(AssertionError, match="must be a JSON object"):
        api.call("POST", "topics/jobs/events?task=t", b"id,name")
    assert api.call("GET", "topics/jobs")["messages_count"] == 1


def test_jobs_for_later(queue):
    at = datetime.now(UTC).replace(microsecond=0) + timedelta(days=1)

    assert queue.send("t", at=at).status().due_at == at
    assert queue.send("t", delay="1h").status().state == "scheduled"


def test_a_send_without_an_answer_is_repeated_and_stores_one_job(api, proxy):
    losses = iter(["lose the reply", 502])
    proxy.rule = lambda request: next(losses, None) if "/events" in request.path else None

    job = keptlog.Queue("jobs", client=keptlog.Client(proxy.url)).send("t")

    assert len(proxy.paths("/events")) == 3
    assert job.status().state == "ready"
    assert api.group("jobs")["balance"]["given"] == 1


def test_a_send_gives_up_and_says_that_the_job_may_be_stored(proxy):
    proxy.rule = lambda request: "lose the reply" if "/events" in request.path else None

    with pytest.raises(keptlog.SendUnconfirmed, match="may be stored"):
        keptlog.Queue("jobs", client=keptlog.Client(proxy.url, retry_timeout=0.1)).send("t")
    assert keptlog.Client().retry_timeout == "2m"


def test_a_callers_idempotency_key_holds_for_its_task(queue):
    key = "order 7\r\nX-Other: ü"
    first, again, other = (queue.send(task, idempotency_key=key) for task in ("bill", "bill", "ship"))

    assert first.id == again.id != other.id
    with pytest.raises(keptlog.RequestFailed, match="idempotency_key_reused"):
        queue.send("bill", {"other": 1}, idempotency_key=key)


@pytest.mark.parametrize("status_of_calls", [None, 404])
def test_concurrent_sends_share_requests_if_the_proxy_lets_them(api, proxy, status_of_calls):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))
    queue.send("t", idempotency_key="used")
    assert proxy.paths("/calls") == []
    batcher = queue._remote().sends._shared
    all_wait = threading.Event()

    def rule(request):
        if request.path == "/calls":
            return status_of_calls
        # The first two sends stay in flight until the others have queued behind them.
        eventually(lambda: all_wait.is_set() or len(batcher._waiting) == 14)
        all_wait.set()

    proxy.rule = rule
    with ThreadPoolExecutor(16) as threads:
        sends = [threads.submit(queue.send, "t", {"n": n}) for n in range(15)]
        refused = threads.submit(queue.send, "t", {"n": 15}, idempotency_key="used")

    assert [send.result().status().arguments for send in sends] == [{"n": n} for n in range(15)]
    assert refused.exception().status == 422
    assert len(proxy.paths("/calls")) == 1
    assert api.group("jobs")["balance"]["given"] == 16


def test_a_request_beside_an_open_one_waits_for_its_share_but_not_for_ever(monkeypatch):
    monkeypatch.setattr("keptlog._batcher._GATHER_SECONDS", 1)
    requests = []
    may_answer = {subject: threading.Event() for subject in "aegi"}

    def exchange(questions, seconds):
        requests.append([question.subject for question in questions])
        assert may_answer[questions[0].subject].wait(PATIENCE)
        for question in questions:
            question.answer = question.subject

    batcher = Batcher(exchange, 2, 64, gathers=True)

    async def ask(*subjects):
        return [asyncio.ensure_future(batcher.ask_async([subject], PATIENCE)) for subject in subjects]

    async def opened(count):
        await asyncio.to_thread(eventually, lambda: len(requests) == count)

    async def main():
        # Four callers make a share of two.
        may_answer["a"].set()
        await asyncio.gather(*await ask(*"abcd"))
        calls = await ask("e", "f")
        await opened(2)
        calls += await ask("g")
        # These turns of the loop would let the lone question open a request.
        for _ in range(3):
            await asyncio.sleep(0)
        calls += await ask("h")
        await opened(3)
        may_answer["g"].set()
        await asyncio.gather(*calls[2:])
        calls += await ask("i")
        await opened(4)
        may_answer["e"].set()
        may_answer["i"].set()
        return await asyncio.gather(*calls)

    assert asyncio.run(main()) == [[subject] for subject in "efghi"]
    assert ["".join(subjects) for subjects in requests] == ["abcd", "ef", "gh", "i"]


def test_a_send_passes_a_request_that_hangs(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))
    queue._remote().sends._shared._share = 8
    second_is_stored = threading.Event()
    proxy.rule = lambda request: None if "task=first" not in request.path or second_is_stored.wait(PATIENCE) else 400

    with ThreadPoolExecutor() as threads:
        first = threads.submit(queue.send, "first")
        eventually(lambda: proxy.paths("task=first"))
        second = queue.send("second")
        second_is_stored.set()

    assert (second.offset, first.result().offset) == (0, 1)


def test_coroutines_do_not_block_their_loop(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))
    double = queue.task(name="double")(lambda n: 2 * n)
    loop_has_run = threading.Event()
    proxy.rule = lambda request: None if loop_has_run.wait(PATIENCE) else 400

    async def main():
        asyncio.get_running_loop().call_later(0.05, loop_has_run.set)
        jobs = await asyncio.gather(*(double.send_async(n) for n in range(70)))
        with pytest.raises(TimeoutError):
            await jobs[0].result_async(timeout=0.05)
        assert (await jobs[0].status_async()).state == "ready"
        assert (await jobs.pop().cancel_async()).state == "skipped"
        results = asyncio.gather(*(job.result_async(PATIENCE) for job in jobs))
        with working(queue):
            return await results

    assert asyncio.run(main()) == [2 * n for n in range(69)]


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_a_forked_child_has_connections_of_its_own(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))
    queue.send("parent")
    asyncio.run(queue.send_async("parent"))

    if not (child := os.fork()):
        try:
            queue.send("child")
            asyncio.run(asyncio.wait_for(queue.send_async("child"), PATIENCE))
            os._exit(0)
        finally:
            os._exit(1)
    assert os.waitpid(child, 0)[1] == 0
    queue.send("parent")

    parent, child = ({one.port for one in proxy.requests if f"task={name}" in one.path} for name in ("parent", "child"))
    assert len(parent) == len(child) == 1
    assert parent != child


def test_the_client_moves_to_the_next_url(proxy, keptlog_server):
    proxy.rule = lambda request: 503
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        urls = f"http://127.0.0.1:{closed.getsockname()[1]}, {proxy.url}, {keptlog_server.url}/"

        assert keptlog.Queue("jobs", client=keptlog.Client(urls)).send("t").status().state == "ready"
    assert len(proxy.requests) == 1


def test_a_sender_needs_only_its_permission(api, own_clients):
    api.create_queue("jobs")
    client = keptlog.Client(username=api.create_user("sender", "send_messages"), password="a-long-password")

    job = keptlog.Queue("jobs", client=client).send("t")

    with pytest.raises(keptlog.RequestFailed, match="poll_messages"):
        job.status()
    with pytest.raises(keptlog.RequestFailed, match="403"):
        keptlog.Queue("missing", client=client).send("t")


def test_a_replaced_token_file_is_read_again(api, own_clients, tmp_path, monkeypatch):
    api.create_queue("jobs")
    old, new = (f"kpt_{uuid.uuid4().hex}" for _ in range(2))
    user = api.create_user("app", "send_messages", "poll_messages", old=old, new=new)
    file = tmp_path / "token"
    file.write_text(f"{old}\n")
    monkeypatch.setenv("KEPTLOG_CLIENT_TOKEN_FILE", str(file))
    queue = keptlog.Queue("jobs", client=keptlog.Client())
    task = queue.task(name="t")(lambda: "done")

    with working(queue):
        assert task.send().result(PATIENCE) == "done"
        api.call("DELETE", f"/users/{user}/personal-access-tokens/old")
        with pytest.raises(keptlog.RequestFailed, match="401") as refusal:
            task.send()
        file.write_text(f" {new}\r\n", "utf-16")
        assert task.send().result(PATIENCE) == "done"
    assert old not in str(refusal.value)


def test_a_token_that_is_replaced_during_a_request_is_used_at_once(api, own_clients):
    api.create_queue("jobs")
    token = f"kpt_{uuid.uuid4().hex}"
    api.create_user("app", "send_messages", token=token)
    tokens = itertools.chain([f"kpt_{uuid.uuid4().hex}"], itertools.repeat(token))

    assert keptlog.Queue("jobs", client=keptlog.Client(token=lambda: next(tokens))).send("t").id


def test_an_ended_session_is_renewed_and_a_wrong_password_is_not_tried_again(api, proxy):
    api.create_queue("jobs")
    user = api.create_user("app", "send_messages")
    password = "wrong"
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url, username=user, password=lambda: password))
    for _ in range(3):
        with pytest.raises(keptlog.RequestFailed, match="invalid_credentials"):
            queue.send("t")
    password = "a-long-password"
    queue.send("t")

    api.call("DELETE", "/users/logout", Authorization=proxy.requests[-1].headers["Authorization"])
    queue.send("t")

    assert len(proxy.paths("/users/login")) == 3


def new_certificate(directory, name, *options):
    certificate, key = directory / f"{name}.pem", directory / f"{name}.key"
    request = f"openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN={name}"
    names = ["-addext", "subjectAltName=IP:127.0.0.1", "-out", certificate, "-keyout", key]
    subprocess.run([*request.split(), *names, *options], check=True, capture_output=True)
    return certificate, key


def test_https_follows_a_replaced_ca_file(keptlog_server, own_clients, tmp_path):
    (trusted, _), (certificate, key) = new_certificate(tmp_path, "old"), new_certificate(tmp_path, "new")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    with contextlib.closing(Proxy(keptlog_server.url, tls)) as proxy:
        queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url, ca_file=trusted))
        with pytest.raises(keptlog.RequestFailed, match="CERTIFICATE_VERIFY_FAILED"):
            queue.send("t")
        trusted.write_bytes(certificate.read_bytes())

        assert queue.send("t").status().state == "ready"
        assert len({request.port for request in proxy.requests}) == 1


def test_https_trusts_only_the_given_certificates(keptlog_server, own_clients, tmp_path):
    certificate, key = new_certificate(tmp_path, "test")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    proxy = Proxy(keptlog_server.url, tls)
    try:
        with pytest.raises(keptlog.RequestFailed, match="CERTIFICATE_VERIFY_FAILED"):
            keptlog.Queue("jobs", client=keptlog.Client(proxy.url)).send("t")
        job = keptlog.Queue("jobs", client=keptlog.Client(proxy.url, ca_file=certificate)).send("t")
        with ThreadPoolExecutor() as threads:
            waiting = threads.submit(asyncio.run, job.result_async(PATIENCE))
            eventually(lambda: proxy.paths("/lookup"))
            job.cancel()
        assert waiting.exception().state == "skipped"
    finally:
        proxy.close()


def test_an_empty_idempotency_key_is_refused_instead_of_merging_jobs(queue):
    with pytest.raises(ValueError, match="must not be empty"):
        queue.send("t", idempotency_key="")


def test_the_key_of_a_cancelled_job_fails_and_any_other_repeat_stays_one(keptlog_server, queue):
    cancelled, waiting = (queue.send("t", idempotency_key=key, delay="1h") for key in "ab")
    cancelled.cancel()

    with pytest.raises(keptlog.JobFailed, match="was cancelled") as failure:
        queue.send("t", idempotency_key="a", delay="2h")
    assert failure.value.id == cancelled.id
    assert queue.send("t", idempotency_key="b", delay="2h").id == waiting.id


def test_a_user_who_may_only_send_can_repeat_a_send_and_hears_of_its_cancellation(api, own_clients):
    api.create_queue("jobs")
    client = keptlog.Client(username=api.create_user("sender", "send_messages"), password="a-long-password")
    queue = keptlog.Queue("jobs", client=client)

    first = queue.send("t", idempotency_key="a")
    assert queue.send("t", idempotency_key="a").id == first.id
    keptlog.Queue("jobs", client=keptlog.Client()).job(first.id).cancel()
    with pytest.raises(keptlog.JobFailed, match="was cancelled"):
        queue.send("t", idempotency_key="a")


def test_the_order_of_keyword_arguments_does_not_matter_for_a_repeat(queue):
    task = queue.task(name="t")(lambda b, a, **rest: None).with_options(idempotency_key="k")

    first = task.send(1, a=2, d=3, c=4)

    assert task.send(c=4, d=3, a=2, b=1).id == first.id
    assert queue.send("t", {"d": 3, "b": 1, "c": 4, "a": 2}, idempotency_key="k").id == first.id


def test_variables_may_have_a_line_end(api, own_clients, monkeypatch):
    api.create_queue("jobs")
    monkeypatch.setenv("KEPTLOG_CLIENT_USERNAME", f"\ufeff{api.create_user('app', 'send_messages')}\r")
    monkeypatch.setenv("KEPTLOG_CLIENT_PASSWORD", "a-long-password\r\n")
    monkeypatch.setenv("KEPTLOG_CLIENT_STREAM", f"{api.stream}\n")
    monkeypatch.setenv("KEPTLOG_CLIENT_TOKEN", "\r")

    keptlog.Queue("jobs", client=keptlog.Client()).send("t")

    assert api.group("jobs")["balance"]["given"] == 1


def test_a_node_with_a_bad_certificate_is_passed_over(keptlog_server, own_clients, tmp_path):
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*new_certificate(tmp_path, "untrusted"))
    plain_port = keptlog_server.url.replace("http:", "https:")
    with contextlib.closing(Proxy(keptlog_server.url, tls)) as bad:
        client = keptlog.Client([bad.url, plain_port, keptlog_server.url], retry_timeout=0)
        assert keptlog.Queue("jobs", client=client).send("t").status().state == "ready"

        with pytest.raises(keptlog.RequestFailed, match="CERTIFICATE_VERIFY_FAILED") as failure:
            keptlog.Queue("jobs", client=keptlog.Client([bad.url, plain_port])).send("t")
        assert failure.value.code == "tls_failed"


def test_an_authority_from_plain_openssl_is_trusted(keptlog_server, own_clients, tmp_path, monkeypatch):
    def as_in_python_3_13(create=ssl.create_default_context, **options):
        context = create(**options)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    monkeypatch.setattr(ssl, "create_default_context", as_in_python_3_13)
    authority, authority_key = new_certificate(tmp_path, "authority")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*new_certificate(tmp_path, "node", "-CA", authority, "-CAkey", authority_key))

    with contextlib.closing(Proxy(keptlog_server.url, tls)) as proxy:
        assert keptlog.Queue("jobs", client=keptlog.Client(proxy.url, ca_file=authority)).send("t").id
