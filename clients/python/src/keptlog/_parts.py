# SPDX-License-Identifier: Apache-2.0
"""Pairs the fields, members and items of a value with their places in its JSON."""

import collections
import datetime
import decimal
import functools
import json
import uuid
from collections import abc
from typing import Any, NamedTuple

import pydantic
import pydantic_core

from . import _times
from ._hints import Hints, fields, has_fields

EACH = "*"
"""In a path, this stands for each item of an array, and for each member of an object whose names are data."""
SIMPLE = frozenset((str, int, float, bool, type(None), uuid.UUID, decimal.Decimal, datetime.date))
"""The values of exactly these types have neither parts nor a zone."""
_NESTED = frozenset((dict, list))


class Part(NamedTuple):
    place: Any
    """The field's name, the mapping's key or the item's index. For an item of a set, it is the item."""
    value: Any
    key: Any
    """The name or the index in the JSON."""
    hints: Hints
    step: str
    """The name in the JSON if a schema declares it, and otherwise EACH."""


def unwrapped(value: Any, hints: Hints) -> tuple[Any, Hints]:
    """A RootModel has no level of its own in JSON."""
    while isinstance(value, pydantic.RootModel):
        value, hints = value.root, hints.field(type(value), "root")
    return value, hints


def parts(value: Any, written: Any, hints: Hints, wanted: abc.Collection[Any] | None = None) -> list[Part]:
    """Leaves out the parts that are not in the JSON, as after a serializer has changed the value's form.

    To save time, it may also leave out those whose names in the JSON are not among the `wanted` ones.
    """
    if isinstance(written, list):
        if isinstance(value, set | frozenset):
            indexes = {_canonical(item): index for index, item in enumerate(written)}
            found = ((item, indexes.get(_canonical(item))) for item in value)
            return [Part(item, item, index, hints.item(0), EACH) for item, index in found if index is not None]
        if isinstance(value, list | tuple | collections.deque) and len(value) == len(written):
            return [Part(index, item, index, hints.item(index), EACH) for index, item in enumerate(value)]
    elif isinstance(written, dict):
        if wanted is None:
            wanted = written
        if not wanted:
            return []
        if has_fields(type(value)):
            return _field_parts(value, written, hints, wanted)
        if isinstance(value, abc.Mapping) and hints.declared:
            # Pydantic puts the keys of a TypedDict in the order of their declaration.
            steps = {key: key if key in hints.declared else EACH for key in value if key in written}
            return [Part(key, value[key], key, hints.member(key), step) for key, step in steps.items()]
        if isinstance(value, abc.Mapping) and len(value) == len(written):
            pairs = zip(value.items(), written, strict=True)
            return [Part(place, member, key, hints.values, EACH) for (place, member), key in pairs]
    return []


def _field_parts(value: Any, written: dict[str, Any], hints: Hints, wanted: abc.Collection[Any]) -> list[Part]:
    kind: Any = type(value)
    found, aliased = [], _aliased_keys(kind)
    for name, member in fields(value, skips_missing=True).items():
        key = next((one for one in aliased[name] if one in written), name) if name in aliased else name
        if key in wanted and key in written:
            found.append(Part(name, member, key, hints.field(kind, name), key))
    return found


def keys_of(value: Any, name: str) -> list[str]:
    """Returns the name under which a field is written, and then those that another sender may use."""
    kind: Any = type(value)
    return _aliased_keys(kind).get(name) or [name]


@functools.lru_cache(1_024)
def _aliased_keys(kind: type) -> dict[str, list[str]]:
    keys = {}
    for name, field in getattr(kind, "__pydantic_fields__", {}).items():
        if field.validation_alias is not None or field.serialization_alias is not None:
            aliases = getattr(field.validation_alias, "choices", [field.validation_alias])
            keys[name] = [field.serialization_alias or name, *(one for one in aliases if isinstance(one, str)), name]
    return keys


def has_simple_parts(value: Any) -> bool:
    """Recognises the usual record or list, in which no set, zone, path or model is to be found.

    This is much faster than a walk through its parts. It says False for whatever it does not know.
    """
    kind = type(value)
    if kind is list:
        return SIMPLE.issuperset(map(type, value))
    if kind is dict and SIMPLE.issuperset(map(type, value)):
        members = value.values()
    elif has_fields(kind):
        members = fields(value, skips_missing=True).values()
    else:
        return False
    for member in members:
        if (kind := type(member)) in SIMPLE or (kind is list and SIMPLE.issuperset(map(type, member))):
            continue
        if kind is not datetime.datetime or _times.zone_name(member):
            return False
    return True


def is_flat(written: Any) -> bool:
    """Says whether JSON is a scalar or an array of scalars."""
    kind = type(written)
    return _NESTED.isdisjoint(map(type, written)) if kind is list else kind is not dict


def is_read_from(value: Any, name: Any, key: str) -> bool:
    """Says whether a field gets its value from this name in JSON. A model with an alias may drop the field's own name.

    A field that is set counts for each of its names, because a validator may have moved the member.
    """
    if not isinstance(value, pydantic.BaseModel) or name in value.model_fields_set:
        return True
    field, config = type(value).model_fields.get(name), value.model_config
    alias = field.validation_alias if field else None
    if key == name and (alias is None or config.get("validate_by_name") or config.get("populate_by_name")):
        return True
    return config.get("validate_by_alias", True) and key in getattr(alias, "choices", [alias])


def _canonical(value: Any) -> str:
    """Returns a text that a value shares with its JSON, whatever the order of the sets in it is."""
    value = pydantic_core.to_jsonable_python(value, round_trip=True, fallback=str)
    if isinstance(value, dict):
        return repr(sorted((key, _canonical(member)) for key, member in value.items()))
    return repr(sorted(map(_canonical, value))) if isinstance(value, list) else json.dumps(value)
