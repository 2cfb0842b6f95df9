# SPDX-License-Identifier: Apache-2.0
import pytest

from keptlog import RequestFailed
from keptlog._credentials import TokenFile, read_token


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_a_byte_order_mark_names_the_encoding_of_a_token_file(tmp_path, encoding):
    file = tmp_path / "token"
    file.write_bytes("\ufeffa.token\n".encode(encoding))
    assert read_token(file) == "a.token"


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32"])
def test_another_encoding_is_refused_with_the_cause(tmp_path, encoding):
    file = tmp_path / "token"
    file.write_bytes("a.token\n".encode(encoding))
    with pytest.raises(ValueError, match="byte order mark"):
        read_token(file)


def test_the_last_good_token_stays_while_its_file_is_replaced(tmp_path, caplog):
    file = tmp_path / "token"
    credentials = TokenFile(file)
    file.write_text("two words")
    with pytest.raises(RequestFailed, match="token has no token"):
        credentials.token(None)
    file.write_text("old")
    assert credentials.token(None) == "old"
    file.unlink()
    assert credentials.token(None) == "old"
    file.touch()
    assert credentials.token(None) == "old"
    file.write_text("new")
    assert credentials.token(None) == "new"
    assert caplog.text.count("its last one stays") == 1
