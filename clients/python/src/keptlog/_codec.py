# SPDX-License-Identifier: Apache-2.0
"""Turns arguments and results into JSON and back, as their annotations say. No name from a message is ever imported."""

import contextlib
import dataclasses
import datetime
import decimal
import enum
import functools
import inspect
import json
import sys
import types
import typing
import uuid
from collections import abc
from collections.abc import Callable, Mapping
from typing import Annotated, Any, TypeAlias

import pydantic
import pydantic_core

Converter: TypeAlias = Callable[[Any], Any]
"""Converts a value in one direction, and raises TypeError or ValueError if it does not fit."""

# Each container's annotation, and the class in which its values arrive.
_CONTAINERS: dict[Any, Any] = {
    **dict.fromkeys((list, abc.Sequence, abc.Collection, abc.Iterable), list),
    **dict.fromkeys((set, abc.Set), set),
    **dict.fromkeys((dict, abc.Mapping, abc.MutableMapping), dict),
    frozenset: frozenset,
    tuple: tuple,
}
_ARRAYS = [kind for kind, arrives_as in _CONTAINERS.items() if arrives_as is not dict]
_SCALARS: dict[Any, Any] = {
    **{kind: kind for kind in (str, bool, types.NoneType, uuid.UUID)},
    # As for a type checker, a bool is an int, and an int will do for a float. Each arrives as what it was.
    int: int | bool,
    float: Annotated[float | int | bool, pydantic.Field(union_mode="smart")],
}
# Pydantic writes this in the place of a SecretStr or SecretBytes.
_MASKED_SECRET = "*" * 10


class WouldChange(TypeError):
    """A value fits its annotation, but would arrive as another value."""

    def __init__(self, message: str, dumped: Any) -> None:
        super().__init__(message)
        self.dumped = dumped


class Codec:
    """Converts the values of one annotation. Pydantic writes and reads them, in its strict mode."""

    def __init__(self, hint: Any) -> None:
        self.hint = hint

    @functools.cached_property
    def _adapter(self) -> pydantic.TypeAdapter[Any] | None:
        """It is built at the first use, because a dataclass or an alias may refer to itself."""
        checked = _checked_part(self.hint)
        return None if checked is Any else pydantic.TypeAdapter(checked)

    def dump(self, value: Any) -> Any:
        """Returns the value in JSON's types, after reading it back to see that it will arrive unchanged."""
        dumped = _in_json_types(value)
        arrived = self.load(dumped)
        if change := _change(value, arrived, [self.hint]):
            raise TypeError(change) if self._adapter is None else WouldChange(change, dumped)
        return dumped

    def load(self, value: Any) -> Any:
        if self._adapter is None:
            return value
        try:
            # The strict mode accepts a text for a date, or an array for a set, only if it comes as JSON.
            return self._adapter.validate_json(json.dumps(value), strict=True)
        except pydantic.ValidationError as error:
            raise TypeError(_problem(error)) from None


def _plain(value: Any) -> Any:
    """Lets dataclasses and Pydantic models be sent even where no annotation names them."""
    if _has_fields(type(value)):
        return _in_json_types(value)
    raise TypeError(f"a value of the type {type(value).__name__} cannot be JSON")


_ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_plain)


def to_json(value: object, what: str, max_bytes: int) -> bytes:
    try:
        encoded = _ENCODER.encode(value).encode()
    except (TypeError, ValueError, RecursionError) as error:
        raise TypeError(f"{what} cannot be encoded: {error}") from None
    if len(encoded) > max_bytes:
        raise ValueError(f"{what} would take {len(encoded):,} bytes of JSON, but the limit is {max_bytes:,}.")
    return encoded


def resolve(hint: Any, namespace: dict[str, Any]) -> Any:
    """Evaluates an annotation that is written as text. It is Any if only a type checker can evaluate it."""
    if hint is inspect.Parameter.empty:
        return Any
    try:
        return typing.get_type_hints(types.SimpleNamespace(__annotations__={"hint": hint}), namespace)["hint"]
    except (NameError, AttributeError, TypeError):
        return Any


def convert_members(members: Mapping[str, Any], converters: Mapping[str, Converter], rest: Converter) -> dict[str, Any]:
    converted = {}
    for name, value in members.items():
        try:
            converted[name] = converters.get(name, rest)(value)
        except (TypeError, ValueError) as error:
            raise TypeError(f"{name}: {error}") from None
    return converted


def unexpected(value: Any) -> Any:
    raise TypeError("this name is not expected")


