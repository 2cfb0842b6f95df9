# SPDX-License-Identifier: Apache-2.0
"""The settings of a connection."""

import os
import ssl
from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, dataclass, field
from pathlib import Path

from ._credentials import Credentials, Password, Token, TokenFile
from ._durations import Duration, seconds
from ._http import Endpoint
from ._latest import Latest
from ._transport import NoServer, Transport

INLINE = "inline"
_READ_SECONDS = 5


@dataclass(frozen=True, eq=False)
class Client:
    """Says where the server is, and how to log in.

    A setting that is left out comes from its KEPTLOG_CLIENT_* variable, which is read at the first request. If you give
    a token, a token file or a password, the variables for all three are ignored.
    """

    url: str | Sequence[str] | None = None
    """The server, or several nodes of a cluster, as a list or with commas. With "inline", a send runs its job."""
    _: KW_ONLY
    token: str | Callable[[], str] | None = field(default=None, repr=False)
    token_file: str | os.PathLike[str] | None = None
    username: str | None = None
    password: str | Callable[[], str] | None = field(default=None, repr=False)
    act_as: str | None = None
    """The user, if an issuer's token matches several."""
    ca_file: str | os.PathLike[str] | None = None
    cert_file: str | os.PathLike[str] | None = None
    """A certificate that the client presents, as to a proxy. The file may also have its key."""
    key_file: str | os.PathLike[str] | None = None
    ssl_context: ssl.SSLContext | None = None
    """Replaces the three files. The worker command cannot use it."""
    retry_timeout: Duration = "2m"
    """How long a send or another change keeps trying while the server is away."""
    read_timeout: Duration | None = None
    """The same for a read outside a handler, such as `status`. The default is 5 s, but at most `retry_timeout`."""
    _transports: Latest[Transport] = field(default_factory=Latest, init=False, repr=False)

    def __post_init__(self) -> None:
        if self.key_file and not self.cert_file:
            raise ValueError("A key_file needs a cert_file.")

    def _transport(self) -> Transport:
        return self._transports.get(os.getpid(), self._connect)

    def _connect(self) -> Transport:
        url = self.url or variable("URL") or "http://127.0.0.1:3000"
        if url == INLINE:
            return NoServer()
        endpoints = [
            Endpoint(one.strip(), self._load_tls)
            for one in (url.strip(", ").split(",") if isinstance(url, str) else url)
        ]
        retry = seconds(self.retry_timeout)
        read = min(retry, _READ_SECONDS) if self.read_timeout is None else seconds(self.read_timeout)
        return Transport(endpoints, self._credentials(), self.act_as or variable("ACT_AS"), retry, read)

    def _load_tls(self) -> ssl.SSLContext:
        if self.ssl_context:
            return self.ssl_context
        context = ssl.create_default_context(cafile=self.ca_file or variable("CA_FILE"))
        # This flag refuses an authority from plain `openssl req -x509`, which curl accepts.
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        if self.cert_file:
            context.load_cert_chain(self.cert_file, self.key_file)
        return context

    def _credentials(self) -> Credentials:
        token, file, password = self.token, self.token_file, self.password
        if not (token or file or password):
            token, file, password = variable("TOKEN"), variable("TOKEN_FILE"), variable("PASSWORD")
        if token:
            return Token(token)
        if file:
            return TokenFile(Path(file))
        if password:
            username = self.username or variable("USERNAME") or variable("USERNAME", "KEPTLOG_ROOT") or "iggy"
            return Password(username, password)
        return Credentials()


def variable(name: str, prefix: str = "KEPTLOG_CLIENT") -> str | None:
    """Drops a byte order mark and line ends, as the commands do. A file of secrets or of variables leaves them."""
    return os.environ.get(f"{prefix}_{name}", "").lstrip("\ufeff").rstrip("\r\n") or None
