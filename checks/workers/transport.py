# SPDX-License-Identifier: Apache-2.0
"""The rules of a client's transport as scenarios, which run.py plays with the sender of each language.

A sender reads lines of JSON with a "call", a "url", a "stream", a "token" or else the "password" of root, the "ca" to trust, and the "seconds" after which a send gives up.
It keeps one client for each stream, whose other timeouts are the defaults. The call "send" stores a job in the queue "rules", "read" asks for its counts,
and "status" asks for the job of the last send.
The sender then prints "@STREAM ok", "@STREAM unconfirmed MESSAGE" if the job may be stored, or else "@STREAM failed MESSAGE".
"""
import json
import ssl
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

from proxy import Proxy, Reply, Request, page
from rig import LANGUAGES
from stage import PASSWORD, PATIENCE_SECONDS, Stage, start_worker, wait

TRANSPORT_SCENARIOS: dict[Callable[["Client"], None], tuple[str, ...]] = {}
# Java's client has no reads for progress pages, and those of its admin retry for a minute.
LIBRARIES = ("python", "typescript")


def scenario(languages: tuple[str, ...] = LANGUAGES) -> Callable[[Callable[["Client"], None]], None]:
    return lambda play: TRANSPORT_SCENARIOS.update({play: languages})


class Sender:
    """One process makes the calls of all plays in its language, because its start costs more than they do."""

    def __init__(self, command: list[str], log: Path) -> None:
        self.log = log
        self.process = start_worker(command, {}, log, subprocess.PIPE)

    def call(self, stream: str, **members: object) -> str:
        def answers() -> list[str]:
            text = self.log.read_text(errors="replace")
            assert self.process.poll() is None, f"The sender has ended:\n{text[-3000:]}"
            return [line.partition(" ")[2] for line in text.split("\n")[:-1] if line.startswith(f"@{stream} ")]

        before = len(answers())
        self.process.stdin.write(json.dumps({"stream": stream} | members).encode() + b"\n")
        self.process.stdin.flush()
        return wait(f"the end of the call {members['call']}", lambda: answers()[before:])[0]

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()


class Client:
    """What a scenario works with. It can change `url`, `ca`, `password` and `seconds` before the first call."""

    def __init__(self, stage: Stage, sender: Sender) -> None:
        self.stage, self.sender, self.proxy = stage, sender, stage.proxy
        self.url, self.ca, self.seconds = stage.proxy.url, "", 2 * PATIENCE_SECONDS
        self.password = ""
        stage.queue()

    def call(self, call: str, outcome: str = "ok", text: str = "") -> None:
        token = self.stage.token_file.read_text().strip()
        login = {"password": self.password} if self.password else {"token": token}
        answer = self.sender.call(self.stage.stream, call=call, url=self.url, ca=self.ca, seconds=self.seconds, **login)
        assert answer.startswith(outcome) and text in answer.lower(), f"The {call} should end with {outcome!r} and {text!r}, but ends with: {answer}"

    def has_stored(self, count: int) -> None:
        stored = self.stage.server.call("GET", f"/streams/{self.stage.stream}/topics/rules")["messages_count"]
        assert stored == count, f"The queue has {stored} jobs instead of {count}."

    def use_tls(self, name: str = "IP:127.0.0.1") -> tuple[Proxy, ssl.SSLContext]:
        """Points the client at a new proxy, whose certificate has this name and is trusted."""
        pem, key = self.stage.home / "certificate.pem", self.stage.home / "key.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=proxy",
                        "-addext", f"subjectAltName={name}", "-keyout", key, "-out", pem], check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(pem, key)
        self.proxy = self.stage.new_proxy(tls)
        self.url, self.ca = self.proxy.url, str(pem)
        return self.proxy, tls

    def add_node(self) -> Proxy:
        """Gives the client a further URL."""
        node = self.stage.new_proxy()
        self.url += f",{node.url}"
        return node

    def spoil_first_send(self, fault: Callable[[Request], Reply | None]) -> None:
        faults = [fault]
        self.proxy.fault = lambda request: faults.pop()(request) if faults and "/events" in request.path else None
        self.call("send")
        assert not faults, "The proxy has seen no send."
        self.has_stored(1)

    def hold(self, _: Request) -> Reply:
        """Is a fault that gives no reply until the play has ended."""
        ended = threading.Event()
        self.stage.callback(ended.set)
        ended.wait(2 * PATIENCE_SECONDS)
        return page(504)


