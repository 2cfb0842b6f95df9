# SPDX-License-Identifier: Apache-2.0
"""A project with the outbox. It uses PostgreSQL if the PG* variables name one."""

import os

if "PGDATABASE" in os.environ:
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}
    database["OPTIONS"] = {"pool": True}
else:
    database = {"ENGINE": "django.db.backends.sqlite3", "NAME": os.environ["STORE_DATABASE"]}

ALLOWED_HOSTS = ["*"]
SECRET_KEY = "only for tests"
ROOT_URLCONF = "store.views"
INSTALLED_APPS = ["keptlog.django", "keptlog.django.outbox", "store"]
DATABASES = {
    "default": database | {"ATOMIC_REQUESTS": True},
    "other": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"},
}
TASKS = {"default": {"BACKEND": "keptlog.django.KeptlogBackend"}}
