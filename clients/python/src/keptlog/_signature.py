# SPDX-License-Identifier: Apache-2.0
"""The arguments and the result of a task's function on the wire."""

import annotationlib
import inspect
import types
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Optional

from ._codec import PLAIN, Codec, Converter, convert_members, unexpected, written_to_json
from ._hints import resolve, type_parameters
from ._transport import log

ARGUMENTS_MAX_BYTES = 1 << 20
RESULT_MAX_BYTES = 64 << 10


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
        self._dump_rest: Converter = unexpected
        self._load_rest: Converter = unexpected
        for parameter in signature.parameters.values():
            hint = resolve(parameter.annotation, namespace)
            if parameter.kind is parameter.VAR_KEYWORD:
                rest = Codec(hint)
                self._dump_rest, self._load_rest = rest.dump, rest.load_whole
                continue
            hints[parameter.name] = Optional[hint] if parameter.default is None else hint  # noqa: UP045
            if parameter.kind is parameter.POSITIONAL_OR_KEYWORD:
                self._positional.append(parameter.name)
            if parameter.default is parameter.empty:
                self._required.add(parameter.name)
        codecs = {name: Codec(hint) for name, hint in hints.items()}
        self._dump = {name: codec.dump for name, codec in codecs.items()}
        self._load = {name: codec.load_whole for name, codec in codecs.items()}
        self._result = Codec(resolve(signature.return_annotation, namespace))

    def encode_arguments(self, args: Sequence[Any], kwargs: Mapping[str, Any]) -> bytes:
        members = dict(zip(self._positional, args, strict=False))
        if len(members) < len(args):
            raise self._misfit(f"it takes {len(members)} positional arguments, but got {len(args)}")
        if twice := members.keys() & kwargs.keys():
            raise self._misfit(f"{', '.join(sorted(twice))} is given twice")
        members = self._convert({**members, **kwargs}, self._dump, self._dump_rest)
        return _payload(self._name, members)

    def decode_arguments(self, members: Mapping[str, Any]) -> dict[str, Any]:
        return self._convert(members, self._load, self._load_rest)

    def encode_result(self, result: Any) -> bytes:
        """The work is done by now, so a result whose type changes is kept. Only one that loses data is refused."""
        try:
            written, change = self._result.try_out(result)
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


def encode_plain_arguments(task: str, arguments: Mapping[str, Any]) -> bytes:
    """Encodes the arguments of a task whose function this program does not have."""
    if not all(isinstance(name, str) for name in arguments):
        raise TypeError(f"The names of the arguments of {task} must be texts.")
    return _payload(task, convert_members(arguments, {}, PLAIN.dump))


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
