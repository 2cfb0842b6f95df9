# SPDX-License-Identifier: Apache-2.0
from django.tasks import task


@task
def report():
    return "report"
