# SPDX-License-Identifier: Apache-2.0
"""The project's own tests. Django's runner runs them."""

import os

from asgiref.sync import sync_to_async
from django.db import transaction
from django.tasks import default_task_backend
from django.test import TestCase, TransactionTestCase

import keptlog.testing

from .tasks import mail, orders, pack, ship, shipped


class WithKeptlog:
    def setUp(self):
        self.keptlog = self.enterContext(keptlog.testing.isolated(os.environ["KEPTLOG_CLIENT_URL"]))
        shipped.clear()

    def test_a_request_sends_its_jobs_unless_it_fails(self):
        with self.assertRaises(ZeroDivisionError), self.assertLogs("django.request"):
            self.client.post("/orders/broken")
        job, result = self.client.post("/orders/tea").text.split()
        assert (orders.job(job).status().state, mail.get_result(result).status) == ("ready", "READY")

        self.keptlog.drain(orders, *default_task_backend.worker_queues())

        assert (shipped, orders.job(job).result(), mail.get_result(result).return_value) == (["tea"], "tea", "TEA")

    def test_drain_also_runs_what_handlers_send_in_their_transactions(self):
        job = pack.send("tea")
        self.keptlog.drain(orders)
        assert orders.job(job.result()).result() == "tea"

    def test_a_call_outside_a_block_is_direct_as_in_production(self):
        assert ship.with_options(idempotency_key="7", unique="a").send("tea").id
        assert ship.cancel_waiting("a") == 1

    def test_a_job_of_an_earlier_block_can_be_cancelled(self):
        with transaction.atomic():
            job = ship.send("tea")
        assert job.cancel().state == "skipped"
        self.keptlog.drain(orders)
        assert shipped == []

    def test_inline_jobs_run_at_once(self):
        with keptlog.inline(), transaction.atomic():
            assert (orders.job(pack.send("tea").result()).result(), mail.enqueue("tea").return_value) == ("tea", "TEA")

    async def test_an_async_test_drains_too(self):
        await sync_to_async(transaction.atomic(ship.send))("tea")
        await self.keptlog.drain_async(orders)
        assert shipped == ["tea"]


class NeverCommits(WithKeptlog, TestCase):
    pass


class Commits(WithKeptlog, TransactionTestCase):
    pass
