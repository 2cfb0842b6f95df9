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
from collections.abc import Callable, Iterator, Mapping
from typing import Annotated, Any, NamedTuple

import pydantic
import pydantic_core

from . import _models, _times
from ._hints import CONTAINERS, Hints, alternatives, field_hints, fields, has_fields, is_named_tuple, meaning, origin

type Converter = Callable[[Any], Any]
"""Converts a value in one direction, and raises TypeError or ValueError if it does not fit."""

_JSON_SCALARS = frozenset((str, int, float, bool, types.NoneType))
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
_NO_HINTS = Hints()


class Change(NamedTuple):
    """A way in which a value would arrive otherwise than it was sent."""

    text: str
    is_loss: bool
    """False if only a type changes, as from a set to a list."""

    def within(self, name: str) -> Change:
        return Change(f"{name}: {self.text}", self.is_loss)


class Codec:
    """Converts the values of one annotation. Pydantic reads them, in its strict mode."""

    def __init__(self, hint: Any) -> None:
        self._hint = hint

    @functools.cached_property
    def hints(self) -> Hints:
        return Hints(self._hint)

    @functools.cached_property
    def _adapter(self) -> pydantic.TypeAdapter[Any] | None:
        """It is built at the first use, because a dataclass or an alias may refer to itself."""
        checked = _checked_part(self._hint)
        return None if checked is Any else pydantic.TypeAdapter(checked)

    @functools.cached_property
    def _names_only_json(self) -> bool:
        """Whether reading only checks a value, and neither converts it nor runs the user's code."""
        return _names_only_json(self._hint)

    def dump(self, value: Any) -> Any:
        """Returns the value in JSON's types, or raises TypeError if it would not arrive unchanged."""
        if type(value) in _JSON_SCALARS and (self._hint is type(value) or self._hint is Any):
            return value
        written, change = self.try_out(value)
        if change:
            raise TypeError(change.text)
        return written

    def try_out(self, value: Any) -> tuple[Any, Change | None]:
        """Returns the value in JSON's types with its worst change. It raises TypeError if the value cannot be JSON."""
        if self._names_only_json and type(value) is not float and _is_json(value):
            try:
                return self.load(value), None
            except TypeError as error:
                return value, Change(str(error), False)
        try:
            written = _write(value, self.hints, omits_defaults=False)
            change = self._worst_change(value, written)
            if change:
                # A model does not validate its defaults, so it may refuse or change one that is sent.
                shorter = _write(value, self.hints, omits_defaults=True)
                if shorter != written and not self._worst_change(value, shorter):
                    return shorter, None
            return written, change
        except RecursionError:
            raise TypeError("the value contains itself, or is nested too deeply") from None

    def load(self, value: Any) -> Any:
        if self._adapter is None or (type(value) is self._hint and self._hint in _JSON_SCALARS):
            return value
        try:
            if self._names_only_json:
                return self._adapter.validate_python(value, strict=True)
            # The strict mode accepts a text for a date, or an array for a set, only if it comes as JSON.
            return self._adapter.validate_json(json.dumps(value), strict=True)
        except pydantic.ValidationError as error:
            raise TypeError(_problem(error)) from None

    def load_whole(self, value: Any) -> Any:
        """Works like `load`, but also refuses a member that a model would ignore."""
        loaded = self.load(value)
        if loaded is not value and not self._names_only_json:
            _models.refuse_unknown(loaded, value)
        return loaded

    def _worst_change(self, value: Any, written: Any) -> Change | None:
        try:
            changes = list(_changes(value, self.load(written), self.hints))
        except TypeError as error:
            # A result that does not fit its annotation arrives as plain JSON.
            plain = _changes(value, _write(value, _NO_HINTS), _NO_HINTS)
            losses = [Change(f"{error}, and {change.text}", True) for change in plain if change.is_loss]
            return losses[0] if losses else Change(str(error), False)
        return max(changes, key=lambda change: change.is_loss, default=None)


PLAIN = Codec(Any)


