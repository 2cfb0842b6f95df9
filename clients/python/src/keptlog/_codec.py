# SPDX-License-Identifier: Apache-2.0
"""Turns arguments and results into JSON and back, as their annotations say. No name from a message is ever imported.

A value is written, read back, and compared with what was read. So the sender knows how it will arrive.
"""

import contextlib
import dataclasses
import datetime
import decimal
import enum
import functools
import itertools
import json
import marshal
import math
import pathlib
import types
import typing
import uuid
from collections import abc
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Annotated, Any, NamedTuple

import pydantic
import pydantic_core

from . import _foreign, _marks, _members, _models, _times
from ._hints import (
    CONTAINERS,
    NO_HINTS,
    Hints,
    alternatives,
    extra_items,
    field_hints,
    fields,
    generic_origin,
    has_fields,
    is_named_tuple,
    is_typed_dict,
    meaning,
    origin,
    required_keys,
)
from ._parts import SIMPLE

type Converter = Callable[[Any], Any]
"""Converts a value in one direction, and raises TypeError or ValueError if it does not fit."""

_JSON_SCALARS = frozenset((str, int, float, bool, types.NoneType))
_SCALARS_WITHOUT_FLOAT = _JSON_SCALARS - {float}
_SCALARS: dict[Any, Any] = {
    **{kind: kind for kind in (str, bool, types.NoneType, uuid.UUID, datetime.timedelta)},
    # As for a type checker, a bool is an int, and an int will do for a float. Each arrives as what it was.
    int: int | bool,
    float: Annotated[float | int | bool, pydantic.Field(union_mode="smart")],
}
_JSON_TYPES = _JSON_SCALARS | {list, dict}
# A value that contains itself would have no end, and no job can have more members than this.
_MEMBERS_MAX = 1 << 20
_DEPTH_MAX = 100
# A float gives back the digits that it was read from only if they are no more than these.
_FLOAT_DIGITS = 15


class Change(NamedTuple):
    """A way in which a value would arrive otherwise than it was sent."""

    text: str
    is_loss: bool
    """False if only a type changes, as from a set to a list."""
    needs_mark: bool = False
    """Whether only a zone or the state of being unset is lost, neither of which a result keeps."""

    def within(self, name: str) -> Change:
        return self._replace(text=f"{name}: {self.text}")


class Written(NamedTuple):
    json: Any
    """The value in JSON's types."""
    marks: Sequence[_marks.Mark] = ()
    change: Change | None = None
    """The worst change."""


