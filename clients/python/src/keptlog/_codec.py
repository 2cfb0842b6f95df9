# SPDX-License-Identifier: Apache-2.0
"""Turns arguments and results into JSON and back, as their annotations say. No name from a message is ever imported."""

import collections.abc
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
from collections.abc import Callable, Mapping
from typing import Any, TypeAlias

Converter: TypeAlias = Callable[[Any], Any]
"""Converts a value in one direction, and raises TypeError or ValueError if it does not fit."""

_SEQUENCES: dict[type, Converter] = {
    list: list,
    set: set,
    frozenset: frozenset,
    tuple: tuple,
    collections.abc.Sequence: list,
    collections.abc.Collection: list,
    collections.abc.Iterable: list,
    collections.abc.Set: set,
}
_TIMES = (datetime.datetime, datetime.date, datetime.time)
# Pydantic writes this in the place of a SecretStr or SecretBytes.
_MASKED_SECRET = "*" * 10


def _plain(value: Any) -> Any:
    """Lets dataclasses and Pydantic models be sent even where no annotation names them."""
    if _has_fields(type(value)):
        return converter(type(value), dump=True)(value)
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


def converter(hint: Any, *, dump: bool) -> Converter:
    """Returns the conversion to JSON's types if `dump` is set, and otherwise the one from them."""
    kind, parameters = typing.get_origin(hint) or hint, typing.get_args(hint)
    if hasattr(hint, "__supertype__"):  # A NewType.
        return converter(hint.__supertype__, dump=dump)
    if type(hint).__name__ == "TypeAliasType":
        # The alias may refer to itself, so its conversion is built at the first use.
        aliased = functools.cache(lambda: converter(hint.__value__, dump=dump))
        return lambda value: aliased()(value)
    if kind in (typing.Union, types.UnionType):
        return _union_of(hint, dump)
    if kind is typing.Literal:
        return lambda value: value if value in parameters else _refuse(value, f"one of {parameters}")
    if not isinstance(kind, type):
        return _unchanged
    if kind in (str, int, bool, float, types.NoneType):
        accepted = (int, float) if kind is float else kind
        return lambda value: value if isinstance(value, accepted) else _refuse(value, kind.__name__)
    if kind in _SEQUENCES:
        return _sequence(kind, parameters, dump)
    if kind in (dict, collections.abc.Mapping, collections.abc.MutableMapping):
        return _mapping(parameters or (Any, Any), dump)
    if _is_model(kind):
        return _model(kind, dump)
    if dataclasses.is_dataclass(kind):
        return _dataclass(kind, dump)
    if issubclass(kind, enum.Enum):
        return (lambda value: _expect(value, kind).value) if dump else kind
    if kind in (*_TIMES, uuid.UUID, decimal.Decimal):
        return _text(kind, dump)
    return _unchanged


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


def _unchanged(value: Any) -> Any:
    return value


def _refuse(value: object, expected: str) -> typing.NoReturn:
    # The value itself stays out of the message, which goes into logs and onto the job board.
    raise TypeError(f"expected {expected}, but got {type(value).__name__}")


def _expect(value: Any, kind: type) -> Any:
    return value if isinstance(value, kind) else _refuse(value, kind.__name__)


def _union_of(hint: Any, dump: bool) -> Converter:
    """JSON names no class. So if a union has several dataclasses or models, an object's fields choose among them."""
    members = typing.get_args(hint)
    first_fit = _first_fit(hint, [converter(member, dump=dump) for member in members])
    classes = [member for member in members if _has_fields(typing.get_origin(member) or member)]
    if len(classes) < 2:
        return first_fit
    pairs = [(converter(kind, dump=False), converter(kind, dump=True)) for kind in classes]
    load_first_fit = _first_fit(hint, [converter(member, dump=False) for member in members])

    def load(value: Any) -> Any:
        # A model ignores unknown fields, so the first class that fits is not always the one that was sent.
        for load_class, dump_class in pairs:
            with contextlib.suppress(TypeError, ValueError):
                if dump_class(loaded := load_class(value)) == value:
                    return loaded
        return load_first_fit(value)

    def checked_dump(value: Any) -> Any:
        dumped = first_fit(value)
        if type(value) in classes and (arrives_as := type(load(dumped))) is not type(value):
            raise TypeError(
                f"a {type(value).__name__} would arrive as a {arrives_as.__name__}. "
                "Give each class a Literal field that tells them apart"
            )
        return dumped

    return checked_dump if dump else load


