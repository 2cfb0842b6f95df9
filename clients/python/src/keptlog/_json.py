# SPDX-License-Identifier: Apache-2.0
"""Reads the JSON that the server has stored."""

import json
import sys
from typing import Any


def parse(text: str | bytes) -> Any:
    """Like `json.loads`, but it also reads whole numbers above Python's limit of 4,300 digits.

    Otherwise one such number would spoil a reply that many jobs share. The server's limits on size bound the work.
    """
    try:
        return json.loads(text)
    except json.JSONDecodeError:
        raise
    except ValueError:
        return json.loads(text, parse_int=_whole_number)


def _whole_number(text: str) -> int:
    if len(text) <= sys.int_info.str_digits_check_threshold:
        return int(text)
    if text.startswith("-"):
        return -_whole_number(text[1:])
    half = len(text) // 2
    scale: int = 10**half
    return _whole_number(text[:-half]) * scale + _whole_number(text[-half:])
