# SPDX-License-Identifier: Apache-2.0
"""What an application's tests use."""

import asyncio
import shlex
from datetime import UTC, datetime, timedelta

import freezegun
import pytest

import keptlog
from keptlog.testing import dev_server


def test_drain_async_runs_async_handlers_on_the_tests_loop(keptlog_server, queue):
    plain = queue.task(name="plain")(lambda: "plain")

    @queue.task
    async def ask(n: int) -> str:
        if keptlog.current_job().delivery_count == 1:
            raise SystemExit
        await questions.put(asyncio.get_running_loop())
        return (await plain.send_async()).id

    async def main():
        job = await ask.send_async(1)
        question = asyncio.ensure_future(questions.get())
        await keptlog_server.drain_async(queue, retries=True)
        assert question.result() is asyncio.get_running_loop()
        assert await queue.job(await job.result_async(0)).result_async(0) == "plain"

    questions = asyncio.Queue()
    asyncio.run(main())


def test_jobs_are_sent_and_drained_under_freezegun(keptlog_server, queue):
    @queue.task
    def tomorrow(at: datetime) -> datetime:
        return at + timedelta(days=1)

    with freezegun.freeze_time("2020-02-28"):
        job = tomorrow.with_options(at=datetime.now(UTC)).send(datetime.now(UTC))
        keptlog_server.drain(queue)

        assert job.result(0) == datetime(2020, 2, 29, tzinfo=UTC)


@pytest.mark.parametrize("spell", [str, lambda path: f"sh {shlex.quote(str(path))}"], ids=["path", "command line"])
def test_the_command_may_be_a_path_with_spaces_or_a_command_line(tmp_path, monkeypatch, spell):
    script = tmp_path / "Anna's own keptlog"
    script.write_text('#!/bin/sh\necho "KEPTLOG_CLIENT_URL=$1"\nexec sleep 60\n')
    script.chmod(0o755)
    monkeypatch.delenv("KEPTLOG_TEST_URL", raising=False)
    monkeypatch.setenv("KEPTLOG_TEST_COMMAND", spell(script))

    with dev_server() as url:
        assert url == "dev"
