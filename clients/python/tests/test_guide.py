# SPDX-License-Identifier: Apache-2.0
"""The Python of the guides and of examples/python, as a reader follows it."""

import ast
import contextlib
import importlib.metadata
import os
import re
import subprocess
import sys
import types
import uuid

import fastapi.testclient
import pytest
from support import APPS, PATIENCE, TOP, eventually, program, working

import keptlog

EXAMPLE = TOP / "examples/python"


def blocks(page, language="python"):
    return re.findall(rf"^```{language}\n(.*?)^```", (TOP / "docs" / page).read_text(), re.DOTALL | re.MULTILINE)


def run(*arguments, cwd, **variables):
    command = [sys.executable, *arguments]
    ended = subprocess.run(
        command, cwd=cwd, env=os.environ | variables, capture_output=True, timeout=PATIENCE, check=False
    )
    assert ended.returncode == 0, (ended.stdout + ended.stderr).decode()
    return ended.stdout.decode()


def test_the_first_job(keptlog_server, tmp_path):
    (tmp_path / "first.py").write_text(blocks("python.md")[0])

    with program("-m", "keptlog", "first:sums", cwd=tmp_path):
        assert run("first.py", cwd=tmp_path).endswith(" 5\n")


def test_a_program_with_the_names_that_must_not_change(keptlog_server):
    with program("-m", "keptlog", "photos:photos", "--concurrency", "8"):
        assert run("photos.py", cwd=APPS).endswith(" {'url': 'cat.png?w=200'}\ndone\n")


def test_a_program_with_batches_names_schedules_and_admin_calls(keptlog_server):
    with program("-m", "keptlog", "tasks:urgent", "tasks:docs", cwd=APPS / "documents"):
        batch, schedules, jobs, changed = run("tasks.py", cwd=APPS / "documents").splitlines()
        pages = [f"page {page}" for page in range(40)]
        assert batch.startswith(f"{', '.join(pages)} {pages} ")
        assert (sorted(ast.literal_eval(schedules)), changed) == (["acme", "nightly"], "0 0")
        assert jobs.startswith("0 [] [WorkerStatus(")
        eventually(lambda: keptlog.Queue("urgent").counts().done == 1)


def execute(code, names):
    exec(code, names)  # noqa: S102 - The code is the guide's own.


@pytest.fixture
def tasks(keptlog_server, monkeypatch):
    """The example's module `tasks`, without its pauses."""
    module = types.ModuleType("tasks")
    monkeypatch.setitem(sys.modules, "tasks", module)
    execute((EXAMPLE / "tasks.py").read_text().replace("time.sleep(0.2)", "pass"), vars(module))
    return module


@pytest.mark.parametrize(
    ("page", "output"),
    [
        ("job-status.md", r"Report\(customer='acme', pages=3\)\ndone None"),
        ("later.md", "skipped"),
        ("unique-jobs.md", "scheduled"),
        ("batches.md", r"\[Report\(customer='acme', pages=3\), Report\(customer='globex', pages=3\)\] 6"),
        ("recurring.md", r"\('acme', datetime.datetime\("),
        ("pacing.md", "acme"),
    ],
)
def test_a_guide_for_one_task(tasks, capsys, page, output):
    for block in blocks(page):
        if block not in (EXAMPLE / "tasks.py").read_text():
            with working(tasks.reports) if "timeout=" in block else contextlib.nullcontext():
                execute(block, vars(tasks))

    assert re.search(output, capsys.readouterr().out)


def test_the_task_with_its_own_retries(keptlog_server, tasks, capsys):
    for block in blocks("failed-jobs.md"):
        execute(block.replace(": ...", ": raise ConnectionError(customer)"), vars(tasks))

    keptlog_server.drain(tasks.reports)

    assert tasks.job.status().state == "dead"
    assert "acme was not charged: ConnectionError" in capsys.readouterr().out


def test_the_hook_at_the_send_and_the_inline_mode(tasks):
    tenants = []

    @tasks.reports.around
    def note_the_tenant(job):
        tenants.append(job.headers["tenant"])
        yield

    execute(blocks("hooks.md")[0], vars(tasks))
    execute(blocks("testing-tasks.md")[1], vars(tasks))

    assert tenants == ["acme"]


def test_the_recipe_for_an_admin_page(keptlog_server, tasks):
    execute(blocks("admin-page.md")[0], recipe := {})
    app = fastapi.FastAPI()
    app.include_router(recipe["router"])
    browser = fastapi.testclient.TestClient(app)
    first, *_ = (tasks.render.send("acme", 5_000) for _ in range(5))
    keptlog_server.drain(tasks.reports)

    page = browser.get("/admin/").json()
    assert (page["counts"]["dead"], page["dead"][0]["reason"]) == (5, "A report can have at most 1000 pages.")
    assert browser.post("/admin/retry", json=[first.id]).json() == {"retried": 1}
    assert browser.post("/admin/retry-all?task=render").json() == {"retried": 4}
    browser.post("/admin/paused?paused=true").raise_for_status()
    assert tasks.reports.counts().paused


def test_the_guides_quote_the_example():
    assert blocks("python.md")[1] in (EXAMPLE / "tasks.py").read_text()
    assert blocks("testing-tasks.md")[0] in (EXAMPLE / "test_app.py").read_text()


def test_the_example_passes_its_tests(keptlog_url):
    assert "5 passed" in run("-m", "pytest", "-p", "no:cacheprovider", cwd=EXAMPLE, KEPTLOG_TEST_URL=keptlog_url)


def test_the_user_for_production_can_do_everything(api, keptlog_server, own_clients):
    token = f"kpt_{uuid.uuid4().hex}"
    text = blocks("workers.md", "yaml")[0]
    text = text.replace(" tasks:", f" {api.stream}:").replace(" reports:", f" user-{api.stream}:")
    api.call("POST", "/definitions", {"text": text, "variables": {"REPORTS_TOKEN": token}})
    queue = keptlog.Queue("reports", client=keptlog.Client(token=token))

    job = queue.task(name="t")(lambda: 1).send()
    keptlog_server.drain(queue)

    assert queue.job(job.id).result() == 1


def test_the_library_has_the_servers_version():
    version = importlib.metadata.version("keptlog")

    assert f"\n  <version>{version}</version>" in (TOP / "pom.xml").read_text()
    assert f"keptlog-{version}-py3" in (TOP / "docs/reference/python.md").read_text()


def test_no_page_installs_the_library_by_its_name():
    for page in (TOP / "README.md", *(TOP / "docs").rglob("*.md"), *(TOP / "examples").glob("*.md")):
        assert not re.search(r"(pip install|uv add|poetry add)( -\S+)* keptlog\b(?!-)", page.read_text()), page
