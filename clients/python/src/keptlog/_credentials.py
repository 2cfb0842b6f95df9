# SPDX-License-Identifier: Apache-2.0
"""Tokens and passwords, which can be replaced while the program runs."""

import codecs
import json
import logging
import re
import threading
import time
from collections.abc import Callable
from pathlib import Path

from ._errors import RequestFailed
from ._http import Reply, Request

type Secret = str | Callable[[], str]
type Exchange = Callable[[Request], Reply]

# A session lasts an hour.
_SESSION_SECONDS = 1_800
# The server locks an address out after ten wrong passwords in a minute.
_WRONG_PASSWORD_SECONDS = 12
_LOGIN_WAIT_SECONDS = 30
_TOKEN = re.compile(r"[!-~]+")


class Credentials:
    """Supplies bearer tokens. This base class has none, which is enough for `keptlog dev`."""

    def token(self, exchange: Exchange, refused: str | None = None, timeout: float = _LOGIN_WAIT_SECONDS) -> str | None:
        """Returns the token for the next request, if possible another one than that which the server has refused."""
        return None


class Token(Credentials):
    def __init__(self, token: Secret) -> None:
        self._token = token

    def token(self, exchange: Exchange, refused: str | None = None, timeout: float = _LOGIN_WAIT_SECONDS) -> str:
        token = _reveal(self._token).replace("\ufeff", "").strip()
        if not _TOKEN.fullmatch(token):
            raise _unusable("A token must be one word of printable ASCII characters.")
        return token


class TokenFile(Token):
    """Reads a file for each request. While the file is missing or invalid, the last good token stays in use."""

    def __init__(self, file: Path) -> None:
        super().__init__(lambda: read_token(file))
        self._file = file
        self._last_good: str | None = None
        self._has_warned = False

    def token(self, exchange: Exchange, refused: str | None = None, timeout: float = _LOGIN_WAIT_SECONDS) -> str:
        try:
            self._last_good, self._has_warned = super().token(exchange), False
        except RequestFailed as error:
            if self._last_good is None:
                raise _unusable(f"{self._file} has no token. {error}") from error
            if not self._has_warned:
                self._has_warned = True
                logging.getLogger("keptlog").warning("%s has no token, so its last one stays. %s", self._file, error)
        return self._last_good


class Password(Credentials):
    """Keeps a session alive. One thread logs in for all."""

    def __init__(self, username: str, password: Secret) -> None:
        self._username = username
        self._password = password
        self._lock = threading.Lock()
        self._session = ("", 0.0)
        self._wrong: tuple[str, float, str] | None = None

    def token(self, exchange: Exchange, refused: str | None = None, timeout: float = _LOGIN_WAIT_SECONDS) -> str:
        if token := self._valid_token(refused):
            return token
        if not self._lock.acquire(timeout=timeout):
            raise RequestFailed("The login takes too long.")
        try:
            return self._valid_token(refused) or self._log_in(exchange)
        finally:
            self._lock.release()

    def _valid_token(self, refused: str | None) -> str | None:
        token, until = self._session
        return token if token != refused and time.monotonic() < until else None

    def _log_in(self, exchange: Exchange) -> str:
        password = _reveal(self._password)
        if self._wrong and self._wrong[0] == password and time.monotonic() < self._wrong[1]:
            raise RequestFailed(self._wrong[2], 400, "invalid_credentials")
        login = json.dumps({"username": self._username, "password": password}).encode()
        request = Request("POST", "/users/login", login, is_read=True)
        try:
            token: str = exchange(request).json()["access_token"]["token"]
        except RequestFailed as error:
            if error.code == "invalid_credentials":
                self._wrong = (password, time.monotonic() + _WRONG_PASSWORD_SECONDS, str(error))
            raise
        self._session = (token, time.monotonic() + _SESSION_SECONDS)
        return token


def read_token(file: Path) -> str:
    """Returns the first line of a file. PowerShell writes UTF-16 with a byte order mark."""
    content = file.read_bytes()
    text = content.decode("utf-16" if content[:2] in (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE) else "utf-8-sig")
    if "\0" in text:
        raise ValueError(f"{file} is not text in UTF-8, or in UTF-16 with a byte order mark.")
    return text.strip().partition("\n")[0]


def _reveal(secret: Secret) -> str:
    try:
        return secret if isinstance(secret, str) else secret()
    except Exception as error:
        raise _unusable(f"The credentials could not be read: {type(error).__name__}: {error}") from error


def _unusable(message: str) -> RequestFailed:
    return RequestFailed(message, 401, "credentials_unusable")
