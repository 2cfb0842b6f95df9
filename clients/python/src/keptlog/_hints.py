# SPDX-License-Identifier: Apache-2.0
"""What annotations say about a value and its members."""

import annotationlib
import collections
import dataclasses
import datetime
import functools
import inspect
import itertools
import sys
import types
import typing
from collections import abc
from typing import Any

import pydantic

from . import _foreign

# Each container's annotation, and the class in which its values arrive.
CONTAINERS: dict[Any, Any] = {
    **dict.fromkeys((list, abc.Sequence, abc.MutableSequence, abc.Collection, abc.Iterable), list),
    **dict.fromkeys((set, abc.Set, abc.MutableSet), set),
    **dict.fromkeys((dict, abc.Mapping, abc.MutableMapping), dict),
    frozendict: dict,  # Pydantic reads it as a dict, which is then frozen.
    frozenset: frozenset,
    tuple: tuple,
}
# Pydantic reads these, but their members are written and compared as those of the containers above.
_FOREIGN_CONTAINERS: dict[Any, Any] = {
    collections.deque: list,
    **dict.fromkeys((collections.OrderedDict, collections.defaultdict, collections.Counter), dict),
}
_SHAPES = CONTAINERS | _FOREIGN_CONTAINERS
_QUALIFIERS = (typing.Final, typing.Required, typing.NotRequired, typing.ReadOnly)
# These annotations are classes without instances. Past and future are not checked, because a job may wait for long.
_PYDANTIC_TIMES: dict[Any, type] = {
    **dict.fromkeys((pydantic.PastDate, pydantic.FutureDate), datetime.date),
    **dict.fromkeys((pydantic.PastDatetime, pydantic.FutureDatetime), datetime.datetime),
    **dict.fromkeys((pydantic.AwareDatetime, pydantic.NaiveDatetime), datetime.datetime),
}


class Hints:
    """The annotations that may apply at one place in a value. A union gives it several."""

    def __init__(self, *hints: Any) -> None:
        self._hints: list[Any] = []
        self._with_own_json: list[Any] = []
        for hint in hints:
            self._add(hint)
        self.classes = tuple(kind for hint in self._hints if isinstance(kind := origin(hint), type) and kind is not Any)
        self.has_array = any(_SHAPES.get(kind, dict) is not dict or is_named_tuple(kind) for kind in self.classes)

    def _add(self, hint: Any) -> None:
        for one in alternatives(hint):
            if _foreign.has_own_json(one):
                self._with_own_json.append(one)
            if typing.get_origin(one) is typing.Annotated:
                self._add(one.__origin__)
            else:
                self._hints.append(one)

    @functools.cached_property
    def writers(self) -> list[tuple[tuple[type, ...], pydantic.TypeAdapter[Any]]]:
        """The classes whose annotations tell Pydantic how to write them."""
        own = [hint for hint in self._hints if hasattr(origin(hint), "__get_pydantic_core_schema__")]
        hints = [*self._with_own_json, *(hint for hint in own if not has_fields(origin(hint)))]
        found = ((Hints(hint).classes, _foreign.adapter_of(hint)) for hint in hints)
        return [(tuple(filter(_has_instances, classes)), adapter) for classes, adapter in found if adapter]

    @functools.cached_property
    def declared(self) -> dict[str, Hints]:
        """The keys of the TypedDicts."""
        owners = tuple(hint for hint in self._hints if is_typed_dict(origin(hint)))
        return _hints_by_name(owners, *(parameters[-1] for parameters in self._of_mappings())) if owners else {}

    @functools.cached_property
    def is_closed(self) -> bool:
        return any(is_typed_dict(kind) and getattr(kind, "__closed__", False) for kind in self.classes)

    @functools.cached_property
    def takes_any_name(self) -> bool:
        return any(_SHAPES.get(kind) is dict or extra_items(kind) is not None for kind in self.classes)

    def member(self, key: Any) -> Hints:
        return self.declared.get(key) or self.values

    def field(self, kind: Any, name: str) -> Hints:
        """Returns the annotation of a field of a dataclass or a model."""
        return _cached_field(self, kind, name)

    def _field(self, kind: Any, name: str) -> Hints:
        if not issubclass(kind, pydantic.BaseModel):
            return _hints_by_name((self.of_class(kind),)).get(name, NO_HINTS)
        # The annotation Page[datetime] says more than the class of a plain Page.
        annotated = next((one for one in self.classes if generic_origin(one) is kind), kind)
        return _model_hints(annotated).get(name, NO_HINTS)

    @functools.cached_property
    def keys(self) -> Hints:
        return Hints(*(parameters[0] for parameters in self._of_mappings()))

    @functools.cached_property
    def values(self) -> Hints:
        extras = (extra for kind in self.classes if (extra := extra_items(kind)) is not None)
        return Hints(*(parameters[-1] for parameters in self._of_mappings()), *extras)

    def of_class(self, kind: type) -> Any:
        """Returns the class with the type arguments that it has here, such as `Box[int]` for `Box`."""
        return next((hint for hint in self._hints if typing.get_origin(hint) is kind), kind)

    def item(self, index: int) -> Hints:
        return self._items[min(index, len(self._items) - 1)]

    def each_item(self) -> abc.Iterator[Hints]:
        """Yields `item(0)`, `item(1)` and so on without end."""
        return itertools.chain(self._items, itertools.repeat(self._items[-1]))

    @functools.cached_property
    def _items(self) -> list[Hints]:
        """Has an entry for each position of a tuple, and a last one for all further items."""
        rows: list[tuple[Any, ...]] = []
        anywhere: list[Any] = []
        for hint in self._hints:
            kind, parameters = origin(hint), typing.get_args(hint)
            if is_named_tuple(kind):
                rows.append(tuple(field_hints(hint).values()))
            elif kind is tuple and ... not in parameters:
                rows.append(parameters)
            elif isinstance(kind, type) and _SHAPES.get(kind, dict) is not dict:
                anywhere += parameters[:1]
        positions = range(max(map(len, rows), default=0) + 1)
        return [Hints(*anywhere, *(row[index] for row in rows if index < len(row))) for index in positions]

    def _of_mappings(self) -> list[tuple[Any, ...]]:
        mappings = (hint for hint in self._hints if isinstance(origin(hint), type) and typing.get_args(hint))
        return [typing.get_args(hint) for hint in mappings if _SHAPES.get(origin(hint)) is dict]