def _checked_part(hint: Any) -> Any:
    """Returns the annotation that Pydantic checks. It has Any for every type that the manual leaves open."""
    kind, parameters = typing.get_origin(hint) or hint, typing.get_args(hint)
    if hasattr(hint, "__supertype__"):  # A NewType.
        return _checked_part(hint.__supertype__)
    if type(hint).__name__ == "TypeAliasType":
        return _read_by(Codec(hint.__value__).load)
    if kind in (typing.Union, types.UnionType):
        return _union(parameters)
    if kind is typing.Literal or hint is ...:
        return hint
    if not isinstance(kind, type):
        return Any
    if kind in _CONTAINERS:
        return _CONTAINERS[kind][tuple(map(_checked_part, parameters))] if parameters else _CONTAINERS[kind]
    if issubclass(kind, pydantic.BaseModel):
        # A model's own configuration says how strict it is.
        return _read_by(lambda value: kind.model_validate_json(json.dumps(value)))
    if dataclasses.is_dataclass(kind):
        return _read_by(_dataclass_reader(kind))
    if kind in (datetime.datetime, datetime.date, datetime.time, decimal.Decimal):
        return Annotated[str, pydantic.AfterValidator(functools.partial(_parsed, kind))]
    return kind if issubclass(kind, enum.Enum) else _SCALARS.get(kind, Any)


def _parsed(kind: Any, text: str) -> Any:
    """Pydantic would take a text of digits for a Unix time and a number for a Decimal, and refuse an infinite one."""
    try:
        return kind(text) if kind is decimal.Decimal else kind.fromisoformat(text)
    except (ValueError, decimal.InvalidOperation):
        raise ValueError(f"the text is not a valid {kind.__name__}") from None


def _read_by(load: Converter) -> Any:
    def validate(value: Any) -> Any:
        try:
            return load(value)
        except (TypeError, ValueError) as error:
            # Only a ValueError lets Pydantic try a union's next member.
            raise ValueError(_problem(error)) from None

    return Annotated[Any, pydantic.AfterValidator(validate)]


def _union(members: tuple[Any, ...]) -> Any:
    """JSON names no class. The first member that fits counts, unless a class has exactly the fields of the value."""
    checked: Any = tuple(map(_checked_part, members))
    if set(checked) <= {Any, types.NoneType}:
        return Any
    classes = [Codec(member) for member in members if _has_fields(typing.get_origin(member) or member)]

    def exact_class(value: Any) -> Any:
        for codec in classes:
            with contextlib.suppress(TypeError):
                if _in_json_types(loaded := codec.load(value)) == value:
                    return loaded
        raise TypeError("no class of the union has these fields")

    if len(classes) > 1:
        checked = (_read_by(exact_class), *checked)
    union = typing.Union[checked]  # noqa: UP007
    has_choice = len(set(checked) - {types.NoneType}) > 1
    return Annotated[union, pydantic.Field(union_mode="left_to_right")] if has_choice else union


@functools.lru_cache(1_024)
def _field_codecs(kind: Any) -> dict[str, Codec]:
    """Returns the codec of each field of a dataclass."""
    namespace = {kind.__name__: kind}
    for base in reversed(kind.__mro__):
        namespace |= getattr(sys.modules.get(base.__module__), "__dict__", {})
    return {field.name: Codec(resolve(field.type, namespace)) for field in dataclasses.fields(kind)}


def _dataclass_reader(kind: Any) -> Converter:
    """Pydantic's own reader would drop unknown fields, and refuse a class that has a field of an unknown type."""
    readers = {name: codec.load for name, codec in _field_codecs(kind).items()}
    computed = [field.name for field in dataclasses.fields(kind) if not field.init]

    def read(value: Any) -> Any:
        if not isinstance(value, dict):
            raise TypeError(f"Input should be an object with the fields of {kind.__name__}")
        fields = convert_members(value, readers, unexpected)
        later = {name: fields.pop(name) for name in computed if name in fields}
        instance = kind(**fields)
        for name, member in later.items():
            object.__setattr__(instance, name, member)
        return instance

    return read


def _problem(error: Exception) -> str:
    """The value itself stays out of the text, which goes into logs and onto the job board."""
    if not isinstance(error, pydantic.ValidationError):
        return str(error)
    first = error.errors()[0]
    # The place of an error also names the members of unions that were tried, so only that of a model is of use.
    place = ".".join(map(str, first["loc"])) + ": " if first["loc"] and error.title.isidentifier() else ""
    return place + first["msg"].removeprefix("Value error, ")