@scenario()
def a_connection_is_kept_until_it_was_idle_for_15_seconds(client: Client) -> None:
    connections: list[Request] = []
    # A send on a silent connection has no time for a second try.
    client.seconds = 20
    client.call("send")
    client.proxy.fault = connections.append
    client.call("send")
    client.call("send")
    assert len(set(connections)) == 1, "The client does not keep its connection."
    # The network forgets the connection without closing it.
    time.sleep(16)
    client.proxy.fault = lambda request: client.hold(request) if request in connections else None
    client.call("send")
    client.has_stored(4)


@scenario()
def a_send_without_a_reply_is_unconfirmed(client: Client) -> None:
    client.seconds = 8
    client.call("send")
    client.proxy.fault = lambda request: request.forward() and page(504) if "/events" in request.path else None
    client.call("send", "unconfirmed")
    client.has_stored(2)


@scenario(LIBRARIES)
def a_read_gives_up_while_the_server_is_away(client: Client) -> None:
    client.proxy.fault = lambda _: page(503)
    client.call("read", "failed", "503")
    client.proxy.fault = lambda _: None
    client.call("read")


@scenario(LIBRARIES)
def a_read_gives_up_if_all_nodes_are_silent(client: Client) -> None:
    client.add_node().fault = client.proxy.fault = client.hold
    client.call("read", "failed")


def outlasts_a_silent_node(client: Client, call: str, *calls_before: str) -> None:
    client.add_node()
    for earlier in calls_before:
        client.call(earlier)
    client.proxy.fault = client.hold
    client.call(call)


@scenario(LIBRARIES)
def a_read_passes_over_a_silent_node(client: Client) -> None:
    outlasts_a_silent_node(client, "read", "read")


@scenario(LIBRARIES)
def a_status_passes_over_a_silent_node(client: Client) -> None:
    outlasts_a_silent_node(client, "status", "send")


@scenario(LIBRARIES)
def the_first_read_passes_over_a_silent_node(client: Client) -> None:
    outlasts_a_silent_node(client, "read")


@scenario(LIBRARIES)
def the_login_for_a_read_passes_over_a_silent_node(client: Client) -> None:
    client.password = PASSWORD
    outlasts_a_silent_node(client, "read")


@scenario()
def a_read_outlasts_a_short_outage(client: Client) -> None:
    refusals = [page(502), page(503)]
    client.proxy.fault = lambda _: refusals.pop() if refusals else None
    client.call("read")


@scenario()
def interim_replies_are_skipped(client: Client) -> None:
    def fault(request: Request) -> None:
        request.wfile.write(b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 102 Processing\r\n\r\nHTTP/1.1 100 Continue\r\n\r\n")

    client.proxy.fault = fault
    for call in ("send", "read", "send"):
        client.call(call)
    client.has_stored(2)


@scenario()
def a_send_whose_reply_is_cut_off_is_stored_once(client: Client) -> None:
    client.spoil_first_send(lambda request: request.forward()._replace(missing_bytes=1))


@scenario()
def a_send_whose_reply_a_proxy_replaces_is_stored_once(client: Client) -> None:
    client.spoil_first_send(lambda request: request.forward() and page(502))


@scenario()
def a_proxy_may_close_each_connection_unannounced(client: Client) -> None:
    client.proxy.fault = lambda request: setattr(request, "close_connection", True)
    for call in ("send", "read", "send"):
        client.call(call)
    client.has_stored(2)


@scenario()
def a_trusted_certificate_is_accepted(client: Client) -> None:
    client.use_tls()
    client.call("send")
    client.has_stored(1)


@scenario()
def an_untrusted_certificate_fails_a_send_for_certain(client: Client) -> None:
    client.use_tls()
    client.ca = ""
    client.call("send", "failed", "certificate")


@scenario()
def a_certificate_for_another_host_fails_a_send_for_certain(client: Client) -> None:
    client.use_tls("DNS:other.example")
    client.call("send", "failed", "127.0.0.1")
    client.has_stored(0)


def lacks_certificate(client: Client, version: ssl.TLSVersion, alert: str) -> None:
    proxy, tls = client.use_tls()
    tls.verify_mode, tls.maximum_version = ssl.CERT_REQUIRED, version
    client.call("send", "failed", alert)
    # A client may read its files again and try once more. A reset can also overtake the alert.
    assert proxy.connections <= 4, f"The client has made {proxy.connections} connections."


@scenario()
def a_missing_client_certificate_fails_a_send_for_certain(client: Client) -> None:
    lacks_certificate(client, ssl.TLSVersion.TLSv1_3, "required")


@scenario()
def a_missing_client_certificate_fails_a_send_with_tls_1_2_too(client: Client) -> None:
    lacks_certificate(client, ssl.TLSVersion.TLSv1_2, "handshake")
