# SPDX-License-Identifier: Apache-2.0
"""The arguments and the result of a task's function on the wire."""

import annotationlib
import functools
import inspect
import types
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple, Optional

from . import _marks, _members
from ._codec import PLAIN, Codec, Converter, convert_members, known_members, unexpected, written_to_json
from ._hints import resolve, type_parameters
from ._models import DROPS_UNKNOWN
from ._transport import log

ARGUMENTS_MAX_BYTES = 1 << 20
RESULT_MAX_BYTES = 64 << 10


class Payload(NamedTuple):
    data: bytes
    headers: Mapping[str, str]
    """Keptlog's own headers, which say what plain JSON cannot."""


class Arguments(NamedTuple):
    values: dict[str, Any]
    surplus: str | None
    """Names the job's members that the task neither takes nor ignores. Only `on_dead` may get such arguments."""


class Signature:
    def __init__(self, name: str, function: Callable[..., Any]) -> None:
        check_parameters(name, function)
        # By default, this would fail for a name that only a type checker knows.
        signature = inspect.signature(function, annotation_format=annotationlib.Format.FORWARDREF)
        declared = inspect.unwrap(function)
        namespace = getattr(declared, "__globals__", {}) | type_parameters(declared)
        self._name = name
        self._positional: list[str] = []
        self._required: set[str] = set()
        hints: dict[str, Any] = {}
        self._rest: Codec | None = None
        self._dump_rest: Converter = unexpected
        self._load_rest: Converter = unexpected
        for parameter in signature.parameters.values():
            hint = resolve(parameter.annotation, namespace)
            if parameter.kind is parameter.VAR_KEYWORD:
                self._rest = Codec(hint)
                self._dump_rest, self._load_rest = self._rest.dump, self._rest.load
                continue
            hints[parameter.name] = Optional[hint] if parameter.default is None else hint  # noqa: UP045
            if parameter.kind is parameter.POSITIONAL_OR_KEYWORD:
                self._positional.append(parameter.name)
            if parameter.default is parameter.empty:
                self._required.add(parameter.name)
        self._codecs = codecs = {name: Codec(hint) for name, hint in hints.items()}
        self._dump = {name: codec.dump for name, codec in codecs.items()}
        self._load = {name: codec.load for name, codec in codecs.items()}
        self._result = Codec(resolve(signature.return_annotation, namespace))

    def encode_arguments(self, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Payload:
        members = dict(zip(self._positional, args, strict=False))
        if len(members) < len(args):
            raise self._misfit(f"it takes {len(members)} positional arguments, but got {len(args)}")
        if twice := members.keys() & kwargs.keys():
            raise self._misfit(f"{', '.join(sorted(twice))} is given twice")
        members |= kwargs
        if members.keys() >= self._required and self._are_plain(members):
            return Payload(_payload(self._name, members), _flat_members(tuple(members)))
        written = self._convert(members, self._dump, self._dump_rest)
        plain = {name: one.json for name, one in written.items()}
        data = _payload(self._name, plain)
        typed = [name for name, one in written.items() if one.json is not members[name]]
        if all(self._codec(name).names_only_json for name in typed):
            return Payload(data, _flat_members(tuple(plain)))
        tree: _members.Tree = {name: {} for name in plain}
        for name in typed:
            _members.add_declared(tree[name], members[name], plain[name], self._codec(name).hints)
        marks = (mark.within(name, name) for name, one in written.items() for mark in one.marks)
        headers = _members.to_headers(tree) | _marks.to_headers(marks, plain, f"The arguments of {self._name}")
        return Payload(data, headers)

    def _are_plain(self, members: Mapping[str, Any]) -> bool:
        for name, value in members.items():
            if (codec := self._codecs.get(name)) is None or type(value) not in codec.plain_types:
                return False
        return True

    def decode_arguments(
        self, members: Mapping[str, Any], headers: Mapping[str, Any], ignores: Sequence[_members.Path] = ()
    ) -> Arguments:
        """Raises TypeError if the arguments do not fit for another reason than a surplus member."""
        try:
            listed, marks = _members.from_headers(headers), _marks.from_headers(headers, members)
        except TypeError as error:
            raise self._misfit(str(error)) from None
        hints = {name: self._codec(name).hints for name in marks if name is not None}
        zoned = {name: _marks.with_zones(members[name], hints[name], marks[name]) for name in hints}
        values, surplus = self._load_known({**members, **zoned})
        for name in hints.keys() & values.keys():
            try:
                values[name] = _marks.apply(values[name], members[name], hints[name], marks[name])
            except ValueError as error:
                raise self._misfit(f"{name}: {error}") from None
        if any(listed.values()) or not listed.keys() <= values.keys():
            surplus += map(_members.path_of, _members.surplus(listed, [self._holder(values)], only_forbidden=False))
        surplus = [path for path in surplus if not any(_members.is_ignored(path, one) for one in ignores)]
        for name, *inner in ignores:
            if not inner and name not in self._codecs:
                values.pop(name, None)  # It would otherwise reach **kwargs.
        return Arguments(values, _members.explanation(self._name, surplus) if surplus else None)

    def _load_known(self, members: Mapping[str, Any]) -> tuple[dict[str, Any], list[_members.Path]]:
        """Also returns the paths of the members that had to be dropped, because a class or the function lacks them."""
        try:
            return self._convert(members, self._load, self._load_rest), []
        except TypeError:
            with DROPS_UNKNOWN.set(True):
                known = members if self._rest else known_members(members, self._codecs)
                values = self._convert(known, self._load, self._load_rest)
            if dropped := list(_members.surplus(members, [self._holder(values)], only_forbidden=True)):
                # That reading has also dropped members which a model allows, so it only serves to find the surplus.
                values = self._convert(_members.without(members, dropped), self._load, self._load_rest)
                return values, list(map(_members.path_of, dropped))
            raise

    def _holder(self, values: Mapping[str, Any]) -> _members.Holder:
        members = {name: (values.get(name), self._codec(name).hints) for name in (*self._codecs, *values)}
        return _members.Holder(members, "allow" if self._rest else "forbid")

    def encode_result(self, result: Any) -> bytes:
        """The work is done by now, so a result whose type changes is kept. Only one that loses data is refused."""
        try:
            written, _, change = self._result.try_out(result, is_result=True)
        except (TypeError, ValueError) as error:
            raise TypeError(f"The result cannot be encoded: {error}") from None
        if change and change.is_loss:
            raise TypeError(f"The result would not arrive as it was returned: {change.text}")
        if change:
            log.warning("The result of %s does not fit its annotation, but is kept: %s", self._name, change.text)
        return written_to_json(written, "The result", RESULT_MAX_BYTES)

    def decode_result(self, result: Any) -> Any:
        try:
            return self._result.load(result)
        except (TypeError, ValueError) as error:
            log.warning("The result of %s does not fit its annotation, and is left as it is: %s", self._name, error)
            return result

    def _codec(self, name: str) -> Codec:
        return self._codecs.get(name) or self._rest or PLAIN

    def _convert(
        self, members: Mapping[str, Any], converters: Mapping[str, Converter], rest: Converter
    ) -> dict[str, Any]:
        try:
            converted = convert_members(members, converters, rest)
        except TypeError as error:
            raise self._misfit(str(error)) from None
        if not converted.keys() >= self._required:
            raise self._misfit(f"{', '.join(sorted(self._required - converted.keys()))} is missing")
        return converted

    def _misfit(self, problem: str) -> TypeError:
        return TypeError(f"The arguments do not fit the task {self._name}: {problem}")


def encode_plain_arguments(task: str, arguments: Mapping[str, Any]) -> Payload:
    """Encodes the arguments of a task whose function this program does not have."""
    if not all(isinstance(name, str) for name in arguments):
        raise TypeError(f"The names of the arguments of {task} must be texts.")
    written = convert_members(arguments, {}, PLAIN.dump)
    return Payload(_payload(task, {name: one.json for name, one in written.items()}), {})


@functools.lru_cache(1_024)
def _flat_members(names: tuple[str, ...]) -> Mapping[str, str]:
    """Most jobs have only parameters without members of their own, and the same ones each time."""
    return _members.to_headers({name: {} for name in names})


def _payload(task: str, members: dict[str, Any]) -> bytes:
    # The server recognises a repeat by its bytes, which must not depend on the order of keyword arguments.
    return written_to_json(dict(sorted(members.items())), f"The arguments of {task}", ARGUMENTS_MAX_BYTES)


def check_parameters(task: str, function: Callable[..., Any]) -> None:
    for parameter in bare_signature(function).parameters.values():
        if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.VAR_POSITIONAL):
            raise TypeError(f"A job names its arguments, so the task {task} cannot have the parameter {parameter}.")


def bare_signature(function: Callable[..., Any], follow_wrapped: bool = True) -> inspect.Signature:
    """Returns a signature to bind arguments with. It leaves a plain function's annotations unevaluated.

    In each of its formats, `inspect.signature` would run the lazy imports that they name, which may be circular.
    """
    if follow_wrapped:
        function = inspect.unwrap(function, stop=lambda one: hasattr(one, "__signature__") or inspect.ismethod(one))
    if isinstance(function, types.FunctionType) and not hasattr(function, "__signature__"):
        function = types.FunctionType(
            function.__code__, {}, None, function.__defaults__, function.__closure__, function.__kwdefaults__
        )
    format = annotationlib.Format.FORWARDREF
    return inspect.signature(function, follow_wrapped=follow_wrapped, annotation_format=format)