class Codec:
    """Converts the values of one annotation. Pydantic reads them, in its strict mode."""

    def __init__(self, hint: Any) -> None:
        self._hint = hint
        self.plain_types = frozenset(kind for kind in _JSON_SCALARS if hint is kind or hint is Any)
        """The types whose values are their own JSON, and need no check."""

    @functools.cached_property
    def hints(self) -> Hints:
        return Hints(self._hint)

    @functools.cached_property
    def _adapter(self) -> pydantic.TypeAdapter[Any] | None:
        """It is built at the first use, because a dataclass or an alias may refer to itself."""
        checked = _checked_part(self._hint)
        return None if checked is Any else pydantic.TypeAdapter(checked)

    @functools.cached_property
    def names_only_json(self) -> bool:
        """Whether reading only checks a value, and neither converts it nor runs the user's code."""
        return _names_only_json(self._hint)

    def dump(self, value: Any) -> Written:
        """Raises TypeError if the value would not arrive unchanged."""
        if type(value) in self.plain_types:
            return Written(value)
        written = self.try_out(value)
        if written.change:
            raise TypeError(written.change.text)
        return written

    def try_out(self, value: Any, is_result: bool = False) -> Written:
        """Raises TypeError only if the value cannot be JSON."""
        if self.names_only_json and type(value) is not float and _is_json(value):
            try:
                return Written(self.load(value))
            except TypeError as error:
                return Written(value, (), Change(str(error), False))
        try:
            written = self._read_back(value, _write(value, self.hints, omits_defaults=False), is_result)
            # A model does not validate its defaults, so it may refuse or change one that is sent.
            if written.change and (json := _write(value, self.hints, omits_defaults=True)) != written.json:
                shorter = self._read_back(value, json, is_result)
                return written if shorter.change else shorter
            return written
        except RecursionError:
            raise TypeError("the value contains itself, or is nested too deeply") from None

    def load(self, value: Any) -> Any:
        if self._adapter is None or (type(value) is self._hint and self._hint in _JSON_SCALARS):
            return value
        if _models.DROPS_UNKNOWN.get():
            # A value that fits as it is must not get another member of its union by dropping something.
            with contextlib.suppress(TypeError), _models.DROPS_UNKNOWN.set(False):
                return self.load(value)
        try:
            if self.names_only_json:
                return self._adapter.validate_python(value, strict=True)
            # The strict mode accepts a text for a date, or an array for a set, only if it comes as JSON.
            return self._adapter.validate_json(json.dumps(value), strict=True)
        except pydantic.ValidationError as error:
            raise TypeError(_problem(error)) from None

    def _read_back(self, value: Any, written: Any, is_result: bool) -> Written:
        marks = list(_marks.find(value, written, self.hints))
        tree = _marks.tree_of(marks)
        try:
            arrived = _marks.apply(self.load(_marks.with_zones(written, self.hints, tree)), written, self.hints, tree)
            changes = [one for one in _changes(value, arrived, self.hints) if not (is_result and one.needs_mark)]
        except TypeError as error:
            # A result that does not fit its annotation arrives as plain JSON.
            plain = () if self.hints.writers else _changes(value, _write(value, NO_HINTS), NO_HINTS)
            changes = [Change(f"{error}, and {one.text}", True) for one in plain if one.is_loss and not one.needs_mark]
            changes.append(Change(str(error), False))
        return Written(written, marks, max(changes, key=lambda change: change.is_loss, default=None))


PLAIN = Codec(Any)


def _plain(value: Any) -> Any:
    """Lets dataclasses, Pydantic models and lazy texts be progress too."""
    return _write(value, NO_HINTS) if has_fields(type(value)) else _models.text_if_lazy(value)


_ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_plain)


def to_json(value: object, what: str, max_bytes: int) -> bytes:
    try:
        encoded = _ENCODER.encode(value).encode()
    except (TypeError, ValueError, RecursionError) as error:
        raise TypeError(f"{what} cannot be encoded: {error}") from None
    if len(encoded) > max_bytes:
        raise ValueError(f"{what} would take {len(encoded):,} bytes of JSON, but the limit is {max_bytes:,}.")
    return encoded


def written_to_json(written: Any, what: str, max_bytes: int) -> bytes:
    """Like `to_json`, but several times as fast, for a value that has only JSON's types."""
    try:
        encoded = pydantic_core.to_json(written)
    except pydantic_core.PydanticSerializationError:
        return to_json(written, what, max_bytes)
    # Pydantic cannot refuse NaN and infinity. The other encoder decides on those, and words every refusal.
    has_no_float = type(written) is dict and _SCALARS_WITHOUT_FLOAT.issuperset(map(type, written.values()))
    if len(encoded) <= max_bytes and (has_no_float or (b"NaN" not in encoded and b"Infinity" not in encoded)):
        return encoded
    return to_json(written, what, max_bytes)


def convert_members(members: Mapping[str, Any], converters: Mapping[str, Converter], rest: Converter) -> dict[str, Any]:
    converted = {}
    for name, value in members.items():
        try:
            converted[name] = converters.get(name, rest)(value)
        except (TypeError, ValueError) as error:
            raise TypeError(f"{name}: {error}") from None
    return converted


def known_members(members: Mapping[str, Any], known: abc.Container[str]) -> Mapping[str, Any]:
    """Returns all members, except while DROPS_UNKNOWN is set."""
    if not _models.DROPS_UNKNOWN.get():
        return members
    return {name: member for name, member in members.items() if name in known}


def unexpected(value: Any) -> Any:
    raise TypeError("this name is not expected")


_field_codecs: Callable[[Any], dict[str, Codec]] = functools.lru_cache(1_024)(
    lambda owner: {name: Codec(hint) for name, hint in field_hints(owner).items()}
)


# Writing


