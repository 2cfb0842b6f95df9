# SPDX-License-Identifier: Apache-2.0
"""What Python knows about a value beyond its JSON: zones, unset fields, and which texts are paths.

These marks travel in the header keptlog-marks, which docs/reference/workers.md describes. The worker reads the plain
JSON first, and then applies each mark whose place has a type that can take it. Version 0.9.0 wrote its marks into the
JSON, and `split_inline` takes them out again.
"""

import collections
import copy
import datetime
import itertools
import json
import pathlib
from collections.abc import Iterable, Iterator, Mapping, MutableMapping
from typing import Any, NamedTuple

import pydantic

from . import _times
from ._hints import Hints, has_fields, is_named_tuple
from ._parts import EACH, SIMPLE, has_simple_parts, parts, unwrapped

HEADER = "keptlog-marks"
INLINE_UNSET = "keptlog-unset"
# The server allows 8 KiB in a header, and 128 KiB in all headers of a job.
_PIECE_CHARS = 8_000
_PIECES_MAX = 12

type Tree = dict[Any, Any]
"""Has a subtree for each name or index in the JSON that leads to a mark. The key None has the place's own marks."""


class Mark(NamedTuple):
    text: str
    place: tuple[Any, ...]
    """The names and indexes that lead to the marked value."""
    path: tuple[str, ...]
    """The same with EACH for indexes and for names that are data, so that many places share it."""

    def within(self, key: Any, step: str) -> Mark:
        return Mark(self.text, (key, *self.place), (step, *self.path))


def find(value: Any, written: Any, hints: Hints) -> Iterator[Mark]:
    """Yields the marks of a value. Without an annotation, the handler gets plain JSON, which needs none."""
    if type(value) in SIMPLE or not hints.classes or (has_simple_parts(value) and not _has_unset_field(value)):
        return
    value, hints = unwrapped(value, hints)
    if isinstance(written, str):
        if zone := _times.zone_name(value):
            yield Mark(f"zone:{zone}", (), ())
        elif isinstance(value, pathlib.PurePath) and len(set(hints.classes) - {type(None)}) > 1:
            yield Mark("path", (), ())
        return
    is_model = isinstance(value, pydantic.BaseModel)
    for part in parts(value, written, hints):
        if is_model and part.place not in value.model_fields_set:
            yield Mark("unset", (part.key,), (part.step,))
        if isinstance(written, dict) and (zone := _times.zone_name(part.place)):
            yield Mark(f"name-zone:{zone}", (part.key,), (part.step,))
        if type(part.value) not in SIMPLE:
            yield from (mark.within(part.key, part.step) for mark in find(part.value, written[part.key], part.hints))


def _has_unset_field(value: Any) -> bool:
    is_model = has_fields(type(value)) and isinstance(value, pydantic.BaseModel)
    return is_model and not value.model_fields_set.issuperset((*value.__pydantic_fields__, *(value.model_extra or ())))


def tree_of(marks: Iterable[Mark]) -> Tree:
    tree: Tree = {}
    for mark in marks:
        node = tree
        for key in mark.place:
            node = node.setdefault(key, {})
        node.setdefault(None, []).append(mark.text)
    return tree


def with_zones(written: Any, hints: Hints, tree: Tree) -> Any:
    """Returns JSON in which the texts of datetimes have their zones, so that a dataclass's `__post_init__` sees them.

    It leaves unions and models alone. Their values get their zones from `apply`.
    """
    kinds = set(hints.classes) - {type(None)}
    if not tree or len(kinds) != 1 or issubclass(kind := kinds.pop(), pydantic.BaseModel):
        return written
    if isinstance(written, list):
        return [with_zones(item, hints.item(index), tree.get(index, {})) for index, item in enumerate(written)]
    if isinstance(written, dict):
        declared = getattr(kind, "__dataclass_fields__", ())
        inner = {key: hints.field(kind, key) if key in declared else hints.member(key) for key in tree if key}
        return written | {key: with_zones(written[key], inner[key], tree[key]) for key in inner}
    zones = [text.removeprefix("zone:") for text in tree.get(None, ()) if text.startswith("zone:")]
    zoned = f"{written}[{zones[0]}]" if zones and issubclass(kind, datetime.datetime) else ""
    return zoned if _times.ZONED.fullmatch(zoned) else written


def apply(value: Any, written: Any, hints: Hints, tree: Tree) -> Any:
    """Returns the value with its marks, and changes it in place where it can. An unknown zone is a ValueError."""
    if not tree:
        return value
    if isinstance(value, pydantic.RootModel):
        vars(value)["root"] = apply(value.root, written, hints.field(type(value), "root"), tree)
        return value
    for kind, _, detail in (text.partition(":") for text in tree.get(None, ())):
        if kind in ("zone", "inline-zone") and isinstance(value, datetime.datetime) and value.tzinfo:
            value = _times.in_zone(value, detail)
        elif kind == "inline-zone" and value == written:
            value = f"{written}[{detail}]"  # It is a text that only looks like a time.
        elif kind == "inline-unset" and isinstance(value, pydantic.BaseModel):
            value.model_fields_set.discard(detail)
        elif kind == "path" and isinstance(written, str) and not isinstance(value, pathlib.PurePath):
            value = next((one(written) for one in hints.classes if issubclass(one, pathlib.PurePath)), value)
    changed, renamed = {}, {}
    for part in parts(value, written, hints, tree):
        if subtree := tree.get(part.key):
            if (member := apply(part.value, written[part.key], part.hints, subtree)) is not part.value:
                changed[part.place] = member
            for text in subtree.get(None, ()):
                if text == "unset" and isinstance(value, pydantic.BaseModel):
                    value.model_fields_set.discard(part.place)
                elif text.startswith("name-zone:") and isinstance(part.place, datetime.datetime):
                    renamed[part.place] = _times.in_zone(part.place, text.partition(":")[2])
    return _with_parts(value, changed, renamed) if changed or renamed else value


