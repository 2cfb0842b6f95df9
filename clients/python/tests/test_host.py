# SPDX-License-Identifier: Apache-2.0
"""The library inside an application that has changed urllib3, has its own TLS, or has few threads or files to spare."""

import errno
import re
import socket
import ssl
import subprocess

import pytest
import urllib3
from support import PATIENCE, Proxy, eventually, program, working
from test_sending import new_certificate

import keptlog


@pytest.fixture
def tls_proxy(keptlog_server, own_clients, tmp_path):
    certificate, key = new_certificate(tmp_path, "server")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    proxy = Proxy(keptlog_server.url, tls)
    proxy.trust = ssl.create_default_context(cafile=certificate)
    yield proxy
    proxy.close()


@pytest.mark.parametrize(
    "guarded",
    [
        [(urllib3.HTTPConnectionPool, "ConnectionCls"), (urllib3.HTTPSConnectionPool, "ConnectionCls")],
        [(urllib3.connection.HTTPConnection, "_new_conn")],
        [(urllib3.util.connection, "create_connection")],
    ],
    ids=["classes", "method", "function"],
)
def test_an_applications_guard_against_private_addresses_spares_the_library(proxy, tls_proxy, monkeypatch, guarded):
    def refuse(*arguments, **options):
        raise PermissionError("This address is private.")

    for owner, name in guarded:
        monkeypatch.setattr(owner, name, refuse)

    for url in (proxy.url, tls_proxy.url):
        client = keptlog.Client(url, ssl_context=tls_proxy.trust, retry_timeout=0)
        assert keptlog.Queue("jobs", client=client).send("t").status().state == "ready"
    with pytest.raises(urllib3.exceptions.HTTPError, match="private"):
        urllib3.request("GET", proxy.url, retries=False)


@pytest.mark.parametrize("code", [errno.ECONNRESET, errno.EPIPE], ids=errno.errorcode.get)
def test_a_send_is_repeated_if_its_connection_ends_as_it_opens(proxy, monkeypatch, code):
    errors, connect = [OSError(code, "The port has no server behind it.")], socket.create_connection

    def fail_once(address, *arguments, **options):
        if errors and proxy.url.endswith(f":{address[1]}"):
            raise errors.pop()
        return connect(address, *arguments, **options)

    monkeypatch.setattr(socket, "create_connection", fail_once)
    job = keptlog.Queue("jobs", client=keptlog.Client(proxy.url)).send("t")

    assert (job.status().state, errors) == ("ready", [])


def test_the_ssl_context_decides_whether_the_host_name_is_checked(tls_proxy):
    def send():
        client = keptlog.Client(tls_proxy.url.replace("127.0.0.1", "localhost"), ssl_context=tls_proxy.trust)
        return keptlog.Queue("jobs", client=client).send("t")

    with pytest.raises(keptlog.RequestFailed, match="Hostname mismatch"):
        send()
    tls_proxy.trust.check_hostname = False
    assert send().status().state == "ready"


READS = {
    "status": lambda queue, job: job.status(),
    "counts": lambda queue, job: queue.counts(),
    "workers": lambda queue, job: queue.workers(),
    "jobs": lambda queue, job: list(queue.jobs()),
    "schedules": lambda queue, job: queue.schedules(),
    "named": lambda queue, job: queue.named("t", "a").status(),
}
PATIENT_CALLS = {
    "cancel": lambda queue, job: job.cancel(),
    "named cancel": lambda queue, job: queue.named("t", "a").cancel(),
    "skip": lambda queue, job: queue.skip(state="ready", ids=[job.id]),
}


def refuse_twice(proxy):
    statuses = iter([503, 503])
    proxy.rule = lambda request: next(statuses, None)


@pytest.mark.parametrize("name", READS | PATIENT_CALLS)
def test_only_a_read_gives_up_at_the_read_timeout(proxy, name):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url, read_timeout=0))
    job = queue.send("t", unique="a")
    refuse_twice(proxy)

    if name in READS:
        with pytest.raises(keptlog.RequestFailed, match="503"):
            READS[name](queue, job)
    else:
        PATIENT_CALLS[name](queue, job)
        assert job.status().state == "skipped"


def test_a_wait_for_a_named_job_has_only_its_own_timeout(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url, retry_timeout=0))
    queue.send("t", unique="a").cancel()
    refuse_twice(proxy)
    with pytest.raises(keptlog.JobFailed):
        queue.named("t", "a").result(PATIENCE)

    proxy.rule = lambda request: 503
    with pytest.raises(TimeoutError):
        queue.named("t", "a").result(0)


def test_a_handlers_read_outlasts_an_outage(proxy):
    queue = keptlog.Queue("jobs", max_deliveries=1, client=keptlog.Client(proxy.url, read_timeout=0))
    statuses = iter([503, 503])
    proxy.rule = lambda request: next(statuses, None) if request.path.endswith("/workers") else None
    job = queue.task(name="t")(lambda: len(queue.workers())).send()

    with working(queue):
        assert job.result(PATIENCE) == 1


def test_a_read_does_not_wait_for_the_login_of_a_send():
    credentials = keptlog._credentials.Password("user", "secret")
    with credentials._lock, pytest.raises(keptlog.RequestFailed, match="login takes too long"):
        credentials.token(None, timeout=0)


def limited_worker(soft, hard, start):
    code = f"import resource; resource.setrlimit(resource.RLIMIT_NOFILE, ({soft}, {hard}))\n{start}"
    return program("-c", code, "photos:photos", "--concurrency=100", stderr=subprocess.PIPE, text=True)


STARTS = {
    "command": "from keptlog._command import main; main()",
    "work": "import photos; photos.photos.work(concurrency=100)",
}


@pytest.mark.parametrize("start", STARTS.values(), ids=list(STARTS))
def test_a_worker_raises_its_limit_of_open_files(keptlog_server, start):
    with limited_worker(128, 1_024, start) as worker:
        eventually(lambda: worker.poll() is not None or keptlog.Queue("photos").workers())
        assert worker.poll() is None, worker.stderr.read()


@pytest.mark.parametrize("start", STARTS.values(), ids=list(STARTS))
def test_a_worker_names_both_numbers_if_the_hard_limit_is_too_low(keptlog_server, start):
    with limited_worker(128, 200, start) as worker:
        assert re.search("need 266 open files, but .* only 200", worker.communicate(timeout=PATIENCE)[1])
        assert worker.returncode == 1