def _is_json(value: Any) -> bool:
    """Says whether a value has exactly JSON's types. It checks a whole level at a time, which leaves most work to C."""
    level, room = [value], _MEMBERS_MAX
    for _ in range(_DEPTH_MAX):
        kinds = set(map(type, level))
        if kinds <= _JSON_SCALARS:
            return True
        if not kinds <= _JSON_TYPES:
            return False
        dicts = [one for one in level if type(one) is dict] if dict in kinds else []
        lists = [one for one in level if type(one) is list] if list in kinds else []
        room -= sum(map(len, dicts)) + sum(map(len, lists))
        if room < 0 or not set(map(type, itertools.chain.from_iterable(dicts))) <= {str}:
            return False
        level = list(itertools.chain.from_iterable(itertools.chain(map(dict.values, dicts), lists)))
    return False


def _write(value: Any, hints: Hints, omits_defaults: bool = False) -> Any:
    """Returns the value in JSON's types."""
    kind: Any = type(value)
    for classes, adapter in hints.writers:
        if isinstance(value, classes):
            _models.refuse_secrets(value)
            written = adapter.dump_python(value, mode="json", by_alias=True, round_trip=True, warnings=False)
            return _models.tidy(value, written, omits_defaults)
    if kind in _JSON_SCALARS:
        is_decimal = decimal.Decimal in hints.classes and kind in (int, float) and _is_short(value)
        return repr(value) if is_decimal and {kind, float}.isdisjoint(hints.classes) else value
    if kind is list:
        return _write_items(value, hints, omits_defaults)
    if kind is uuid.UUID or kind is decimal.Decimal:
        return str(value)
    if isinstance(value, enum.Enum):
        return _write(value.value, NO_HINTS)
    if kind is not dict and has_fields(kind):
        return _write_fields(value, hints, omits_defaults)
    if kind is dict or isinstance(value, Mapping):
        written = {
            key if type(key) is str else _write_key(key, hints.keys): _write(member, hints.member(key), omits_defaults)
            for key, member in value.items()
        }
        if len(written) < len(value):
            raise TypeError("two keys of a dict have the same text in JSON, so one would be lost. Use keys of one type")
        return written
    if _is_array(value):
        return _write_items(_in_order(value), hints, omits_defaults)
    if isinstance(value, datetime.date | datetime.time):
        return _times.to_text(value)
    if isinstance(value, pathlib.PurePath) or _models.is_lazy_text(value):
        return str(value)
    _models.refuse_secrets(value)
    if isinstance(value, Iterator):
        raise TypeError(f"a value of the type {kind.__name__} cannot be JSON. Make a list of it")
    try:
        return pydantic_core.to_jsonable_python(value, fallback=_models.text_if_lazy)
    except UnicodeDecodeError:
        raise TypeError("bytes cannot be JSON. Send them as a text in base64, or store them and send a path") from None


def _is_short(number: float) -> bool:
    """Says whether a number surely has the digits that somebody has written for it."""
    return isinstance(number, int) or (math.isfinite(number) and float(f"{number:.{_FLOAT_DIGITS}g}") == number)


def _write_items(items: Any, hints: Hints, omits_defaults: bool) -> list[Any]:
    return [_write(item, own, omits_defaults) for item, own in zip(items, hints.each_item(), strict=False)]


def _write_fields(value: Any, hints: Hints, omits_defaults: bool) -> Any:
    kind: Any = type(value)
    is_annotated = kind in hints.classes or generic_origin(kind) in map(generic_origin, hints.classes)
    if not is_annotated and (bases := [one for one in hints.classes if has_fields(one) and isinstance(value, one)]):
        declared = bases[0].model_fields if issubclass(bases[0], pydantic.BaseModel) else _field_codecs(bases[0])
        if fields(value).keys() - declared.keys():
            advice = "Name the subclass in the annotation"
            raise TypeError(f"the {kind.__name__} would arrive as {bases[0].__name__}, and lose fields. {advice}")
        is_annotated = True
    if isinstance(value, pydantic.BaseModel):
        return _models.tidy(value, _models.write(value), omits_defaults) if is_annotated else _models.write_plain(value)
    codecs = _field_codecs(hints.of_class(kind))
    return {
        name: _write(member, codecs[name].hints if is_annotated else NO_HINTS, omits_defaults)
        for name, member in fields(value).items()
    }


