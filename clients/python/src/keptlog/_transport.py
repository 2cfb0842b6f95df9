# SPDX-License-Identifier: Apache-2.0
"""Requests to a server or a cluster, with credentials, failover and retries."""

import functools
import importlib.metadata
import logging
import random
import time
from collections.abc import Sequence
from urllib.parse import quote

from ._credentials import Credentials
from ._errors import KeptlogError, RequestFailed, ServerAway
from ._http import Endpoint, Reply, Request, is_tls_mismatch

log = logging.getLogger("keptlog")

REQUEST_SECONDS = 30.0
_RETRY_AFTER_MAX_SECONDS = 30
_WARNING_INTERVAL_SECONDS = 60
_WARNINGS_REMEMBERED = 100


@functools.cache
def product() -> str:
    """Returns the library's name and version for the header User-Agent."""
    try:
        return f"keptlog-python/{importlib.metadata.version('keptlog')}"
    except importlib.metadata.PackageNotFoundError:
        return "keptlog-python"


class Backoff:
    """The pauses between retries, which double from 0.1 s to 2 s."""

    def __init__(self) -> None:
        self._next = 0.1

    def after(self, error: RequestFailed) -> float:
        pause, self._next = self._next, min(2 * self._next, 2)
        return max(pause * random.uniform(0.8, 1), error.retry_after)


class Transport:
    """Thread-safe, but only for the process that has created it. Its failures are RequestFailed errors."""

    def __init__(
        self,
        endpoints: Sequence[Endpoint],
        credentials: Credentials,
        act_as: str | None,
        retry_seconds: float,
        read_seconds: float,
    ) -> None:
        self.retry_seconds = retry_seconds
        self.read_seconds = read_seconds
        self.urls = frozenset(endpoint.url.rstrip("/") for endpoint in endpoints)
        self._endpoints = endpoints
        self._current = endpoints[0]
        self._credentials = credentials
        self._headers = {"User-Agent": product()} | ({"Keptlog-User": quote(act_as, safe="")} if act_as else {})
        self._warned: dict[str, float] = {}
        self._has_succeeded = False

    def request(self, request: Request, timeout: float = REQUEST_SECONDS) -> Reply:
        """Makes one attempt, and another if the server refuses a token that has been replaced."""
        log_in = functools.partial(self._exchange, token=None, timeout=timeout)
        token = self._credentials.token(log_in, timeout=timeout)
        try:
            return self._exchange(request, token, timeout)
        except RequestFailed as error:
            if error.status != 401 or (renewed := self._credentials.token(log_in, token, timeout)) == token:
                raise
        return self._exchange(request, renewed, timeout)

    def checked(self, reply: Reply) -> Reply:
        """Logs the warnings of one send's reply from `POST /calls`, and raises RequestFailed if it is an error."""
        return self._checked(reply, self._current)

    def warn(self, message: str) -> None:
        """Logs a warning, but the same one only once a minute."""
        now = time.monotonic()
        if self._warned.get(message, now) <= now:
            if len(self._warned) >= _WARNINGS_REMEMBERED:
                self._warned.clear()
            self._warned[message] = now + _WARNING_INTERVAL_SECONDS
            log.warning("%s", message)

    def _exchange(self, request: Request, token: str | None, timeout: float) -> Reply:
        """In a cluster, a read gives its node a third of the read timeout. A silent one leaves the rest to the next."""
        share, deadline = max(1, self.read_seconds) / 3, time.monotonic() + timeout
        if (request.is_read or request.method == "GET") and len(self._endpoints) > 1 and share < timeout:
            try:
                return self._exchange_once(request, token, share)
            except RequestFailed as error:
                if not isinstance(error.__cause__, TimeoutError):
                    raise
                self.warn(f"Trying the next URL. {error}")
                timeout = max(share, deadline - time.monotonic())
        return self._exchange_once(request, token, timeout)

    def _exchange_once(self, request: Request, token: str | None, timeout: float) -> Reply:
        """A failed handshake has sent nothing, so the next node is tried at once. It is final only if all fail."""
        first = self._endpoints.index(self._current)
        mismatches: list[str] = []
        for endpoint in (*self._endpoints[first:], *self._endpoints[:first]):
            try:
                reply = endpoint.exchange(request, self._headers_with(token), timeout)
            except OSError as error:
                failure = self._no_answer(endpoint, error)
                if not is_tls_mismatch(error):
                    raise RequestFailed(" ".join([*mismatches, str(failure)])) from error
                mismatches.append(str(failure))
                continue
            for mismatch in mismatches:
                self.warn(mismatch)
            return self._checked(reply, endpoint)
        raise RequestFailed(" ".join(mismatches), code="tls_failed")

    def _headers_with(self, token: str | None) -> dict[str, str]:
        return {**self._headers, "Authorization": f"Bearer {token}"} if token else self._headers

    def _checked(self, reply: Reply, endpoint: Endpoint) -> Reply:
        for warning in reply.headers.get(b"keptlog-warning", b"").splitlines():
            self.warn(f"The server warns: {warning.decode(errors='replace')}")
        if reply.status < 300 and not reply.headers.get(b"content-type", b"").startswith(b"text/html"):
            self._has_succeeded = True
            return reply
        try:
            body = reply.json()
            code, reason, field = body["code"], body["reason"], body["field"] or ""
        except RequestFailed, KeyError, TypeError:
            beginning = reply.body[:200].decode(errors="replace")
            code, reason, field = "http_error", f"The reply is not from Keptlog's API: {beginning!r}", ""
        if 300 <= reply.status < 400 and (location := reply.headers.get(b"location")):
            reason = f"It redirects to {location.decode(errors='replace')!r}. Give the client the server's own URL."
        # While the server is away, a proxy may answer 404 or show a page. If no request has succeeded yet, such a reply
        # more likely means a wrong URL, which should fail at once.
        is_stand_in = self._has_succeeded and (reply.status < 300 or reply.status == 404)
        is_away = code == "http_error" and (is_stand_in or reply.status >= 500)
        if is_away or reply.status in (502, 503, 504):
            self._pass_over(endpoint)
        message = f"{endpoint.url} answers {reply.status} {code}: {reason}"
        kind = ServerAway if is_away else RequestFailed
        raise kind(message, reply.status, code, field, _retry_after(reply))

    def _no_answer(self, endpoint: Endpoint, error: OSError) -> RequestFailed:
        self._pass_over(endpoint)
        return RequestFailed(f"{endpoint.url} does not answer: {str(error) or type(error).__name__}")

    def _pass_over(self, endpoint: Endpoint) -> None:
        if self._current is endpoint:
            self._current = self._endpoints[(self._endpoints.index(endpoint) + 1) % len(self._endpoints)]


class NoServer(Transport):
    """The transport of the inline mode, which refuses each request."""

    def __init__(self) -> None:
        self.retry_seconds = self.read_seconds = REQUEST_SECONDS
        self.urls = frozenset()
        self._warned = {}

    def request(self, request: Request, timeout: float = REQUEST_SECONDS) -> Reply:
        raise KeptlogError("This needs a server, but jobs run inline, by keptlog.inline() or the URL 'inline'.")


def _retry_after(reply: Reply) -> float:
    """A proxy may ask for an hour, but work must go on soon after the server is back."""
    pause = reply.headers.get(b"retry-after", b"").strip()
    return min(float(pause), _RETRY_AFTER_MAX_SECONDS) if pause.isdigit() else 0
