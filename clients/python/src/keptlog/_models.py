# SPDX-License-Identifier: Apache-2.0
"""Pydantic models as JSON. Pydantic's own JSON lacks the zones of times, and does not say which fields are unset.

So `mark` adds both to that JSON. `read` hides them from the model's validators, and then applies them to the model.
"""

import collections
import datetime
import functools
import json
import operator
import typing
from collections.abc import Iterator, Mapping
from typing import Any

import pydantic

from . import _times
from ._hints import fields, has_fields, is_named_tuple

UNSET = "keptlog-unset"
# Pydantic writes this in the place of a SecretStr or SecretBytes.
_MASKED_SECRET = "*" * 10


def write(model: pydantic.BaseModel) -> Any:
    # The caller reads the JSON back, which finds all that Pydantic would warn of.
    written = model.model_dump(mode="json", by_alias=True, round_trip=True, warnings=False)
    if _MASKED_SECRET in repr(written):
        refuse_secrets(model)
    return written


def write_plain(model: pydantic.BaseModel) -> Any:
    """Returns the JSON with the computed fields, for a reader that has no model with which to compute them."""
    return _completed(write(model), model.model_dump(mode="json", by_alias=True, warnings=False))


def is_written_in(model: pydantic.BaseModel, plain: Any) -> bool:
    """Ignores the computed fields, which may have another value each time."""
    return bool(_completed(write(model), plain) == plain)


def generic_origin(kind: Any) -> Any:
    """Returns Page for Page[int]. Pydantic makes a class for each, but counts their instances as equal."""
    return getattr(kind, "__pydantic_generic_metadata__", {}).get("origin") or kind


def refuse_secrets(value: Any) -> None:
    if hasattr(value, "get_secret_value"):
        raise TypeError("a secret would arrive as asterisks. Send its name instead")
    if has_fields(type(value)):
        value = fields(value)
    if isinstance(value, dict | list | tuple | set | frozenset | collections.deque):
        for member in value.values() if isinstance(value, dict) else value:
            refuse_secrets(member)


def mark(value: Any, written: Any, omits_defaults: bool) -> Any:
    """Adds zones and the names of unset fields. With `omits_defaults`, it leaves out unset fields where it can."""
    if isinstance(value, pydantic.RootModel):
        return mark(value.root, written, omits_defaults)
    if isinstance(value, datetime.datetime) and isinstance(written, str):
        zoned = written + _times.zone_suffix(value)
        return zoned if _times.ZONED.fullmatch(zoned) else written
    if not isinstance(written, dict | list):
        return written
    if isinstance(value, set | frozenset) and isinstance(written, list):
        # The repeat of a send must have the same JSON in another process.
        return sorted(mark(list(value), written, omits_defaults), key=repr)
    for _, member, key in _members(value, written):
        if isinstance(written[key], dict | list) or type(member) is not type(written[key]):
            written[key] = mark(member, written[key], omits_defaults)
    if isinstance(value, pydantic.BaseModel) and isinstance(written, dict):
        declared = type(value).model_fields
        unset = [name for name in declared if name not in value.model_fields_set]
        for name in unset if omits_defaults else ():
            # A union may need a Literal to choose the class.
            is_tag = typing.get_origin(declared[name].annotation) is typing.Literal
            if not is_tag and declared[name].default == getattr(value, name):
                written.pop(_key(value, name), None)
        if unset := [name for name in unset if _key(value, name) in written]:
            written[UNSET] = unset
    return written


def read(kind: type[pydantic.BaseModel], written: Any) -> Any:
    """The model's own configuration says how strict it is. A strict one takes a text for a date only from JSON."""
    if isinstance(written, dict) and (computed := kind.model_computed_fields):
        # A sender without the annotation has written these, and the model may forbid unknown members.
        keys = {field.alias or name for name, field in computed.items()}
        keys -= {key for name, field in kind.model_fields.items() for key in (name, field.alias)}
        written = {key: member for key, member in written.items() if key not in keys}
    text = json.dumps(written)
    if UNSET not in text and not (']"' in text and _times.ZONED.search(text)):
        return kind.model_validate_json(text)
    return _restore(kind.model_validate_json(json.dumps(_unmarked(written))), written)


def refuse_unknown(value: Any, written: Any) -> None:
    """Raises TypeError for a member that a model has ignored, so that an older worker leaves a newer job alone."""
    if not isinstance(written, dict | list):
        return
    if isinstance(value, pydantic.BaseModel):
        paths = list(_unread_members(value, written, allows_unknown=False))
        # What the model writes itself is not unknown. Only the second form runs its computed fields.
        for round_trip in (True, False):
            if paths:
                own = value.model_dump(mode="json", by_alias=True, round_trip=round_trip, warnings=False)
                paths = [path for path in paths if not _has_member(own, path)]
        if paths:
            raise TypeError(f"{'.'.join(map(str, paths[0]))}: this name is not expected")
    elif has_fields(type(value)) and isinstance(written, dict):
        for name, member in written.items():
            refuse_unknown(getattr(value, name, None), member)
    else:
        for _, member, key in _members(value, written):
            refuse_unknown(member, written[key])


