# SPDX-License-Identifier: Apache-2.0
"""The rule that keeps an older worker from running a job without a member that newer code has added.

The sender stores the members that its annotations declare in the header keptlog-members, which
docs/reference/workers.md describes. The worker runs the job if its own annotations have all of them.
"""

import contextlib
import copy
import functools
import json
from collections import abc
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import pydantic

from ._hints import NO_HINTS, Hints, fields, has_fields
from ._marks import INLINE_UNSET
from ._parts import EACH, is_flat, is_read_from, keys_of, parts, unwrapped

HEADER = "keptlog-members"
_HEADER_MAX_CHARS = 4_096
_WIDTHS = (256, 64, 16, 4)

type Tree = dict[str, Tree]
type Path = tuple[str, ...]
type Place = tuple[str | int, ...]
"""The names and indexes that lead to one member of a payload."""


def add_declared(tree: Tree, value: Any, written: Any, hints: Hints) -> Tree:
    """Adds the members that the annotations declare in a value."""
    if hints.classes and not is_flat(written):
        value, hints = unwrapped(value, hints)
        # The items of an array share one tree, to which most of them have nothing to add.
        members = written.items() if isinstance(written, dict) else ()
        wanted = {key for key, member in members if key not in tree or not is_flat(member)}
        for part in parts(value, written, hints, wanted):
            is_declared = part.step != EACH and is_read_from(value, part.place, part.key)
            if is_declared or (part.step == EACH and isinstance(written[part.key], dict | list)):
                add_declared(tree.setdefault(part.step, {}), part.value, written[part.key], part.hints)
        if isinstance(value, pydantic.BaseModel) and value.__pydantic_decorators__.model_serializers:
            # The model's JSON need not have the names of its fields.
            tree |= {name: {} for name in value.model_fields_set if tree.keys().isdisjoint(keys_of(value, name))}
        if tree.get(EACH) == {}:
            del tree[EACH]
    return tree


def to_headers(tree: Tree) -> dict[str, str]:
    """An object with very many members has data as its names. So those become EACH until the header is small."""
    for width in _WIDTHS if tree else ():
        text = json.dumps(_folded(tree, _WIDTHS[0], width), separators=(",", ":"))
        if len(text) <= _HEADER_MAX_CHARS:
            return {HEADER: text}
    return to_headers({name: {} for name in tree}) if any(tree.values()) else {}


def _folded(tree: Tree, own_width: int, width: int) -> Tree:
    if len(tree) > own_width:
        tree = {EACH: _merged(tree.values())}
    folded = {name: _folded(tree[name], width, width) if tree[name] else {} for name in sorted(tree)}
    return {name: subtree for name, subtree in folded.items() if subtree or name != EACH}


def _merged(trees: Iterable[Tree]) -> Tree:
    by_name: dict[str, list[Tree]] = {}
    for tree in trees:
        for name, subtree in tree.items():
            by_name.setdefault(name, []).append(subtree)
    return {name: _merged(subtrees) for name, subtrees in by_name.items()}


def from_headers(headers: Mapping[str, Any]) -> Tree:
    """Most jobs of a task have the same header, so they share the result, which nobody may change."""
    return _parsed(str(headers.get(HEADER, "{}")))


@functools.lru_cache(256)
def _parsed(text: str) -> Tree:
    with contextlib.suppress(ValueError, RecursionError):
        if isinstance(tree := json.loads(text), dict):
            return tree
    raise TypeError(f"the header {HEADER} is not a JSON object")


class Holder(NamedTuple):
    """A value that the worker has read, as something that may have members."""

    members: Mapping[Any, tuple[Any, Hints]]
    """The value and the annotation of each member, by its name or index in JSON."""
    extra: str | None
    """What becomes of other members, in Pydantic's words. None stands for a model that has not chosen, and "items" for
    a container, which takes any."""
    passed_on: str | None = "forbid"
    """The same for a dataclass among the members, which follows the model that contains it."""


