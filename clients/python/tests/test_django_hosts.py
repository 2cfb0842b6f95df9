# SPDX-License-Identifier: Apache-2.0
"""The worker command in projects that import lazily, or whose Django has no django.tasks."""

import subprocess

import pytest
from support import PATIENCE, eventually, program

import keptlog

MANAGE = """
import sys
{first}
from django.conf import settings
from django.core.management import execute_from_command_line
backend = {{"BACKEND": "keptlog.django.KeptlogBackend"}}
settings.configure(INSTALLED_APPS=["keptlog.django", "app"], TASKS={{"default": backend}})
execute_from_command_line(sys.argv)
"""
QUEUES = "import keptlog\nqueue = keptlog.Queue('own')"
OWN_TASK = "from app.queues import queue\nqueue.task(name='own')(lambda: 'own')"
DJANGO_TASK = "from django.tasks import task\n@task\ndef late(): return 'late'"


@pytest.fixture
def manage(keptlog_server, tmp_path):
    def start(*arguments, first="", **modules):
        (tmp_path / "manage.py").write_text(MANAGE.format(first=first))
        (tmp_path / "app").mkdir(exist_ok=True)
        for name, text in ({"__init__": "", "queues": QUEUES} | modules).items():
            (tmp_path / "app" / f"{name}.py").write_text(text)
        return program("manage.py", *arguments, cwd=tmp_path, stderr=subprocess.PIPE, text=True)

    return start


def result_of(job, worker):
    eventually(lambda: worker.poll() is not None or job.status().state != "ready")
    assert worker.poll() is None, worker.stderr.read()
    return job.result(PATIENCE)


def test_the_worker_finds_tasks_behind_lazy_imports(manage):
    tasks = "lazy import not_installed\nlazy import app.own\nlazy import app.queues\nlazy from app.late import late"
    jobs = [keptlog.Queue("default").send("app.late.late"), keptlog.Queue("own").send("own")]

    with manage("keptlog_worker", "default", "app.queues:queue", tasks=tasks, own=OWN_TASK, late=DJANGO_TASK) as worker:
        assert [result_of(job, worker) for job in jobs] == ["late", "own"]


def test_a_sender_carries_out_lazy_imports_only_to_find_its_task(manage):
    tasks = DJANGO_TASK.replace("late", "early") + "\nlazy from app.late import late"
    code = (
        "import sys, app.tasks; app.tasks.early.enqueue(); assert 'app.late' not in sys.modules; "
        "import app.late; app.late.late.enqueue()"
    )

    with manage("shell", "-c", code, tasks=tasks, late=DJANGO_TASK) as sender:
        assert (sender.communicate(timeout=PATIENCE)[1], sender.returncode) == ("", 0)


def test_own_queues_need_no_django_tasks(manage):
    project = {"first": "sys.modules['django.tasks'] = None", "tasks": OWN_TASK}

    with manage("keptlog_worker", "app.queues:queue", **project) as worker:
        assert result_of(keptlog.Queue("own").send("own"), worker) == "own"
    with manage("keptlog_worker", **project) as worker:
        assert "has no django.tasks" in worker.communicate(timeout=PATIENCE)[1]