def _write_key(key: Any, hints: Hints) -> str:
    written = _write(key, hints)
    return written if isinstance(written, str) else _ENCODER.encode(written)


def _is_array(value: Any) -> bool:
    return isinstance(value, list | abc.Sequence | abc.Set) and not isinstance(value, str | bytes | bytearray)


def _in_order(items: Any) -> Any:
    """Each process orders a set in its own way, but the repeat of a send must have the same JSON."""
    return sorted(items, key=repr) if isinstance(items, set | frozenset) else items


# Reading


def _names_only_json(hint: Any, aliases: tuple[Any, ...] = ()) -> bool:
    """`aliases` has those that contain this annotation, because an alias may refer to itself."""
    kind, parameters = origin(hint), typing.get_args(hint)
    if kind is typing.Literal:
        return all(type(choice) is str for choice in parameters)
    if kind not in aliases and (meant := meaning(hint)) is not hint:
        return _names_only_json(meant, (*aliases, kind) if isinstance(kind, typing.TypeAliasType) else aliases)
    shape = CONTAINERS.get(kind) if isinstance(kind, type) and kind is not frozendict else None
    if shape is dict and parameters and parameters[0] not in (str, Any):
        return False
    if shape in (list, dict) or kind is typing.Union or kind in aliases:
        return all(_names_only_json(one, aliases) for one in parameters)
    return hint in (Any, *_JSON_SCALARS)


def _checked_part(hint: Any) -> Any:
    """Returns the annotation that Pydantic checks. It has Any for a type that Pydantic does not know either."""
    kind, parameters = origin(hint), typing.get_args(hint)
    if (meant := meaning(hint)) is not hint:
        # An alias may refer to itself, so its value is looked into only when it is needed.
        is_alias = isinstance(kind, typing.TypeAliasType) and meant is not Any
        return _read_by(Codec(meant).load) if is_alias else _checked_part(meant)
    if kind is typing.Annotated:
        return _with_rules(hint)
    if kind is typing.Union:
        return _union(parameters)
    if kind is typing.Literal:
        has_enum = any(isinstance(choice, enum.Enum) for choice in parameters)
        return _read_by(functools.partial(_read_choice, parameters)) if has_enum else hint
    if hint is ...:
        return hint
    if not isinstance(kind, type):
        return Any
    if kind is tuple and any(typing.get_origin(one) is typing.Unpack for one in parameters):
        return tuple  # As in tuple[*Ts], which has any length.
    if kind in CONTAINERS:
        checked = tuple(map(_checked_part, parameters))
        if CONTAINERS[kind] is dict and checked and checked[0] not in (str, Any):
            checked = (_read_by(functools.partial(_read_key, Codec(parameters[0]))), *checked[1:])
        container = CONTAINERS[kind][checked] if checked else CONTAINERS[kind]
        if kind is frozendict:
            return Annotated[container, pydantic.AfterValidator(lambda members: frozendict(members))]
        return container
    if issubclass(kind, pydantic.BaseModel):
        return _read_by(functools.partial(_models.read, kind))
    if dataclasses.is_dataclass(kind):
        return _read_by(_dataclass_reader(hint))
    if is_typed_dict(kind):
        return _read_by(_typed_dict_reader(hint))
    if is_named_tuple(kind):
        return _read_by(functools.partial(_read_named_tuple, hint))
    if issubclass(kind, pathlib.PurePath):
        return Annotated[str, pydantic.AfterValidator(lambda text: kind(text))]
    # freezegun replaces the classes of times, so an annotation need not be the very class that this module sees.
    if issubclass(kind, datetime.date | datetime.time):
        return Annotated[str, pydantic.AfterValidator(functools.partial(_parsed, kind, hint))]
    if kind is decimal.Decimal:
        return _read_by(_read_decimal)
    if issubclass(kind, enum.Enum) or kind in _SCALARS:
        return _SCALARS.get(kind, kind)
    adapter = _foreign.adapter_of(hint)
    return _read_by(functools.partial(_models.validate, adapter.validate_json, Hints(hint))) if adapter else Any


