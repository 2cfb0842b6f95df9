# SPDX-License-Identifier: Apache-2.0
"""docs/python.md and examples/python, as a reader follows them."""

import importlib.metadata
import os
import re
import subprocess
import sys
import uuid

import pytest
from support import APPS, PATIENCE, TOP, program

import keptlog

GUIDE = (TOP / "docs/python.md").read_text()
EXAMPLE = TOP / "examples/python"


def blocks(language):
    return re.findall(rf"^```{language}\n(.*?)^```", GUIDE, re.DOTALL | re.MULTILINE)


def run(*arguments, cwd, **variables):
    command = [sys.executable, *arguments]
    ended = subprocess.run(
        command, cwd=cwd, env=os.environ | variables, capture_output=True, timeout=PATIENCE, check=False
    )
    assert ended.returncode == 0, (ended.stdout + ended.stderr).decode()
    return ended.stdout.decode()


def test_the_first_job(keptlog_server, tmp_path):
    (tmp_path / "first.py").write_text(blocks("python")[0])

    with program("-m", "keptlog", "first:sums", cwd=tmp_path):
        assert run("first.py", cwd=tmp_path).endswith(" 5\n")


def test_a_program_with_the_names_that_must_not_change(keptlog_server):
    with program("-m", "keptlog", "photos:photos", "--concurrency", "8"):
        assert run("photos.py", cwd=APPS).endswith(" {'url': 'cat.png?w=200'}\ndone\n")


@pytest.mark.parametrize("file", ["tasks.py", "app.py", "test_app.py"])
def test_the_guide_quotes_the_example(file):
    assert (EXAMPLE / file).read_text().partition("\n")[2] in blocks("python")


def test_the_example_passes_its_tests(keptlog_url):
    assert "2 passed" in run("-m", "pytest", "-p", "no:cacheprovider", cwd=EXAMPLE, KEPTLOG_TEST_URL=keptlog_url)


def test_the_user_for_production_can_do_everything(api, keptlog_server, own_clients):
    token = f"kpt_{uuid.uuid4().hex}"
    text = blocks("yaml")[0].replace(" tasks:", f" {api.stream}:").replace(" reports:", f" user-{api.stream}:")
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
