# SPDX-License-Identifier: Apache-2.0
"""The annotations that the manual's table lacks, and that are therefore left to Pydantic."""

import contextlib
import inspect
import typing
from typing import Any

import pydantic
from pydantic.fields import FieldInfo


def rules_of(hint: Any) -> list[Any]:
    """Returns the metadata of an `Annotated` that Pydantic acts on, such as the lower bound of `PositiveInt`."""
    if typing.get_origin(hint) is not typing.Annotated:
        return []
    metadata = (one for given in hint.__metadata__ for one in (given.metadata if type(given) is FieldInfo else [given]))
    return [one for one in metadata if _has_own_schema(one) or _is_constraint(one)]


def has_own_json(hint: Any) -> bool:
    """Says whether an `Annotated` may read or write another JSON than its type does. Otherwise it only checks."""
    return any(_has_own_schema(one) and not isinstance(one, pydantic.AfterValidator) for one in rules_of(hint))


def adapter_of(hint: Any) -> pydantic.TypeAdapter[Any] | None:
    """Returns None if Pydantic does not know the type, so that its values travel as plain JSON."""
    kind = typing.get_origin(hint) or hint
    if kind in (Any, object, type) or inspect.isabstract(kind) or typing.is_protocol(kind):
        return None
    lenient = [pydantic.ConfigDict(arbitrary_types_allowed=True)] if kind is typing.Annotated else []
    for config in (None, *lenient):
        with contextlib.suppress(pydantic.PydanticUserError, NameError, ImportError):
            if (adapter := pydantic.TypeAdapter(hint, config=config)).pydantic_complete:
                return adapter
    return None


def _has_own_schema(metadata: Any) -> bool:
    return hasattr(metadata, "__get_pydantic_core_schema__")


def _is_constraint(metadata: Any) -> bool:
    packages = {base.__module__.partition(".")[0] for base in type(metadata).__mro__}
    return not packages.isdisjoint(("annotated_types", "pydantic"))