def _with_rules(hint: Any) -> Any:
    """Reads an `Annotated`. Unless it has its own JSON, the value is read as usual, and Pydantic then checks it."""
    plain = Codec(hint.__origin__)
    # A class in the annotation may refer to itself, so the adapter is built at the first use.
    adapter_of = functools.cache(lambda: _foreign.adapter_of(hint))
    has_own_json, hints = _foreign.has_own_json(hint), Hints(hint)

    def read(value: Any) -> Any:
        if (adapter := adapter_of()) is None:
            return plain.load(value)
        if has_own_json:
            return _models.validate(adapter.validate_json, hints, value)
        return adapter.validate_python(plain.load(value))

    return _read_by(read)


def _read_decimal(value: Any) -> decimal.Decimal:
    """Pydantic would refuse an infinite Decimal, and round a long number."""
    if type(value) is float and not _is_short(value):
        raise TypeError(f"a number with more than {_FLOAT_DIGITS} digits is not exact. Send the Decimal as a text")
    with contextlib.suppress(decimal.InvalidOperation):
        if type(value) in (str, int, float):
            return decimal.Decimal(str(value))
    raise TypeError("the value is not a valid Decimal")


def _parsed(kind: Any, hint: Any, text: str) -> Any:
    """Pydantic would take a text of digits for a Unix time."""
    try:
        value = _times.parse(kind, text)
    except ValueError, OverflowError:
        zoned = _times.ZONED.fullmatch(text)
        unknown = f", or this machine does not know the zone {zoned[2]}" if zoned else ""
        raise ValueError(f"the text is not a valid {kind.__name__}{unknown}") from None
    if hint is pydantic.AwareDatetime and value.tzinfo is None:
        raise ValueError("the datetime needs a time zone")
    if hint is pydantic.NaiveDatetime and value.tzinfo is not None:
        raise ValueError("the datetime must have no time zone")
    return value


def _read_key(codec: Codec, text: str) -> Any:
    """The names in JSON are texts, so any other key is written as the text of its JSON."""
    try:
        return codec.load(text)
    except TypeError:
        with contextlib.suppress(ValueError):
            return codec.load(json.loads(text))
        raise


def _read_choice(choices: tuple[Any, ...], value: Any) -> Any:
    for choice in choices:
        if _write(choice, NO_HINTS) == value:
            return choice
    raise TypeError(f"Input should be one of {choices}")


def _read_named_tuple(hint: Any, value: Any) -> Any:
    kind, codecs = origin(hint), _field_codecs(hint)
    if not isinstance(value, list) or len(value) > len(codecs):
        raise TypeError(f"Input should be an array with the fields of {kind.__name__}")
    readers = {name: codec.load for name, codec in codecs.items()}
    return kind(*convert_members(dict(zip(codecs, value, strict=False)), readers, unexpected).values())


def _read_by(load: Converter) -> Any:
    def validate(value: Any) -> Any:
        try:
            return load(value)
        except (TypeError, ValueError) as error:
            # Only a ValueError lets Pydantic try a union's next member.
            raise ValueError(_problem(error)) from None

    return Annotated[Any, pydantic.AfterValidator(validate)]