def _unread_members(value: Any, written: Any, allows_unknown: bool) -> Iterator[tuple[Any, ...]]:
    """Yields the path of each member that no field has taken. A dataclass follows the model that contains it."""
    if isinstance(value, pydantic.RootModel):
        yield from _unread_members(value.root, written, allows_unknown)
        return
    if isinstance(value, pydantic.BaseModel):
        allows_unknown = _allows_unknown(type(value))
    members = _members(value, written)
    if not allows_unknown and isinstance(written, dict) and has_fields(type(value)):
        read = {UNSET, *(key for _, _, key in members)}
        yield from ((key,) for key in written if key not in read)
    for _, member, key in members:
        if isinstance(written[key], dict | list):
            yield from ((key, *path) for path in _unread_members(member, written[key], allows_unknown))


@functools.lru_cache(1_024)
def _allows_unknown(kind: type[pydantic.BaseModel]) -> bool:
    """Says whether a model has chosen what becomes of unknown members, or may read members that are not its fields."""
    aliases = (field.validation_alias for field in kind.model_fields.values())
    return (
        "extra" in kind.model_config
        or kind.__pydantic_custom_init__
        or any(one.info.mode != "after" for one in kind.__pydantic_decorators__.model_validators.values())
        or any(isinstance(one, pydantic.AliasPath) for alias in aliases for one in getattr(alias, "choices", [alias]))
    )


def _has_member(written: Any, path: tuple[Any, ...]) -> bool:
    try:
        functools.reduce(operator.getitem, path, written)
    except LookupError, TypeError:
        return False
    return True


def dropped_fields(value: Any, written: Any) -> Iterator[str]:
    """Yields the fields whose values are missing in a model's JSON, unless the model writes its JSON itself."""
    if isinstance(value, pydantic.RootModel):
        yield from dropped_fields(value.root, written)
        return
    if isinstance(value, pydantic.BaseModel):
        if value.__pydantic_decorators__.model_serializers or not isinstance(written, dict):
            return
        for name, field in type(value).model_fields.items():
            is_missing = name in value.model_fields_set and _key(value, name) not in written
            if is_missing and getattr(value, name) != field.default:
                yield name
    if isinstance(written, dict | list):
        for _, member, key in _members(value, written):
            yield from dropped_fields(member, written[key])


def _completed(written: Any, full: Any) -> Any:
    if isinstance(written, dict) and isinstance(full, dict):
        return full | {key: _completed(member, full.get(key)) for key, member in written.items()}
    if isinstance(written, list) and isinstance(full, list) and len(written) == len(full):
        return list(map(_completed, written, full, strict=True))
    return written


def _unmarked(written: Any) -> Any:
    if isinstance(written, dict):
        return {key: _unmarked(member) for key, member in written.items() if key != UNSET}
    if isinstance(written, list):
        return [_unmarked(member) for member in written]
    return zoned[1] if isinstance(written, str) and (zoned := _times.ZONED.fullmatch(written)) else written


def _restore(value: Any, written: Any) -> Any:
    """Applies the marks to a value that was read without them. It changes the value in place where it can."""
    if isinstance(value, pydantic.RootModel):
        value.__dict__["root"] = _restore(value.root, written)
        return value
    if isinstance(written, str) and (zoned := _times.ZONED.fullmatch(written)):
        if isinstance(value, datetime.datetime) and value.tzinfo:
            return _times.in_zone(value, zoned[2])
        return written if value == zoned[1] else value
    if not isinstance(written, dict | list):
        return value
    if isinstance(value, set | frozenset):
        # A set has no order, so only the text of a time tells which item it stands for.
        texts = {zoned[1]: text for text in written if (zoned := _times.ZONED.fullmatch(str(text)))}
        keys = (_times.to_text(item) if isinstance(item, datetime.datetime) else item for item in value)
        return type(value)(_restore(item, texts.get(key)) for item, key in zip(value, keys, strict=True))
    if isinstance(value, tuple):
        items = _restore(list(value), written)
        return typing.cast(Any, value)._make(items) if is_named_tuple(type(value)) else tuple(items)
    for place, member, key in _members(value, written):
        if (restored := _restore(member, written[key])) is member:
            continue
        if isinstance(value, pydantic.BaseModel):
            (value.model_extra if value.model_extra and place in value.model_extra else vars(value))[place] = restored
        elif has_fields(type(value)):
            object.__setattr__(value, place, restored)
        else:
            value[place] = restored
    if isinstance(value, pydantic.BaseModel) and isinstance(written, dict) and isinstance(written.get(UNSET), list):
        value.model_fields_set.difference_update(map(str, written[UNSET]))
    return value


def _members(value: Any, written: Any) -> list[tuple[Any, Any, Any]]:
    """Returns each member's place in the value, the member, and its key in the JSON."""
    if isinstance(written, list):
        is_parallel = isinstance(value, list | tuple | collections.deque) and len(value) == len(written)
        return [(index, member, index) for index, member in enumerate(value)] if is_parallel else []
    if has_fields(type(value)):
        found = ((name, member, _key_in(written, value, name)) for name, member in fields(value).items())
        return [(name, member, key) for name, member, key in found if key is not None]
    if isinstance(value, Mapping) and len(value) == len(written):
        return [(place, member, key) for (place, member), key in zip(value.items(), written, strict=True)]
    return []


def _key(value: Any, name: str) -> str:
    field = getattr(type(value), "__pydantic_fields__", {}).get(name)
    return (field and field.serialization_alias) or name


def _key_in(written: Any, value: Any, name: str) -> str | None:
    """Finds a field in the JSON. A sender in another language may use any name that the model accepts."""
    alias = getattr(getattr(type(value), "__pydantic_fields__", {}).get(name), "validation_alias", None)
    keys = (_key(value, name), *getattr(alias, "choices", [alias]), name)
    return next((key for key in keys if isinstance(key, str) and key in written), None)
