# SPDX-License-Identifier: Apache-2.0
"""Annotations that a module keeps as texts still see type parameters and nested classes. These tests need no server."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, NamedTuple

import pytest
from test_values import as_argument, signature_of

from keptlog._signature import Signature


@dataclass
class Visit:
    number: int


@dataclass
class Box[T]:
    item: T


@dataclass
class VisitBox(Box[Visit]):
    label: str = ""


class Pair[T](NamedTuple):
    first: T


@dataclass
class Outer:
    @dataclass
    class Inner:
        number: int

    inner: Inner


@dataclass
class Fixed:
    visit: Final[Visit]


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (Box[Visit], Box(Visit(1))),
        (VisitBox, VisitBox(Visit(1))),
        (Pair[Visit], Pair(Visit(1))),
        (Outer, Outer(Outer.Inner(1))),
        (Fixed, Fixed(Visit(1))),
    ],
    ids=str,
)
def test_the_value_arrives(hint, value):
    assert as_argument(signature_of(hint), value) == value


def test_a_generic_task_gets_the_bound_of_its_type_parameter():
    def handle[T: Visit](value: list[T]): ...

    assert as_argument(Signature("handle", handle), [Visit(1)]) == [Visit(1)]