def _union(members: tuple[Any, ...]) -> Any:
    """JSON names no class. The first member that fits counts, unless another class fits the value's names better."""
    members = tuple(one for member in members for one in _classes_behind(member))
    # The text of a date would fit a datetime too, as midnight, so the date comes first.
    days = [kind for kind in members if _is_class(kind, datetime.date) and not _is_class(kind, datetime.datetime)]
    members = tuple(
        one for kind in members for one in ((*days, kind) if _is_class(kind, datetime.datetime) else [kind])
    )
    # Every text would fit a path, and some a timedelta, so those come last.
    members = tuple(sorted(members, key=lambda kind: (_is_class(kind, pathlib.PurePath), kind is datetime.timedelta)))
    checked: Any = tuple(map(_checked_part, members))
    if decimal.Decimal in members:
        # A number is a Decimal only if it fits no other member.
        place = members.index(decimal.Decimal)
        of_text = Annotated[str, *checked[place].__metadata__]
        checked = (*checked[:place], of_text, *checked[place + 1 :], checked[place])
    if all(one in (Any, types.NoneType) for one in checked):
        return Any
    classes = [Codec(member) for member in members if has_fields(origin(member)) or is_typed_dict(origin(member))]
    takes_any_name = Any in checked or Hints(*members).takes_any_name

    def best_class(marked: Any) -> Any:
        value = _marks.split_inline(marked)[0] if _marks.has_inline(json.dumps(marked)) else marked
        with_same_names, fitting = [], []
        for codec in classes:
            with contextlib.suppress(TypeError):
                written = _write(loaded := codec.load(marked), codec.hints)
                fitting.append((loaded, codec.hints))
                if codec.hints.declared and not value.keys() <= codec.hints.declared.keys():
                    continue
                if written == value:
                    return loaded
                # Another sender may spell a time differently, or order a set in another way.
                if isinstance(written, dict) and isinstance(value, dict) and written.keys() == value.keys():
                    with_same_names.append(loaded)
        if with_same_names:
            return with_same_names[0]
        # A sender may leave out a field with a default. An earlier class may then fit too, by dropping members.
        if len(fitting) > 1 and not takes_any_name:
            counts = [_members.count_taken(loaded, value, hints) for loaded, hints in fitting]
            if best := counts.index(max(counts)):
                return fitting[best][0]
        raise TypeError("no class of the union has these fields")

    if len(classes) > 1:
        checked = (_read_by(best_class), *checked)
    union = typing.Union[checked]  # noqa: UP007
    has_choice = len(set(checked) - {types.NoneType}) > 1
    return Annotated[union, pydantic.Field(union_mode="left_to_right")] if has_choice else union


def _classes_behind(hint: Any) -> list[Any]:
    """Looks through an alias of classes. Any other is kept, because it may refer to itself."""
    found = alternatives(hint)
    return found if all(isinstance(one, type) for one in found) else [hint]


def _is_class(hint: Any, base: type) -> bool:
    return isinstance(hint, type) and issubclass(origin(hint), base)


def _dataclass_reader(hint: Any) -> Converter:
    """Pydantic's own reader would drop unknown fields, and refuse a class that has a field of an unknown type."""
    kind = origin(hint)
    readers = {name: codec.load for name, codec in _field_codecs(hint).items()}
    computed = [field.name for field in dataclasses.fields(kind) if not field.init]

    def read(value: Any) -> Any:
        if not isinstance(value, dict):
            raise TypeError(f"Input should be an object with the fields of {kind.__name__}")
        fields = convert_members(known_members(value, readers), readers, unexpected)
        later = {name: fields.pop(name) for name in computed if name in fields}
        instance = kind(**fields)
        for name, member in later.items():
            object.__setattr__(instance, name, member)
        return instance

    return read


def _typed_dict_reader(hint: Any) -> Converter:
    """Pydantic's own reader would drop the keys that a TypedDict does not declare, which is no error in Python."""
    kind = origin(hint)
    readers = {name: codec.load for name, codec in _field_codecs(hint).items()}
    required, is_closed, extra = required_keys(kind), getattr(kind, "__closed__", False), extra_items(kind)
    rest = unexpected if is_closed else Codec(Any if extra is None else extra).load

    def read(value: Any) -> Any:
        if not isinstance(value, dict):
            raise TypeError(f"Input should be an object with the keys of {kind.__name__}")
        if missing := required - value.keys():
            raise TypeError(f"{', '.join(sorted(missing))} is missing")
        return convert_members(known_members(value, readers) if is_closed else value, readers, rest)

    return read


def _problem(error: Exception) -> str:
    """The value itself stays out of the text, which goes into logs and onto the job board."""
    if not isinstance(error, pydantic.ValidationError):
        return str(error)
    first = error.errors()[0]
    # The place of an error also names the members of unions that were tried, so only that of a model is of use.
    place = ".".join(map(str, first["loc"])) + ": " if first["loc"] and error.title.isidentifier() else ""
    return place + first["msg"].removeprefix("Value error, ")


# Comparing


