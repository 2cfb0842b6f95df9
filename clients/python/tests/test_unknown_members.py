# SPDX-License-Identifier: Apache-2.0
"""A worker does not run a job without a member that newer code has added to a model. These tests need no server."""

from dataclasses import dataclass, field

import pydantic
import pytest
from pydantic import AliasChoices, AliasPath, BaseModel, Field, RootModel
from test_values import as_argument, signature_of


class Line(BaseModel):
    sku: str


@dataclass
class Address:
    city: str


class Order(BaseModel):
    lines: list[Line] = []
    address: Address | None = None


@dataclass
class Parcel:
    line: Line


class Ignoring(BaseModel, extra="ignore"):
    address: Address | None = None


class Keeping(BaseModel, extra="allow"):
    pass


class Aliased(BaseModel):
    sku: str = Field(validation_alias=AliasChoices("sku", "article"))
    city: str = Field("", validation_alias=AliasPath("address", "city"))


class Migrating(BaseModel):
    sku: str

    @pydantic.model_validator(mode="before")
    @classmethod
    def rename(cls, members):
        return {"sku": members["article"]}


class Tagged(BaseModel):
    line: Line

    @pydantic.field_serializer("line")
    def tag(self, line):
        return {"sku": line.sku, "tag": "line"}


class Computing(BaseModel):
    cents: int

    @pydantic.computed_field
    @property
    def euros(self) -> float:
        return self.cents / 100


class Tagging(Tagged):
    @pydantic.computed_field
    @property
    def share(self) -> float:
        return 1 / 0


@dataclass
class Unfinished:
    sku: str
    later: int = field(init=False)


NEW_LINE = {"sku": "a", "gift": True}


@pytest.mark.parametrize(
    ("hint", "written", "path"),
    [
        (Line, NEW_LINE, "gift"),
        (Line | None, NEW_LINE, "gift"),
        (list[Line], [{"sku": "b"}, NEW_LINE], "gift"),
        (dict[str, Line], {"first": NEW_LINE}, "gift"),
        (Parcel, {"line": NEW_LINE}, "gift"),
        (RootModel[list[Line]], [NEW_LINE], "0.gift"),
        (Order, {"lines": [NEW_LINE]}, "lines.0.gift"),
        (Order, {"address": {"city": "Graz", "floor": 2}}, "address.floor"),
    ],
    ids=str,
)
def test_a_member_that_the_model_would_ignore_does_not_fit(hint, written, path):
    with pytest.raises(TypeError, match=f"value: {path}: this name is not expected"):
        signature_of(hint).decode_arguments({"value": written})


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ({"gift": True, "address": {"city": "Graz", "floor": 2}}, Ignoring(address=Address("Graz"))),
        ({"gift": True}, Keeping(gift=True)),
        ({"article": "a", "address": {"city": "Graz"}}, Aliased(sku="a", address={"city": "Graz"})),
        ({"article": "a"}, Migrating(article="a")),
        ({"cents": 950, "euros": 9.5}, Computing(cents=950)),
    ],
    ids=str,
)
def test_a_member_that_the_model_provides_for_fits(written, expected):
    assert signature_of(type(expected)).decode_arguments({"value": written}) == {"value": expected}


@pytest.mark.parametrize("value", [Order(), Tagged(line=Line(sku="a")), Tagging(line=Line(sku="a"))])
def test_what_the_same_model_has_written_fits(value):
    assert as_argument(signature_of(type(value)), value) == value


def test_a_dataclass_may_leave_a_field_without_a_value():
    assert signature_of(Unfinished).decode_arguments({"value": {"sku": "a"}})["value"].sku == "a"


def test_an_older_caller_still_gets_its_model_as_a_result():
    assert signature_of(Line).decode_result(NEW_LINE) == Line(sku="a")
