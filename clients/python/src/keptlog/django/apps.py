# SPDX-License-Identifier: Apache-2.0
from django.apps import AppConfig


class KeptlogConfig(AppConfig):
    name = "keptlog.django"
    label = "keptlog"
    verbose_name = "Keptlog"