def _changes(sent: Any, arrived: Any, hints: Hints) -> Iterator[Change]:
    """Yields how a value would change on its way, apart from the changes that the manual allows.

    Equality does not decide that. It ignores zones and unset fields, and a class may define it in any way.
    """
    if _is_same_builtin(sent, arrived):
        return
    if type(sent) in SIMPLE or type(sent) is datetime.datetime:
        yield from _changes_of_scalar(sent, arrived, hints)
    elif has_fields(type(sent)):
        yield from _changes_of_fields(sent, arrived, hints)
    elif isinstance(sent, Mapping) and isinstance(arrived, Mapping) and len(sent) == len(arrived):
        # Pydantic puts the keys of a TypedDict in the order of their declaration.
        is_reordered = list(sent) != list(arrived) and sent.keys() == arrived.keys()
        items = [(key, arrived[key]) for key in sent] if is_reordered else arrived.items()
        for (key, member), (new_key, new_member) in zip(sent.items(), items, strict=True):
            if not _is_same_builtin(key, new_key):
                for change in _changes(key, new_key, hints.keys):
                    is_respelled = isinstance(new_key, str) and type(key) in _JSON_SCALARS
                    yield change._replace(is_loss=change.is_loss and not is_respelled)
            yield from _changes(member, new_member, hints.member(key))
    elif _is_array(sent) and _is_array(arrived):
        yield from _changes_of_items(sent, arrived, hints)
    else:
        yield from _changes_of_scalar(sent, arrived, hints)


def _changes_of_scalar(sent: Any, arrived: Any, hints: Hints) -> Iterator[Change]:
    if isinstance(sent, datetime.datetime | datetime.time) and _loses_zone(sent, arrived):
        advice = "Use UTC, or a datetime with a ZoneInfo and an annotation"
        text = f"the {type(sent).__name__} would arrive without its time zone. {advice}"
        yield Change(text, True, needs_mark=sent.utcoffset() is not None)
    if not _is_same_scalar(sent, arrived, hints):
        yield _replacement(sent, arrived)


def _is_same_builtin(sent: Any, arrived: Any) -> bool:
    """Compares plain values at the speed of C. Unlike ==, marshal tells 1 from 1.0, and takes no subclass."""
    kind = type(sent)
    if kind is not type(arrived):
        return False
    if kind is not dict and kind is not list:
        return kind in _JSON_SCALARS and sent == arrived
    try:
        # Later versions of the format depend on which objects are shared.
        return marshal.dumps(sent, 2) == marshal.dumps(arrived, 2)
    except ValueError:
        return False


def _loses_zone(sent: datetime.datetime | datetime.time, arrived: Any) -> bool:
    zone = _times.changing_zone(arrived) if isinstance(arrived, datetime.datetime | datetime.time) else None
    return _times.changing_zone(sent) != zone


def _is_same_scalar(sent: Any, arrived: Any, hints: Hints) -> bool:
    if isinstance(sent, datetime.date | datetime.time) and isinstance(arrived, datetime.date | datetime.time):
        return sent.isoformat() == arrived.isoformat()
    if isinstance(sent, decimal.Decimal) and isinstance(arrived, decimal.Decimal):
        return str(sent) == str(arrived) or (sent.is_finite() and arrived.is_finite() and sent == arrived)
    if isinstance(sent, enum.Enum) and (type(sent) in hints.classes or not isinstance(sent, type(arrived))):
        return sent is arrived
    if type(sent) is float and isinstance(arrived, decimal.Decimal):
        return arrived.is_finite() and decimal.Decimal(repr(sent)) == arrived
    # An int will do for a float or a Decimal, and a member of a StrEnum or a lazy text for a str.
    if (sent == arrived) is True:
        return True
    # A class that only its annotation can write may lack ==, or return an array from it as those of NumPy do.
    return type(sent) is type(arrived) and bool(hints.writers) and _write(sent, hints) == _write(arrived, hints)