def _in_json_types(value: Any) -> Any:
    def other(unknown: Any) -> Any:
        if isinstance(unknown, range | Mapping):
            return dict(unknown) if isinstance(unknown, Mapping) else list(unknown)
        raise TypeError(f"a value of the type {type(unknown).__name__} cannot be JSON")

    try:
        dumped = pydantic_core.to_jsonable_python(value, by_alias=True, round_trip=True, fallback=other)
    except AttributeError as error:  # A field with init=False may have no value.
        raise TypeError(str(error)) from None
    if _MASKED_SECRET in repr(dumped) and _has_secret(value):
        raise TypeError("a secret would arrive as asterisks. Send its name instead")
    return dumped


def _has_secret(value: Any) -> bool:
    if _has_fields(type(value)):
        value = _fields(value)
    if isinstance(value, dict | list | tuple | set | frozenset):
        return any(map(_has_secret, value.values() if isinstance(value, dict) else value))
    return hasattr(value, "get_secret_value")


def _change(sent: Any, arrived: Any, hints: list[Any]) -> str | None:
    """Says how a value would change on its way, apart from the changes that the manual allows.

    The hints are the annotations that may apply to the value.
    """
    if sent == arrived:
        return None
    if isinstance(sent, datetime.datetime) and isinstance(arrived, datetime.datetime):
        # In the hour in which its zone changes the clocks, a time equals no time of another zone.
        return None if sent.isoformat() == arrived.isoformat() else "the datetime would arrive changed"
    kind: Any = type(sent)
    if _has_fields(kind) and kind is type(arrived):
        return _change_of_fields(sent, arrived)
    if isinstance(sent, pydantic.BaseModel) and arrived == _in_json_types(sent):
        return None
    if dataclasses.is_dataclass(sent) and isinstance(arrived, dict):
        # The dataclass arrives as plain JSON, in which each field must still fit its own annotation.
        dumpers = {name: codec.dump for name, codec in _field_codecs(kind).items()}
        convert_members(_fields(sent), dumpers, unexpected)
        return None
    hints = [one for hint in hints for one in _alternatives(hint)]
    is_annotated_array = any((typing.get_origin(hint) or hint) in _ARRAYS for hint in hints)
    is_array = isinstance(sent, list | tuple) or (is_annotated_array and isinstance(sent, range | abc.Set))
    pairs: abc.Iterable[tuple[Any, Any]]
    if isinstance(sent, Mapping) and isinstance(arrived, dict) and len(sent) == len(arrived):
        pairs = zip((*sent, *sent.values()), (*arrived, *arrived.values()), strict=True)
    elif is_array and isinstance(arrived, abc.Set) and set(sent) == arrived:
        return None
    elif is_array and isinstance(arrived, list | tuple) and len(sent) == len(arrived):
        pairs = zip(sent, arrived, strict=True)
    elif type(sent) is type(arrived):
        return f"a value of the type {type(sent).__name__} would arrive changed"
    else:
        is_mistaken = _has_fields(type(sent)) and _has_fields(type(arrived))
        advice = "Tell the classes apart with a Literal field" if is_mistaken else "Convert it, or annotate its type"
        return f"the {type(sent).__name__} would arrive as {type(arrived).__name__}. {advice}"
    of_members = [parameter for hint in hints for parameter in typing.get_args(hint)]
    return next(filter(None, (_change(one, other, of_members) for one, other in pairs)), None)


def _change_of_fields(sent: Any, arrived: Any) -> str | None:
    """A class need not define equality, so its fields decide."""
    ours, theirs = _fields(sent), _fields(arrived)
    kind: Any = type(sent)
    codecs = _field_codecs(kind) if dataclasses.is_dataclass(sent) else {}
    for name in ours:
        if change := _change(ours[name], theirs.get(name), [codecs[name].hint] if codecs else []):
            return f"{name}: {change}"
    return None


def _alternatives(hint: Any) -> list[Any]:
    """Returns the types for which a union, an alias or a NewType stands."""
    if hasattr(hint, "__supertype__"):
        return _alternatives(hint.__supertype__)
    if type(hint).__name__ == "TypeAliasType":
        return _alternatives(hint.__value__)
    if typing.get_origin(hint) in (typing.Union, types.UnionType):
        return [one for member in typing.get_args(hint) for one in _alternatives(member)]
    return [hint]


def _has_fields(kind: Any) -> bool:
    return isinstance(kind, type) and (dataclasses.is_dataclass(kind) or issubclass(kind, pydantic.BaseModel))


def _fields(value: Any) -> dict[str, Any]:
    if isinstance(value, pydantic.BaseModel):
        return dict(value)
    return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
