# SPDX-License-Identifier: Apache-2.0
"""Pydantic models as JSON."""

import collections
import contextvars
import json
import sys
import typing
from collections.abc import Callable, Iterator
from typing import Any

import pydantic

from . import _marks
from ._hints import NO_HINTS, Hints, fields, has_fields
from ._parts import has_simple_parts, keys_of, parts, unwrapped

DROPS_UNKNOWN = contextvars.ContextVar("keptlog.drops_unknown", default=False)
"""While this is True, the readers drop the members that their classes would refuse as unknown."""
# Pydantic writes this in the place of a SecretStr or SecretBytes.
_MASKED_SECRET = "*" * 10


def write(model: pydantic.BaseModel) -> Any:
    # The caller reads the JSON back, which finds all that Pydantic would warn of.
    written = model.model_dump(mode="json", by_alias=True, round_trip=True, warnings=False, fallback=text_if_lazy)
    if _MASKED_SECRET in repr(written):
        refuse_secrets(model)
    return written


def write_plain(model: pydantic.BaseModel) -> Any:
    """Returns the JSON with the computed fields, for a reader that has no model with which to compute them."""
    return _completed(write(model), model.model_dump(mode="json", by_alias=True, warnings=False, fallback=text_if_lazy))


def is_written_in(model: pydantic.BaseModel, plain: Any) -> bool:
    """Ignores the computed fields, which may have another value each time."""
    return bool(_completed(write(model), plain) == plain)


def is_lazy_text(value: Any) -> bool:
    """Recognises the result of Django's `gettext_lazy` or `reverse_lazy`, without importing Django."""
    return isinstance(value, getattr(sys.modules.get("django.utils.functional"), "Promise", ()))


def text_if_lazy(value: Any) -> str:
    if not is_lazy_text(value):
        raise TypeError(f"a value of the type {type(value).__name__} cannot be JSON")
    return str(value)


def refuse_secrets(value: Any) -> None:
    if hasattr(value, "get_secret_value"):
        raise TypeError("a secret would arrive as asterisks. Send its name instead")
    if has_fields(type(value)):
        value = fields(value)
    if isinstance(value, dict | list | tuple | set | frozenset | collections.deque):
        for member in value.values() if isinstance(value, dict) else value:
            refuse_secrets(member)


def tidy(value: Any, written: Any, omits_defaults: bool) -> Any:
    """Sorts the sets in a model's JSON. With `omits_defaults`, it also leaves out unset fields where it can."""
    if not isinstance(written, dict | list) or (not omits_defaults and has_simple_parts(value)):
        return written
    value, _ = unwrapped(value, NO_HINTS)
    is_set = isinstance(value, set | frozenset)
    for part in parts(list(value) if is_set else value, written, NO_HINTS):
        written[part.key] = tidy(part.value, written[part.key], omits_defaults)
    if is_set and isinstance(written, list):
        # The repeat of a send must have the same JSON in another process.
        written.sort(key=repr)
    if omits_defaults and isinstance(value, pydantic.BaseModel) and isinstance(written, dict):
        for name, field in type(value).model_fields.items():
            # A union may need a Literal to choose the class.
            is_tag = typing.get_origin(field.annotation) is typing.Literal
            if name not in value.model_fields_set and not is_tag and field.default == getattr(value, name):
                written.pop(keys_of(value, name)[0], None)
    return written


def read(kind: type[pydantic.BaseModel], written: Any) -> Any:
    """The model's own configuration says how strict it is. A strict one takes a text for a date only from JSON."""
    if isinstance(written, dict) and (computed := kind.model_computed_fields):
        # A sender without the annotation has written these, and the model may forbid unknown members.
        keys = {field.alias or name for name, field in computed.items()}
        keys -= {key for name, field in kind.model_fields.items() for key in (name, field.alias)}
        written = {key: member for key, member in written.items() if key not in keys}
    return validate(kind.model_validate_json, NO_HINTS, written)


def validate(validate_json: Callable[..., Any], hints: Hints, written: Any) -> Any:
    """Lets Pydantic read JSON. Its validators never see the marks that version 0.9.0 has written."""
    marks: _marks.Tree = {}
    if _marks.has_inline(text := json.dumps(written)):
        written, marks = _marks.split_inline(written)
        text = json.dumps(written)
    try:
        value = validate_json(text)
    except pydantic.ValidationError:
        if not DROPS_UNKNOWN.get():
            raise
        value = validate_json(text, extra="ignore")
    return _marks.apply(value, written, hints, marks)


def dropped_fields(value: Any, written: Any) -> Iterator[str]:
    """Yields the fields whose values are missing in a model's JSON, unless the model writes its JSON itself."""
    if isinstance(value, pydantic.RootModel):
        yield from dropped_fields(value.root, written)
        return
    if isinstance(value, pydantic.BaseModel):
        if value.__pydantic_decorators__.model_serializers or not isinstance(written, dict):
            return
        for name, field in type(value).model_fields.items():
            is_missing = name in value.model_fields_set and keys_of(value, name)[0] not in written
            if is_missing and getattr(value, name) != field.default:
                yield name
    if isinstance(written, dict | list):
        for part in parts(value, written, NO_HINTS):
            yield from dropped_fields(part.value, written[part.key])


def _completed(written: Any, full: Any) -> Any:
    if isinstance(written, dict) and isinstance(full, dict):
        return full | {key: _completed(member, full.get(key)) for key, member in written.items()}
    if isinstance(written, list) and isinstance(full, list) and len(written) == len(full):
        return list(map(_completed, written, full, strict=True))
    return written
