# SPDX-License-Identifier: Apache-2.0
from django.db import transaction
from django.tasks import task

import keptlog

orders = keptlog.Queue("orders")
shipped = []


@orders.task
def ship(order):
    shipped.append(order)
    return order


@orders.task
@transaction.atomic
def pack(order):
    return ship.send(order).id


@task
def mail(text):
    return text.upper()