NO_HINTS = Hints()
_cached_field = functools.lru_cache(4_096)(Hints._field)


@functools.lru_cache(1_024)
def _model_hints(kind: type[pydantic.BaseModel]) -> dict[str, Hints]:
    return {name: Hints(field.annotation) for name, field in kind.model_fields.items()}


@functools.lru_cache(1_024)
def _hints_by_name(owners: tuple[Any, ...], *of_any_name: Any) -> dict[str, Hints]:
    """The cache lets all levels of a recursive class share their Hints."""
    each = list(map(field_hints, owners))
    return {key: Hints(*(one[key] for one in each if key in one), *of_any_name) for keys in each for key in keys}


def generic_origin(kind: Any) -> Any:
    """Returns Page for Page[int]. Pydantic makes a class for each, but counts their instances as equal."""
    return getattr(kind, "__pydantic_generic_metadata__", {}).get("origin") or kind


def _has_instances(kind: type) -> bool:
    return not is_typed_dict(kind) and not typing.is_protocol(kind)


def resolve(hint: Any, namespace: dict[str, Any]) -> Any:
    """Evaluates an annotation that is written as text. It is Any if only a type checker can evaluate it."""
    if hint is inspect.Parameter.empty:
        return Any
    try:
        holder = types.SimpleNamespace(__annotations__={"hint": hint})
        return typing.get_type_hints(holder, namespace, include_extras=True)["hint"]
    except NameError, AttributeError, TypeError:
        return Any


def field_hints(hint: Any) -> dict[str, Any]:
    """Returns the annotation of each field of a dataclass, TypedDict or named tuple, which may be generic."""
    kind = origin(hint)
    namespace = {kind.__name__: kind}
    for base in reversed(kind.__mro__):
        namespace |= getattr(sys.modules.get(base.__module__), "__dict__", {})
    if dataclasses.is_dataclass(kind):
        declared = {field.name: field.type for field in dataclasses.fields(kind)}
    elif is_typed_dict(kind):
        declared = annotationlib.get_annotations(kind, format=annotationlib.Format.FORWARDREF)
    else:
        declaring = next(base for base in kind.__mro__ if "_fields" in vars(base))
        annotations = annotationlib.get_annotations(declaring, format=annotationlib.Format.FORWARDREF)
        declared = {name: annotations.get(name, Any) for name in kind._fields}
    return {
        name: _substitute(resolve(one, namespace | _class_names(kind, name)), _field_arguments(hint, name))
        for name, one in declared.items()
    }


def type_parameters(owner: Any) -> dict[str, Any]:
    return {one.__name__: one for one in getattr(owner, "__type_params__", ())}


def _class_names(kind: type, field: str) -> dict[str, Any]:
    """Returns the type parameters and the nested classes of the class that declares a field."""
    format = annotationlib.Format.FORWARDREF
    owner = next((one for one in kind.__mro__ if field in annotationlib.get_annotations(one, format=format)), kind)
    nested = {name: one for name, one in vars(owner).items() if isinstance(one, type | typing.TypeAliasType)}
    return type_parameters(owner) | nested


def origin(hint: Any) -> Any:
    return typing.get_origin(hint) or (_PYDANTIC_TIMES.get(hint, hint) if type(hint) is type else hint)


def is_named_tuple(kind: Any) -> bool:
    return isinstance(kind, type) and issubclass(kind, tuple) and hasattr(kind, "_fields")


