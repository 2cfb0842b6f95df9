# SPDX-License-Identifier: Apache-2.0
import asyncio
import functools
import time
from typing import TYPE_CHECKING

from asgiref.sync import sync_to_async
from django.db import connection
from django.tasks import task

import keptlog
from shop.queues import hooked, orders

if TYPE_CHECKING:
    from numbers import Number


@task
def add(a, b=0):
    return a + b


@task(queue_name="urgent", takes_context=True)
async def describe(context):
    return [context.attempt, context.task_result.id]


@task
def fail():
    raise KeyError("customer")


@task
def query():
    was_closed = connection.connection is None
    with connection.cursor() as cursor:
        cursor.execute("SELECT 1")
    return was_closed


@orders.task
def plain_query() -> bool:
    return query.call()


@orders.task
async def async_query() -> bool:
    return await sync_to_async(query.call)()


@task
def unstorable():
    return object()


@task
def oversleep():
    time.sleep(600)


@task
async def oversleep_async():
    try:
        await asyncio.sleep(600)
    finally:
        hooked.append("cancelled")


@task
def overrun():
    while not keptlog.current_job()._stop.is_requested:
        time.sleep(0.01)
    return "charged"


def with_currency(function):
    return functools.wraps(function)(lambda *args: function("EUR", *args))


@task
@with_currency
def price(currency, cents):
    return f"{cents} {currency}"


@task
def double(number: Number) -> Number:
    return 2 * number
