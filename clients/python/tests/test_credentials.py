# SPDX-License-Identifier: Apache-2.0
import pytest

from keptlog._credentials import read_token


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