def _has_fields(kind: Any) -> bool:
    return isinstance(kind, type) and (dataclasses.is_dataclass(kind) or _is_model(kind))


def _first_fit(hint: Any, members: list[Converter]) -> Converter:
    def convert(value: Any) -> Any:
        problems = []
        for member in members:
            try:
                return member(value)
            except (TypeError, ValueError) as error:
                problems.append(str(error))
        raise TypeError(f"nothing in {hint} fits: {'; '.join(problems)}")

    return convert


def _sequence(kind: type, parameters: tuple[Any, ...], dump: bool) -> Converter:
    build = list if dump else _SEQUENCES[kind]
    items = [converter(parameter, dump=dump) for parameter in parameters or (Any,)]
    is_fixed = kind is tuple and bool(parameters) and parameters[-1] is not ...

    def convert(value: Any) -> Any:
        if not isinstance(value, list | tuple | set | frozenset | range):
            _refuse(value, kind.__name__)
        if not is_fixed:
            return build(map(items[0], value))
        if len(value) != len(items):
            raise TypeError(f"expected {len(items)} items, but got {len(value)}")
        return build(item(member) for item, member in zip(items, value, strict=True))

    return convert


def _mapping(parameters: tuple[Any, ...], dump: bool) -> Converter:
    # JSON's names are texts, so the encoder writes a number as one.
    key = parameters[0] if parameters[0] in (int, float) and not dump else converter(parameters[0], dump=dump)
    item = converter(parameters[-1], dump=dump)
    return lambda value: {key(name): item(member) for name, member in _expect(value, Mapping).items()}


def _is_model(kind: type) -> bool:
    pydantic = sys.modules.get("pydantic")
    return pydantic is not None and issubclass(kind, pydantic.BaseModel)


def _model(kind: Any, dump: bool) -> Converter:
    def write(value: Any) -> Any:
        dumped = _expect(value, kind).model_dump(mode="json", by_alias=True, round_trip=True)
        if _MASKED_SECRET in repr(dumped) and _has_secret(value.model_dump()):
            raise TypeError(f"{kind.__name__} has a secret, which would arrive as asterisks. Send its name instead")
        return dumped

    if dump:
        return write
    # A strict model accepts a text for a date only if it comes as JSON.
    return lambda value: kind.model_validate_json(json.dumps(value))


def _has_secret(value: Any) -> bool:
    if isinstance(value, dict | list | tuple | set | frozenset):
        return any(map(_has_secret, value.values() if isinstance(value, dict) else value))
    return hasattr(value, "get_secret_value")


def _dataclass(kind: Any, dump: bool) -> Converter:
    # A field may refer to its own class, so the fields' conversions are built at the first use.
    @functools.cache
    def fields() -> dict[str, Converter]:
        namespace = {kind.__name__: kind}
        for base in reversed(kind.__mro__):
            namespace |= getattr(sys.modules.get(base.__module__), "__dict__", {})
        own = [field for field in dataclasses.fields(kind) if field.init]
        return {field.name: converter(resolve(field.type, namespace), dump=dump) for field in own}

    def convert(value: Any) -> Any:
        if dump:
            _expect(value, kind)
            return convert_members({name: getattr(value, name) for name in fields()}, fields(), unexpected)
        return kind(**convert_members(_expect(value, dict), fields(), unexpected))

    return convert


def _text(kind: Any, dump: bool) -> Converter:
    def parse(value: Any) -> Any:
        try:
            return (kind.fromisoformat if kind in _TIMES else kind)(_expect(value, str))
        except (ValueError, decimal.InvalidOperation):
            raise ValueError(f"the text is not a valid {kind.__name__}") from None

    def write(value: Any) -> str:
        # A datetime is also a date, but its text is not.
        if not isinstance(value, kind) or (kind is datetime.date and isinstance(value, datetime.datetime)):
            _refuse(value, kind.__name__)
        return str(value.isoformat() if kind in _TIMES else value)

    return write if dump else parse