def _changes_of_items(sent: Any, arrived: Any, hints: Hints) -> Iterator[Change]:
    are_named = is_named_tuple(type(sent)) and (is_named_tuple(type(arrived)) or type(sent) in hints.classes)
    is_allowed = not are_named and (hints.has_array or isinstance(sent, list | tuple))
    if type(sent) is not type(arrived) and not is_allowed:
        yield Change(_replacement(sent, arrived).text, False)
    items = _in_order(sent)
    if isinstance(arrived, abc.Set):
        by_value = {item: item for item in arrived}
        arrived = [by_value.get(item) if isinstance(item, abc.Hashable) else None for item in items]
    if len(items) != len(arrived):
        yield Change(f"the {type(sent).__name__} would arrive with another number of items", True)
        return
    for index, (item, new_item) in enumerate(zip(items, arrived, strict=True)):
        yield from _changes(item, new_item, hints.item(index))


def _changes_of_fields(sent: Any, arrived: Any, hints: Hints) -> Iterator[Change]:
    kind: Any = type(sent)
    is_model = isinstance(sent, pydantic.BaseModel)
    if kind is type(arrived) or generic_origin(kind) is generic_origin(type(arrived)):
        theirs = fields(arrived)
        for name, member in fields(sent).items():
            if not _is_same_builtin(member, theirs.get(name)):
                inner = NO_HINTS if is_model else _field_codecs(hints.of_class(kind))[name].hints
                yield from (change.within(name) for change in _changes(member, theirs.get(name), inner))
        if is_model:
            yield from _changes_of_state(sent, arrived)
    elif is_model and not has_fields(type(arrived)) and _models.is_written_in(sent, arrived):
        for name in _models.dropped_fields(sent, arrived):
            yield Change(f"{name}: the model's JSON leaves this field out. Send it as an argument of its own", True)
    elif not is_model and isinstance(arrived, dict):
        # The dataclass arrives as plain JSON, in which each field must still fit its own annotation.
        for name, member in fields(sent).items():
            if change := _field_codecs(kind)[name].try_out(member).change:
                yield change.within(name)
    else:
        yield _replacement(sent, arrived)


def _changes_of_state(sent: pydantic.BaseModel, arrived: pydantic.BaseModel) -> Iterator[Change]:
    """Compares what a model has besides the values of its fields."""
    if not isinstance(sent, pydantic.RootModel):
        for name in sorted(sent.model_fields_set ^ arrived.model_fields_set):
            text = f"{name}: the model's JSON does not keep whether this field is set. Send a dataclass"
            yield Change(text, True, needs_mark=True)
    # The handler computes such fields again. Only a cached one has a value of its own, which could get lost.
    for name in type(sent).__pydantic_computed_fields__:
        if name in vars(sent) and vars(sent)[name] != getattr(arrived, name):
            yield Change(f"{name}: the computed field would arrive with another value. Make it a plain field", True)
    for name, member in (sent.__pydantic_private__ or {}).items():
        # What a factory has made, and objects such as locks and clients, belong to one process.
        has_factory = getattr(sent.__private_attributes__.get(name), "default_factory", None)
        is_data = not has_factory and typing.cast(Any, type(member)).__eq__ is not object.__eq__
        if is_data and member != (arrived.__pydantic_private__ or {}).get(name):
            yield Change(f"{name}: a private attribute is not sent. Make it a field", True)


def _replacement(sent: Any, arrived: Any) -> Change:
    """The values themselves stay out of the text, which goes into logs and onto the job board."""
    name = type(sent).__name__
    if isinstance(sent, float) and not math.isfinite(sent):
        return Change("JSON has no NaN and no infinity. Send None or a Decimal instead", True)
    if type(sent) is type(arrived):
        advice = "Check that no alias, exclusion, validator or __post_init__ changes it when it is read again"
        return Change(f"a value of the type {name} would arrive changed. {advice}", True)
    if _checked_part(type(sent)) is Any:
        advice = "Convert it, or make it a field of a Pydantic model"
    elif not has_fields(type(sent)) or not has_fields(type(arrived)):
        advice = "Convert it, or annotate exactly its type"
    elif isinstance(sent, type(arrived)):
        advice = "Name the subclass in the annotation, and tell the classes apart with a Literal field"
    else:
        advice = "Tell the classes apart with a Literal field"
    is_loss = _write(sent, NO_HINTS) != _write(arrived, NO_HINTS)
    return Change(f"the {name} would arrive as {type(arrived).__name__}. {advice}", is_loss)