def is_typed_dict(kind: Any) -> bool:
    """Unlike typing's own test, this also knows the TypedDict of typing_extensions."""
    return isinstance(kind, type) and issubclass(kind, dict) and hasattr(kind, "__required_keys__")


def required_keys(kind: Any) -> set[str]:
    """Python cannot see a Required or NotRequired in an annotation that is kept as text."""
    declared = annotationlib.get_annotations(kind, format=annotationlib.Format.FORWARDREF)
    return {key for key in kind.__required_keys__ if "NotRequired[" not in str(declared[key])}


def extra_items(kind: Any) -> Any:
    """Returns the annotation that a TypedDict has for the keys that it does not declare, or None."""
    extra = getattr(kind, "__extra_items__", typing.NoExtraItems)
    return None if extra is typing.NoExtraItems or not is_typed_dict(kind) else extra


def has_fields(kind: Any) -> bool:
    return isinstance(kind, type) and _is_dataclass_or_model(kind)


@functools.lru_cache(1_024)
def _is_dataclass_or_model(kind: type) -> bool:
    return dataclasses.is_dataclass(kind) or issubclass(kind, pydantic.BaseModel)


@functools.lru_cache(1_024)
def _dataclass_names(kind: Any) -> list[str] | None:
    """Returns None for a model."""
    return None if issubclass(kind, pydantic.BaseModel) else [field.name for field in dataclasses.fields(kind)]


def fields(value: Any, skips_missing: bool = False) -> dict[str, Any]:
    """Returns the fields of a dataclass or a model. It raises TypeError for a field that has no value."""
    kind: Any = type(value)
    try:
        if (names := _dataclass_names(kind)) is None:
            declared = {name: getattr(value, name) for name in kind.__pydantic_fields__}
            # A field with an alias can have an extra member of its own name beside it, which must not hide it.
            return declared | extra | declared if (extra := value.model_extra) else declared
        return {name: getattr(value, name) for name in names if not skips_missing or hasattr(value, name)}
    except AttributeError as error:
        raise TypeError(str(error)) from None


def alternatives(hint: Any) -> list[Any]:
    """Returns the types for which a union, an alias, a NewType or a type parameter stands."""
    if (meant := meaning(hint)) is not hint:
        return alternatives(meant)
    if typing.get_origin(hint) is typing.Union:
        return [one for member in typing.get_args(hint) for one in alternatives(member)]
    return [hint]


def meaning(hint: Any) -> Any:
    """Returns what an alias, a NewType, a qualifier or a type parameter stands for, and otherwise the annotation."""
    if hint is object or hint is pydantic.JsonValue:
        return Any
    named = origin(hint)
    is_only_a_note = named is typing.Annotated and not _foreign.rules_of(hint)
    if is_only_a_note or (any(named is one for one in _QUALIFIERS) and typing.get_args(hint)):
        return typing.get_args(hint)[0]
    if isinstance(named, typing.NewType):
        return named.__supertype__
    if not isinstance(named, typing.TypeAliasType | typing.TypeVar):
        return hint
    try:
        if isinstance(named, typing.TypeAliasType):
            value = named.__value__
        else:
            value = named.__bound__ or typing.Union[named.__constraints__ or Any]  # noqa: UP007
    except NameError, AttributeError, TypeError:
        return Any
    namespace = getattr(sys.modules.get(named.__module__ or ""), "__dict__", {})
    return _substitute(resolve(value, namespace), _type_arguments(hint))


def _type_arguments(hint: Any) -> dict[Any, Any]:
    """Returns the argument for each type parameter of an alias or a class."""
    parameters = getattr(origin(hint), "__parameters__", ())
    # The other kinds of parameters take any number of arguments.
    are_plain = all(isinstance(one, typing.TypeVar) for one in parameters)
    return dict(zip(parameters, typing.get_args(hint), strict=False)) if are_plain else {}


def _field_arguments(hint: Any, name: str) -> dict[Any, Any]:
    """Returns the type arguments of the class that declares a field. A subclass may use the same TypeVar otherwise."""
    kind, own = origin(hint), _type_arguments(hint)
    field = getattr(kind, "__dataclass_fields__", {}).get(name)
    for base in types.get_original_bases(kind):
        if field and getattr(origin(base), "__dataclass_fields__", {}).get(name) is field:
            return _field_arguments(_substitute(base, own), name)
    return own


def _substitute(hint: Any, arguments: dict[Any, Any]) -> Any:
    if isinstance(hint, typing.TypeVar):
        return arguments.get(hint, hint)
    parameters = getattr(hint, "__parameters__", ()) if typing.get_args(hint) else ()
    if isinstance(hint, type) and issubclass(hint, pydantic.BaseModel) and hint is not pydantic.BaseModel:
        parameters = hint.__pydantic_generic_metadata__["parameters"]
    if arguments.keys().isdisjoint(parameters):
        return hint
    return hint[tuple(arguments.get(one, one) for one in parameters)]
