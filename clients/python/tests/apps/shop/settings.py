# SPDX-License-Identifier: Apache-2.0
import os

INSTALLED_APPS = ["keptlog.django", "post", "shop"]
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": os.environ["SHOP_DATABASE"]}}
TASKS = {
    "default": {
        "BACKEND": "keptlog.django.KeptlogBackend",
        "QUEUES": ["urgent", "default"],
        "OPTIONS": {
            "around": ["shop.queues.hook"],
            "before_send": ["shop.queues.add_tenant"],
            "ignores": {"shop.tasks.add": ["removed"]},
            "imports": ["shop.reports"],
            "queue_options": {"default": {"max_deliveries": 2, "backoff": "1h"}},
        },
    }
}