def _plain(value: Any) -> Any:
    """Lets dataclasses and Pydantic models be progress too."""
    return _write(value, _NO_HINTS) if has_fields(type(value)) else _no_json(value)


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
    with contextlib.suppress(pydantic_core.PydanticSerializationError):
        encoded = pydantic_core.to_json(written)
        # Pydantic cannot refuse NaN and infinity. The other encoder decides on those, and words every refusal.
        has_no_float = type(written) is dict and set(map(type, written.values())) <= _JSON_SCALARS - {float}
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
    """Returns the value in JSON's types. Zones and unset fields are written only where an annotation will read them."""
    kind: Any = type(value)
    if kind in _JSON_SCALARS:
        return value
    if isinstance(value, enum.Enum):
        return _write(value.value, _NO_HINTS)
    if kind is not dict and kind is not list and has_fields(kind):
        return _write_fields(value, hints, omits_defaults)
    if isinstance(value, Mapping):
        written = {
            key if type(key) is str else _write_key(key, hints.keys): (
                member if type(member) in _JSON_SCALARS else _write(member, hints.values, omits_defaults)
            )
            for key, member in value.items()
        }
        if len(written) < len(value):
            raise TypeError("two keys of a dict have the same text in JSON, so one would be lost. Use keys of one type")
        return written
    if _is_array(value):
        return [
            item if type(item) in _JSON_SCALARS else _write(item, hints.item(index), omits_defaults)
            for index, item in enumerate(_in_order(value))
        ]
    if isinstance(value, datetime.datetime) and any(issubclass(one, datetime.datetime) for one in hints.classes):
        return _times.to_text(value) + _times.zone_suffix(value)
    if isinstance(value, datetime.date | datetime.time):
        return _times.to_text(value)
    if isinstance(value, pathlib.PurePath):
        return str(value)
    _models.refuse_secrets(value)
    if isinstance(value, Iterator):
        raise TypeError(f"a value of the type {kind.__name__} cannot be JSON. Make a list of it")
    try:
        return pydantic_core.to_jsonable_python(value, fallback=_no_json)
    except UnicodeDecodeError:
        raise TypeError("bytes cannot be JSON. Send them as a text in base64, or store them and send a path") from None


def _write_fields(value: Any, hints: Hints, omits_defaults: bool) -> Any:
    kind: Any = type(value)
    is_annotated = _models.generic_origin(kind) in map(_models.generic_origin, hints.classes)
    if not is_annotated and (bases := [one for one in hints.classes if has_fields(one) and isinstance(value, one)]):
        declared = bases[0].model_fields if issubclass(bases[0], pydantic.BaseModel) else _field_codecs(bases[0])
        if fields(value).keys() - declared.keys():
            advice = "Name the subclass in the annotation"
            raise TypeError(f"the {kind.__name__} would arrive as {bases[0].__name__}, and lose fields. {advice}")
        is_annotated = True
    if isinstance(value, pydantic.BaseModel):
        return _models.mark(value, _models.write(value), omits_defaults) if is_annotated else _models.write_plain(value)
    codecs = _field_codecs(hints.of_class(kind))
    return {
        name: _write(member, codecs[name].hints if is_annotated else _NO_HINTS, omits_defaults)
        for name, member in fields(value).items()
    }


def _write_key(key: Any, hints: Hints) -> str:
    written = _write(key, hints)
    return written if isinstance(written, str) else _ENCODER.encode(written)


def _no_json(value: Any) -> Any:
    raise TypeError(f"a value of the type {type(value).__name__} cannot be JSON")


def _is_array(value: Any) -> bool:
    return isinstance(value, list | abc.Sequence | abc.Set) and not isinstance(value, str | bytes | bytearray)


def _in_order(items: Any) -> Any:
    """Each process orders a set in its own way, but the repeat of a send must have the same JSON."""
    return sorted(items, key=repr) if isinstance(items, set | frozenset) else items


# Reading


def _names_only_json(hint: Any) -> bool:
    kind, parameters = origin(hint), typing.get_args(hint)
    if kind is dict and parameters and parameters[0] not in (str, Any):
        return False
    if kind in (list, dict, typing.Union):
        return all(map(_names_only_json, parameters))
    return hint in (Any, *_JSON_SCALARS)


def _checked_part(hint: Any) -> Any:
    """Returns the annotation that Pydantic checks. It has Any for every type that the manual leaves open."""
    kind, parameters = origin(hint), typing.get_args(hint)
    if (meant := meaning(hint)) is not hint:
        # An alias may refer to itself, so its value is looked into only when it is needed.
        return _read_by(Codec(meant).load) if isinstance(kind, typing.TypeAliasType) else _checked_part(meant)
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
    if is_named_tuple(kind):
        return _read_by(functools.partial(_read_named_tuple, hint))
    if issubclass(kind, pathlib.PurePath):
        return Annotated[str, pydantic.AfterValidator(lambda text: kind(text))]
    # freezegun replaces the classes of times, so an annotation need not be the very class that this module sees.
    if kind is decimal.Decimal or issubclass(kind, datetime.date | datetime.time):
        return Annotated[str, pydantic.AfterValidator(functools.partial(_parsed, kind, hint))]
    return kind if issubclass(kind, enum.Enum) else _SCALARS.get(kind, Any)


