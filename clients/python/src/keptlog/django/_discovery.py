# SPDX-License-Identifier: Apache-2.0
"""Imports a project's modules of tasks. It needs no `django.tasks`."""

import importlib
import pkgutil
import re
import sys
from collections.abc import Iterator
from types import LazyImportType, ModuleType

from django.apps import apps
from django.utils.module_loading import autodiscover_modules

from .._transport import log


def import_task_modules(imports: tuple[str, ...] = (), eagerly: bool = True) -> list[ModuleType]:
    """Returns the apps' `tasks` modules, those in `imports`, and the submodules of both.

    With `eagerly`, it also carries out their lazy imports, because any of those may bring a task.
    """
    autodiscover_modules("tasks")
    roots = [name for app in apps.get_app_configs() if (name := f"{app.name}.tasks") in sys.modules]
    modules = [module for name in (*roots, *imports) for module in _with_submodules(name)]
    if eagerly:
        for module in modules:
            _resolve_lazy_imports(module)
    return modules


def _resolve_lazy_imports(module: ModuleType) -> None:
    for name in [name for name, member in vars(module).items() if type(member) is LazyImportType]:
        if type(package := _resolved(f"{module.__name__}:{name}")) is ModuleType:
            # `lazy import shop.jobs` binds only `shop`, and leaves the submodule pending.
            for pending in sorted(sys.lazy_modules):
                if pending.startswith(f"{package.__name__}."):
                    _resolved(pending)


def _resolved(name: str) -> object:
    try:
        return pkgutil.resolve_name(name)
    except Exception as error:  # noqa: BLE001 - The import may be lazy because only some machines can do it.
        log.warning("The lazy import of %s has failed, so it brings no task. %r", name, error)
        return None


def _with_submodules(name: str) -> Iterator[ModuleType]:
    """Imports a whole package but for its tests, so that each process finds the same tasks, whatever it has loaded."""
    module = importlib.import_module(name)
    yield module
    for found in pkgutil.iter_modules(getattr(module, "__path__", [])):
        if not re.fullmatch(r"__main__|conftest|tests?|test_.*", found.name):
            yield from _with_submodules(f"{name}.{found.name}")