def _with_parts(value: Any, changed: dict[Any, Any], renamed: dict[Any, Any]) -> Any:
    kind: Any = type(value)
    if has_fields(kind):
        extra = getattr(value, "model_extra", None) or {}
        for name, member in changed.items():
            if name in extra:
                extra[name] = member
            else:
                object.__setattr__(value, name, member)
        return value
    if isinstance(value, Mapping):
        members = {renamed.get(key, key): changed.get(key, member) for key, member in value.items()}
        if not isinstance(value, MutableMapping):
            return kind(members)
        (same_kind := copy.copy(value)).clear()
        same_kind.update(members)
        return same_kind
    if isinstance(value, set | frozenset):
        return kind(changed.get(item, item) for item in value)
    items = [changed.get(index, item) for index, item in enumerate(value)]
    return kind._make(items) if is_named_tuple(kind) else kind(items)


def to_headers(marks: Iterable[Mark], payload: Any, what: str) -> dict[str, str]:
    places = collections.defaultdict(set)
    for mark in marks:
        places[mark.path, mark.text].add(mark.place)
    entries = []
    for (path, text), marked in sorted(places.items()):
        are_marked = [place in marked for place in _places(payload, path)]
        runs = [0] * are_marked[0] + [len(list(run)) for _, run in itertools.groupby(are_marked)]
        entries.append([text, path] if all(are_marked) else [text, path, runs])
    encoded = json.dumps(entries, separators=(",", ":")) if entries else ""
    pieces = [encoded[start : start + _PIECE_CHARS] for start in range(0, len(encoded), _PIECE_CHARS)]
    if len(pieces) > _PIECES_MAX:
        raise ValueError(
            f"{what} have so many different zones and unset fields that these would take {len(encoded):,} bytes, "
            f"but the limit is {_PIECES_MAX * _PIECE_CHARS:,}. Send several smaller jobs."
        )
    return dict(zip(_header_names(), pieces, strict=False))


def from_headers(headers: Mapping[str, Any], payload: Any) -> Tree:
    if HEADER not in headers:
        return {}
    marks = []
    try:
        pieces = (headers[name] for name in itertools.takewhile(headers.__contains__, _header_names()))
        for text, path, *runs in json.loads("".join(pieces)):
            places = _places(payload, path)
            if runs:
                flags = (itertools.repeat(index % 2, length) for index, length in enumerate(runs[0]))
                places = list(itertools.compress(places, itertools.chain.from_iterable(flags)))
            marks += [Mark(str(text), place, ()) for place in places]
    except TypeError, ValueError, OverflowError, RecursionError:
        raise TypeError(f"the header {HEADER} is not a list of marks") from None
    return tree_of(marks)


def _header_names() -> Iterator[str]:
    return itertools.chain([HEADER], (f"{HEADER}-{number}" for number in itertools.count(2)))


def _places(payload: Any, path: Iterable[str]) -> list[tuple[Any, ...]]:
    """Returns the places that a path selects. Items come in their order, and members in that of their names."""
    found: list[tuple[tuple[Any, ...], Any]] = [((), payload)]
    for step in path:
        found = [((*place, key), value[key]) for place, value in found for key in _keys(value, step)]
    return [place for place, _ in found]


def _keys(value: Any, step: str) -> Iterable[Any]:
    if isinstance(value, dict):
        return sorted(value) if step == EACH else [step] * (step in value)
    return range(len(value)) if isinstance(value, list) and step == EACH else ()


def has_inline(text: str) -> bool:
    return INLINE_UNSET in text or (']"' in text and _times.ZONED.search(text) is not None)


def split_inline(written: Any) -> tuple[Any, Tree]:
    """Returns the JSON without the marks that version 0.9.0 has written into it, and those marks."""
    if isinstance(written, str) and (zoned := _times.ZONED.fullmatch(written)):
        return zoned[1], {None: [f"inline-zone:{zoned[2]}"]}
    if isinstance(written, list):
        items = [split_inline(item) for item in written]
        return [plain for plain, _ in items], {index: tree for index, (_, tree) in enumerate(items) if tree}
    if not isinstance(written, dict):
        return written, {}
    members = {key: split_inline(member) for key, member in written.items() if key != INLINE_UNSET}
    marks: Tree = {key: tree for key, (_, tree) in members.items() if tree}
    if isinstance(unset := written.get(INLINE_UNSET), list):
        marks[None] = [f"inline-unset:{name}" for name in unset]
    return {key: plain for key, (plain, _) in members.items()}, marks