def _parsed(kind: Any, hint: Any, text: str) -> Any:
    """Pydantic would take a text of digits for a Unix time and a number for a Decimal, and refuse an infinite one."""
    try:
        value: Any = kind(text) if kind is decimal.Decimal else _times.parse(kind, text)
    except ValueError, OverflowError, decimal.InvalidOperation:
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
        if _write(choice, _NO_HINTS) == value:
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
    """JSON names no class. The first member that fits counts, unless a class has exactly the fields of the value."""
    members = tuple(one for member in members for one in _classes_behind(member))
    # The text of a date would fit a datetime too, as midnight, so the date comes first.
    days = [kind for kind in members if _is_class(kind, datetime.date) and not _is_class(kind, datetime.datetime)]
    members = tuple(
        one for kind in members for one in ((*days, kind) if _is_class(kind, datetime.datetime) else [kind])
    )
    # Every text would fit a path, and some a timedelta, so those come last.
    members = tuple(sorted(members, key=lambda kind: (_is_class(kind, pathlib.PurePath), kind is datetime.timedelta)))
    checked: Any = tuple(map(_checked_part, members))
    if all(one in (Any, types.NoneType) for one in checked):
        return Any
    classes = [Codec(member) for member in members if has_fields(origin(member))]

    def exact_class(value: Any) -> Any:
        with_same_names = []
        for codec in classes:
            with contextlib.suppress(TypeError):
                written = _write(loaded := codec.load(value), codec.hints)
                if written == value:
                    return loaded
                # Another sender may spell a time differently, or order a set in another way.
                if isinstance(written, dict) and isinstance(value, dict) and written.keys() == value.keys():
                    with_same_names.append(loaded)
        if not with_same_names:
            raise TypeError("no class of the union has these fields")
        return with_same_names[0]

    if len(classes) > 1:
        checked = (_read_by(exact_class), *checked)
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


# Comparing


def _changes(sent: Any, arrived: Any, hints: Hints) -> Iterator[Change]:
    """Yields how a value would change on its way, apart from the changes that the manual allows.

    Equality does not decide that. It ignores zones and unset fields, and a class may define it in any way.
    """
    if _is_same_builtin(sent, arrived):
        return
    if has_fields(type(sent)):
        yield from _changes_of_fields(sent, arrived, hints)
    elif isinstance(sent, Mapping) and isinstance(arrived, Mapping) and len(sent) == len(arrived):
        for (key, member), (new_key, new_member) in zip(sent.items(), arrived.items(), strict=True):
            if not _is_same_builtin(key, new_key):
                for change in _changes(key, new_key, hints.keys):
                    is_respelled = isinstance(new_key, str) and type(key) in _JSON_SCALARS
                    yield Change(change.text, change.is_loss and not is_respelled)
            yield from _changes(member, new_member, hints.values)
    elif _is_array(sent) and _is_array(arrived):
        yield from _changes_of_items(sent, arrived, hints)
    elif isinstance(sent, datetime.datetime | datetime.time) and _loses_zone(sent, arrived):
        advice = "Use UTC, or a datetime with a ZoneInfo and an annotation"
        yield Change(f"the {type(sent).__name__} would arrive without its time zone. {advice}", True)
    elif not _is_same_scalar(sent, arrived, hints):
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
    if isinstance(sent, enum.Enum) and type(sent) in hints.classes:
        return sent is arrived
    # An int will do for a float, and a member of a StrEnum for a str.
    is_related = isinstance(sent, type(arrived)) or isinstance(arrived, type(sent))
    return (is_related or (type(sent), type(arrived)) == (int, float)) and bool(sent == arrived)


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
    if _models.generic_origin(kind) is _models.generic_origin(type(arrived)):
        theirs = fields(arrived)
        for name, member in fields(sent).items():
            if not _is_same_builtin(member, theirs.get(name)):
                inner = _NO_HINTS if is_model else _field_codecs(hints.of_class(kind))[name].hints
                yield from (change.within(name) for change in _changes(member, theirs.get(name), inner))
        if is_model:
            yield from _changes_of_state(sent, arrived)
    elif is_model and not has_fields(type(arrived)) and _models.is_written_in(sent, arrived):
        for name in _models.dropped_fields(sent, arrived):
            yield Change(f"{name}: the model's JSON leaves this field out. Send it as an argument of its own", True)
    elif not is_model and isinstance(arrived, dict):
        # The dataclass arrives as plain JSON, in which each field must still fit its own annotation.
        for name, member in fields(sent).items():
            if change := _field_codecs(kind)[name].try_out(member)[1]:
                yield change.within(name)
    else:
        yield _replacement(sent, arrived)


def _changes_of_state(sent: pydantic.BaseModel, arrived: pydantic.BaseModel) -> Iterator[Change]:
    """Compares what a model has besides the values of its fields."""
    if not isinstance(sent, pydantic.RootModel):
        for name in sorted(sent.model_fields_set ^ arrived.model_fields_set):
            yield Change(f"{name}: the model's JSON does not keep whether this field is set. Send a dataclass", True)
    # The handler computes such fields again. Only a cached one has a value of its own, which could get lost.
    for name in type(sent).model_computed_fields:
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
    is_loss = _write(sent, _NO_HINTS) != _write(arrived, _NO_HINTS)
    return Change(f"the {name} would arrive as {type(arrived).__name__}. {advice}", is_loss)