def surplus(tree: Any, holders: Sequence[Holder], only_forbidden: bool, path: Place = ()) -> Iterator[Place]:
    """Yields the members of a list of members, or of a payload, that none of the holders takes.

    With `only_forbidden`, it leaves out those that a holder drops or keeps without an error.
    """
    branches = tree.items() if isinstance(tree, dict) else enumerate(tree) if isinstance(tree, list) else ()
    for key, subtree in branches:
        found = [(holder.members[key], holder) for holder in holders if key != EACH and key in holder.members]
        inner = (*path, key)
        if not found and key not in (EACH, INLINE_UNSET):
            extras = {holder.extra for holder in holders}
            if (extras == {"forbid"}) if only_forbidden else (extras and extras <= {"forbid", None}):
                yield inner
                continue
        if subtree and isinstance(subtree, dict | list):
            if not found:
                # The names of a mapping may have changed as they were read, and a set has no indexes.
                searched = (holder for holder in holders if key == EACH or holder.extra == "items")
                found = [(member, holder) for holder in searched for member in holder.members.values()]
            inside = [one for (value, hints), outer in found if (one := _holder(value, hints, outer.passed_on))]
            yield from surplus(subtree, inside, only_forbidden, inner)


def count_taken(value: Any, written: Any, hints: Hints) -> int:
    """Says how many members of a JSON object have a place in the value that was read from it."""
    holder = _holder(value, hints, None)
    return len(holder.members.keys() & written.keys()) if holder and isinstance(written, dict) else 0


def _holder(value: Any, hints: Hints, extra: str | None) -> Holder | None:
    value, hints = unwrapped(value, hints)
    if has_fields(kind := type(value)):
        members: dict[Any, tuple[Any, Hints]] = {}
        if isinstance(value, pydantic.BaseModel):
            extra = kind.model_config.get("extra")
            members = dict.fromkeys(_other_names(kind), (None, NO_HINTS))
        for name, member in fields(value, skips_missing=True).items():
            keys = (key for key in keys_of(value, name) if is_read_from(value, name, key))
            members |= dict.fromkeys(keys, (member, hints.field(kind, name)))
        return Holder(members, extra, extra)
    if not hints.classes:
        return None
    if isinstance(value, abc.Mapping):
        if hints.declared:
            declared = {key: (value.get(key), hints.member(key)) for key in hints.declared}
            own = "allow" if hints.takes_any_name else extra if extra == "ignore" or hints.is_closed else None
            return Holder(declared, own, extra)
        return Holder({str(key): (member, hints.values) for key, member in value.items()}, "items", extra)
    if isinstance(value, abc.Collection) and not isinstance(value, str | bytes):
        # No index of the JSON may find an item of a set, which has another order.
        items = enumerate(value, -len(value) if isinstance(value, abc.Set) else 0)
        return Holder({index: (item, hints.item(max(index, 0))) for index, item in items}, "items", extra)
    return None


def _other_names(kind: type[pydantic.BaseModel]) -> Iterator[Any]:
    """Yields the names that a model provides for, although they are not those of its fields."""
    for name, computed in kind.model_computed_fields.items():
        yield computed.alias or name
    for field in kind.model_fields.values():
        for alias in getattr(field.validation_alias, "choices", [field.validation_alias]):
            if isinstance(alias, pydantic.AliasPath):
                yield alias.path[0]


def path_of(place: Place) -> Path:
    return tuple(key if isinstance(key, str) else EACH for key in place)


def without(members: Mapping[str, Any], places: Iterable[Place]) -> dict[str, Any]:
    """Returns a copy of a payload that lacks these members."""
    rest = copy.deepcopy(dict(members))
    for *outer, name in places:
        holder: Any = rest
        for key in outer:
            holder = holder[key]
        del holder[name]
    return rest


def is_ignored(path: Path, ignored: Path) -> bool:
    """`ignored` covers what lies below it. Its EACH matches any name, and it may leave out the EACH of an array."""
    if not ignored or not path:
        return not ignored
    if ignored[0] in (path[0], EACH) and is_ignored(path[1:], ignored[1:]):
        return True
    return path[0] == EACH and is_ignored(path[1:], ignored)


def explanation(task: str, paths: Iterable[Path]) -> str:
    """The server keeps only the beginning of a reason, so the members come first."""
    names = list(dict.fromkeys(map(".".join, paths)))
    listed, them = ", ".join(names[:5]), "them" if len(names) > 1 else "it"
    advice = f"If you have removed {them}, name {them} in the task's ignores."
    return f"The job has {listed}, which the task {task} does not take. {advice}"
