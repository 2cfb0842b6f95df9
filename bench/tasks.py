#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures the task libraries beside their peers, or beside the last release.

    bench/tasks.py LANGUAGE [--tables times rates] [--sizes 1 0.2] [--rounds 3]
    bench/tasks.py --baseline [LANGUAGE…] [--short]

Keptlog syncs every job, acknowledgement and result. The table "times" has the work that applications do, such as jobs that wait or fail, beside
the fastest peer on a Redis with "appendfsync always". Each of its loads gets a new queue, and runs once for each of the sizes. The table "rates"
has jobs that return at once, beside all peers, and also on a Redis with "everysec". Java's peers run on a PostgreSQL that syncs, and both are in
both tables.

Each table is printed twice. "Cold" is one round on servers that have just started. Keptlog then gets a warm-up for its JIT compiler, as does
each of Java's peers. "Warm" has the medians of the further rounds, in which the sides take turns.
A ratio compares Keptlog with the best peer of the same round.

With --baseline, the only peer is the last release, which checks/upgrade.sh builds from the repository's history. Each library runs its main
loads against the server of its own release, and the command fails if the median ratio of a row has lost more than a tenth. Such a row first gets
twice as many further rounds, so that one disturbance does not decide. Both servers run from their jars, without an ahead-of-time cache.
If the last release has no tasks in Java, both sides use the producer and the plain worker instead.

Each side is a program that gets its name as an argument, and a peer also gets REDIS_URL or the PG* variables. It reads lines of the form
"LOAD AMOUNT", and answers each with one number, or with NaN if it lacks the feature. For "times", the amount is a number of jobs, and the answer is in
milliseconds. For "rates", the amount is in seconds.

Needs target/keptlog.jar and an otherwise idle machine. The peers need redis-server on the PATH or, for Java, Maven and PostgreSQL's programs.
Beside them, KEPTLOG_TEST_COMMAND names another launcher than bin/keptlog. --baseline needs only Git and Maven.
"""
import argparse
import contextlib
import math
import os
import runpy
import shlex
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import zipfile
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import kafka
import run

TOP = Path(__file__).resolve().parent.parent
# The server would take this variable for a misspelled setting.
LAUNCHER = shlex.split(os.environ.pop("KEPTLOG_TEST_COMMAND", "")) or [str(TOP / "bin/keptlog")]
SYNCS = ("always", "everysec")
START_SECONDS = 120
BASELINE = "last release"
# The share of the last release's speed that each row must keep.
SPEED_MIN = 0.9
# The libraries in the server's jar that the Java client needs.
JAVA_CLIENT_NEEDS = ("jackson-core-3", "jackson-databind-3", "jackson-annotations", "httpcore5", "lz4-java", "zstd-jni", "jspecify")


class Load(NamedTuple):
    name: str
    title: str
    amount: float
    # The ratio that Keptlog should reach against the best peer that syncs, or a note.
    aim: str = ""
    is_rate: bool = False


# The figures of one round, by the side's title and the load.
Round = dict[str, dict[Load, float]]


class Build(NamedTuple):
    """A version of the libraries and the server."""

    tree: Path
    jar: Path
    needs_peers: bool = False
    uses_java_tasks: bool = True

    def launcher(self) -> list[str]:
        return [run.JAVA, f"@{self.tree}/src/packaging/jvm.options", "-jar", str(self.jar)]


CHECKOUT = Build(TOP, TOP / "target/keptlog.jar", needs_peers=True)


class Language(NamedTuple):
    # Installs what the measured programs need, and returns the command that starts one. It may get a Build as the argument "build".
    install: Callable[..., list[str]]
    # On Redis, the first peer is the fastest, and the only one in the table "times".
    peers: tuple[str, ...]
    times: tuple[Load, ...]
    senders: int
    # The loads of the table "times" that --baseline compares.
    main: tuple[str, ...]
    on_postgres: bool = False
    # The aims for the table "rates", each after the name of its load.
    aims: tuple[tuple[str, str], ...] = ()


def install_python(program: str = "tasks_python.py", peers: tuple[str, ...] = ("celery[redis]==5.7.0", "dramatiq[redis]==2.2.1"),
                   build: Build = CHECKOUT) -> list[str]:
    python = build.tree / "target/bench-python/bin/python"
    if not python.exists():
        subprocess.run([sys.executable, "-m", "venv", python.parent.parent], check=True)
    packages = [str(build.tree / "clients/python"), *(peers if build.needs_peers else ())]
    subprocess.run([python, "-m", "pip", "install", "-q", "--disable-pip-version-check", "-e", *packages], check=True)
    return [str(python), str(TOP / "bench" / program)]


def install_typescript(program: str = "tasks_typescript.mjs", peers: tuple[str, ...] = ("bullmq@6.9.0", "ioredis@6.2.0"),
                       build: Build = CHECKOUT) -> list[str]:
    home, library = build.tree / "target/bench-typescript", build.tree / "clients/typescript"
    home.mkdir(parents=True, exist_ok=True)
    subprocess.run([build.tree / "checks/typescript.sh", "install"], check=True)
    subprocess.run(["node", library / "build.js"], check=True)
    packages = [str(library), *(peers if build.needs_peers else ())]
    subprocess.run(["npm", "install", "--prefix", home, "--ignore-scripts", "--no-audit", "--no-fund", "--silent", *packages], check=True)
    # The program finds these packages only if it lies beside them.
    return ["node", str(shutil.copy(TOP / "bench" / program, home))]


def install_java(program: str = "TaskLoads", build: Build = CHECKOUT) -> list[str]:
    """Compiles the loads with the client of the build's jar."""
    home = build.tree / "target/bench-java"
    if home.exists():
        shutil.rmtree(home)
    with zipfile.ZipFile(build.jar) as jar:
        jar.extractall(home, [name for name in jar.namelist() if "/io/keptlog/client/" in name or Path(name).name.startswith(JAVA_CLIENT_NEEDS)])
    classes = home / "BOOT-INF/classes"
    class_path = f"{classes}:{home}/BOOT-INF/lib/*:{kafka.class_path_of('tasks_java')}"
    sources = {file.stem: file for file in (TOP / "bench/tasks_java").glob("*.java")}
    if not build.uses_java_tasks:
        del sources["TransactionLoads"], sources["KeptlogFeatures"]
        sources["KeptlogLibrary"] = TOP / "bench/tasks_java/without_tasks/KeptlogLibrary.java"
    subprocess.run([run.JAVA + "c", "-proc:none", "-cp", class_path, "-d", classes, *sources.values()], check=True)
    return [run.JAVA, "-Xmx1g", "--enable-native-access=ALL-UNNAMED", "-cp", class_path, f"io.keptlog.bench.tasks.{program}"]


# Only Keptlog's libraries have these loads.
FEATURES = (
    Load("retries", "replace {} jobs that wait for a retry, and run the new ones", 5_000),
    Load("schedules", "from the start of a worker that declares {} schedules to its first result", 500),
    Load("figures", "read the counts of a queue with the figures of {} tasks", 200),
)
LANGUAGES = {
    "python": Language(install_python, ("Dramatiq", "Celery"), (
        Load("wait", "{} jobs that wait 50 ms, 200 at a time", 4_000, "0.55"),
        Load("few", "{} jobs that wait 20 ms, eight at a time", 400, "0.95"),
        Load("fail", "{} jobs that fail", 1_000, "0.4"),
        Load("bulk", "send {} from one thread, with `send_many`", 5_000, "0.1"),
        Load("results", "send {}, and read their results", 2_000, "0.3"),
        Load("large", "send {} jobs of 100 KB, one by one", 200, "1.2"),
        Load("objects", "send {} jobs of 100 KB one by one, each as 1,000 small objects", 200, "0.8"),
        Load("reports", "{} jobs with results of 40 KB, as 400 small objects", 500, "0.6"),
        *FEATURES,
    ), 16, ("wait", "fail", "bulk", "results", "large")),
    "typescript": Language(install_typescript, ("BullMQ",), (
        Load("wait", "{} jobs that wait 50 ms, 500 at a time", 10_000, "0.85"),
        Load("once", "the same {}, with `maxDeliveries: 1`", 10_000, "0.9"),
        Load("limit", "the same {}, with a limit for keys that is never reached", 10_000, "0.9"),
        Load("few", "{} jobs that wait 20 ms, 10 at a time", 1_000, "1.0"),
        Load("queues", "{} jobs that wait 20 ms, in 50 queues, 200 at a time", 5_000),
        Load("fail", "{} jobs that throw", 2_000, "0.7"),
        Load("large", "{} jobs with results of 40 KB", 1_000, "0.8"),
        Load("reports", "{} jobs with results of 40 KB, as 400 small objects", 1_000, "0.8"),
        Load("objects", "send {} jobs of 100 KB one by one, each as 1,000 small objects", 200, "0.8"),
        Load("start", "from a worker's start to its first result, the mean of {}", 5, "5"),
        Load("delayed", "send {} jobs with a delay of 200 ms, and run them", 10_000),
        Load("bulk", "send {} at once", 30_000, "0.33"),
        Load("results", "send {}, and await all their results", 2_000, "0.5"),
        Load("statuses", "{} statuses by id, one after the other", 1_000, "2.0"),
        Load("cancel", "cancel {} by id at once", 1_000, "1.0"),
        Load("replace", "send {} replacing jobs, a hundred for each name, and run the survivors", 100_000, "0.5"),
        Load("batches", "send and run {} jobs in batches of 1,000, each with a last job", 100_000, "0.5"),
        *FEATURES,
    ), 64, ("wait", "few", "fail", "large", "bulk", "results", "statuses")),
    "java": Language(install_java, ("db-scheduler", "JobRunr"), (
        Load("wait", "{} jobs that wait 50 ms, 200 at a time", 4_000, "1,100 ms"),
        Load("few", "{} jobs that wait 20 ms, 10 at a time", 500, "1,100 ms"),
        Load("fail", "{} jobs that throw", 2_000),
        Load("quick", "{} jobs that return at once, 16 at a time", 5_000, "0.2"),
        Load("wide", "the same {}, 100 at a time", 5_000, "0.2"),
        *FEATURES,
    ), 16, ("wait", "few", "fail", "quick", "wide"), on_postgres=True, aims=(("many", "2"), ("drain", "5"), ("latency", "1.0"))),
}


def loads_of(table: str, language: Language, options: argparse.Namespace) -> list[Load]:
    if table == "rates":
        # The first two loads leave the backlog for the third.
        titles = {"one": "one sender, jobs a second", "many": f"{language.senders} senders, jobs a second",
                  "drain": "one worker process drains a backlog, jobs a second", "latency": "from a send to its result, ms"}
        return [Load(name, title, options.seconds, dict(language.aims).get(name, ""), is_rate=name != "latency") for name, title in titles.items()]
    chosen = [load for load in language.times if load.name in (options.loads or (language.main if options.baseline else [load.name]))]
    return [Load(load.name, load.title.format(f"{count:,}"), count, load.aim if size == 1 else "")
            for size in options.sizes for load in chosen for count in [max(1, round(size * load.amount))]]


def spawn(stack: contextlib.ExitStack, command: list[str], variables: dict[str, str], **options: Any) -> subprocess.Popen[str]:
    process = subprocess.Popen(command, env=os.environ | variables, text=True, start_new_session=True, **options)
    stack.callback(end, process)
    return process


def end(process: subprocess.Popen[str]) -> None:
    """Asks a process to stop, gives it 10 s to stop its own children, and then kills its whole process group."""
    process.terminate()
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(10)
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def serve(stack: contextlib.ExitStack, home: Path, command: list[str], variables: dict[str, str]) -> tuple[int, int]:
    """Starts a server in a new directory, and returns its process id and the port that has replaced PORT in its command."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    home.mkdir()
    log = home / "log"
    with log.open("w") as output:
        server = spawn(stack, [word.replace("PORT", str(port)) for word in command], variables, cwd=home, stdout=output, stderr=output)
    deadline = time.monotonic() + START_SECONDS
    while "Ready" not in log.read_text():
        if server.poll() is not None or time.monotonic() > deadline:
            raise SystemExit(f"A server has not started. Its log ends with:\n{log.read_text()[-2000:]}")
        time.sleep(0.1)
    return server.pid, port


def start_keptlog(stack: contextlib.ExitStack, home: Path, launcher: list[str] = LAUNCHER) -> tuple[int, dict[str, str]]:
    """Returns the server's process id, and the variables for its clients."""
    pid, port = serve(stack, home / "keptlog", [*launcher, "--server.address=127.0.0.1", "--server.port=PORT"],
                      {"KEPTLOG_ROOT_USERNAME": "root", "KEPTLOG_ROOT_PASSWORD": "root-pass-1"})
    return pid, {"KEPTLOG_CLIENT_URL": f"http://127.0.0.1:{port}", "KEPTLOG_CLIENT_USERNAME": "root", "KEPTLOG_CLIENT_PASSWORD": "root-pass-1"}


def start_postgres(stack: contextlib.ExitStack) -> Any:
    """Returns a Database of checks/postgres.py that syncs to the same disk as Keptlog."""
    return stack.enter_context(runpy.run_path(str(TOP / "checks/postgres.py"))["postgres"](synced_in=TOP / "target"))


class Side:
    """One measured program. Its log goes to a file, because the workers log each job that fails."""

    def __init__(self, stack: contextlib.ExitStack, command: list[str], variables: dict[str, str], log: Path) -> None:
        self.log = log
        with log.open("w") as errors:
            self.process = spawn(stack, command, variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors)

    def ask(self, line: str) -> list[float]:
        assert self.process.stdin and self.process.stdout
        print(line, file=self.process.stdin, flush=True)
        if not (answer := self.process.stdout.readline()):
            raise SystemExit(f"{self.process.args!r} has ended during '{line}'. Its log ends with:\n{self.log.read_text()[-4000:]}")
        return [float(word) for word in answer.split()]

    def measure(self, load: Load) -> float:
        return self.ask(f"{load.name} {load.amount}")[0]


def start_sides(stack: contextlib.ExitStack, home: Path, language: Language) -> dict[str, Side]:
    command = language.install()
    sides = {"Keptlog": start_keptlog(stack, home)[1]}
    if language.on_postgres:
        postgres = start_postgres(stack)
        sides |= {peer: postgres.create(f"peer_{number}").variables() for number, peer in enumerate(language.peers)}
    for sync in () if language.on_postgres else SYNCS:
        _, port = serve(stack, home / sync, ["redis-server", "--bind", "127.0.0.1", "--port", "PORT", "--save", "", "--appendonly", "yes", "--appendfsync", sync], {})
        for database, peer in enumerate(language.peers):
            sides[f"{peer} `{sync}`"] = {"REDIS_URL": f"redis://127.0.0.1:{port}/{database}"}
    return {title: Side(stack, [*command, title.split()[0].lower()], variables, home / f"side-{number}.log")
            for number, (title, variables) in enumerate(sides.items())}


def play(sides: dict[str, Side], loads: list[Load]) -> Round:
    # The peers go first, so that the later work of Keptlog's JIT compiler does not slow them down.
    figures = {title: {load: sides[title].measure(load) for load in loads} for title in reversed(sides)}
    return {title: figures[title] for title in sides}


def number(value: float) -> str:
    if math.isnan(value):
        return ""
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def report(title: str, rounds: list[Round]) -> None:
    sides, loads = list(rounds[0]), list(rounds[0]["Keptlog"])
    # Each column of ratios has its own peers.
    columns = {f"ratio to `{sync}`": peers for sync in SYNCS if (peers := [side for side in sides if sync in side])} or {"ratio": sides[1:]}
    rows = [["load", *sides, *columns, "aim"]]
    rows.append(["---"] * len(rows[0]))
    for load in loads:
        row = [load.title, *(number(statistics.median(figures[side][load] for figures in rounds)) for side in sides)]
        best = max if load.is_rate else min
        for peers in columns.values():
            # A figure is NaN for a feature that the peer lacks, and can be 0 in a tiny run.
            ratios = [figures["Keptlog"][load] / best((figures[peer][load] for peer in peers if figures[peer][load] > 0), default=math.nan)
                      for figures in rounds]
            has_range = len(ratios) > 1 and not math.isnan(ratios[0])
            row.append(number(statistics.median(ratios)) + (f" ({number(min(ratios))} to {number(max(ratios))})" if has_range else ""))
        rows.append([*row, load.aim])
    print(title, "", *(f"| {' | '.join(row)} |" for row in rows), "", sep="\n", flush=True)


def compare_with_peers(home: Path, name: str, options: argparse.Namespace) -> None:
    language = LANGUAGES[name]
    with contextlib.ExitStack() as stack:
        everybody = start_sides(stack, home, language)
        fastest = everybody if language.on_postgres else {title: everybody[title] for title in ("Keptlog", f"{language.peers[0]} `always`")}
        tables = {table: (fastest if table == "times" else everybody, loads_of(table, language, options)) for table in options.tables}
        for table, (sides, loads) in tables.items():
            report(f"Cold {table}:", [play(sides, loads)])
        for title in everybody if name == "java" else ["Keptlog"]:
            warm = time.monotonic() + options.warm_up
            while time.monotonic() < warm:
                for _, loads in tables.values():
                    play({title: everybody[title]}, loads)
        for table, (sides, loads) in tables.items():
            if rounds := [play(sides, loads) for _ in range(options.rounds)]:
                report(f"Warm {table}:", rounds)


def last_release() -> Build:
    subprocess.run([TOP / "checks/upgrade.sh", "build"], check=True)
    [jar] = (TOP / "target/older").glob("*.jar")
    with zipfile.ZipFile(jar) as packed:
        return Build(jar.parent, jar, uses_java_tasks=any("/io/keptlog/client/tasks/" in name for name in packed.namelist()))


def play_in_turns(sides: dict[str, Side], groups: list[list[Load]], count: int) -> list[Round]:
    """The sides play each group of loads right after each other, and take turns at going first."""
    rounds: list[Round] = [{title: {} for title in sides} for _ in range(count)]
    for index, figures in enumerate(rounds):
        for loads in groups:
            for title in reversed(sides) if index % 2 else sides:
                figures[title] |= {load: sides[title].measure(load) for load in loads}
    return rounds


def speeds(rounds: list[Round]) -> dict[Load, float]:
    """Returns each load's median speed as a multiple of the last release's, for times and rates alike."""
    return {load: statistics.median((figures["Keptlog"][load] / figures[BASELINE][load]) ** (1 if load.is_rate else -1) for figures in rounds)
            for load in rounds[0]["Keptlog"]}


def find_losses(name: str, sides: dict[str, Side], options: argparse.Namespace) -> list[str]:
    """Prints a language's table beside the last release, and returns a line for each row that is too slow."""
    groups = []
    for table in options.tables:
        loads = [load._replace(aim=f"at least {SPEED_MIN}" if load.is_rate else f"at most {1 / SPEED_MIN:.2f}")
                 for load in loads_of(table, LANGUAGES[name], options)]
        # The loads of the table "rates" share a backlog, so they stay together.
        groups += [loads] if table == "rates" else [[load] for load in loads]
    if not groups:
        return []
    # Both servers get the same work, so that they are equally warm.
    warm = time.monotonic() + len(sides) * options.warm_up
    while time.monotonic() < warm:
        play_in_turns(sides, groups, 1)
    rounds = play_in_turns(sides, groups, options.rounds)
    report(f"{name}, beside the last release:", rounds)
    slow = [load for load, speed in speeds(rounds).items() if speed < SPEED_MIN]
    if not slow:
        return []
    further = play_in_turns(sides, [loads for loads in groups if any(load in slow for load in loads)], 2 * options.rounds)
    rounds = [{title: {load: figures[title][load] for load in slow} for title in sides} for figures in rounds + further]
    report(f"{name}, the slower rows after {len(rounds)} rounds:", rounds)
    return [f"{name}, {load.title}: {speed:.0%} of the last release's speed" for load, speed in speeds(rounds).items() if speed < SPEED_MIN]


def compare_with_last_release(home: Path, names: list[str], options: argparse.Namespace) -> list[str]:
    release = last_release()
    builds = {"Keptlog": release._replace(tree=CHECKOUT.tree, jar=CHECKOUT.jar), BASELINE: release}
    commands = {(name, title): LANGUAGES[name].install(build=build) for name in names for title, build in builds.items()}
    losses = []
    # The languages share the two servers, which therefore stay warm.
    with contextlib.ExitStack() as servers:
        variables = {}
        for title, build in builds.items():
            (home / title).mkdir()
            variables[title] = start_keptlog(servers, home / title, build.launcher())[1]
        for name in names:
            with contextlib.ExitStack() as programs:
                sides = {title: Side(programs, [*commands[name, title], "keptlog"], variables[title], home / title / f"{name}.log") for title in builds}
                losses += find_losses(name, sides, options)
    return losses


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("languages", nargs="*", choices=LANGUAGES, metavar="LANGUAGE", help=f"{', '.join(LANGUAGES)}. With --baseline, the default is all")
    parser.add_argument("--baseline", action="store_true", help="compares with the last release, and fails if a row has lost more than a tenth")
    parser.add_argument("--short", action="store_true", help="takes smaller defaults, with which --baseline needs about five minutes")
    parser.add_argument("--tables", nargs="+", choices=("times", "rates"), default=["times", "rates"])
    parser.add_argument("--loads", nargs="+", metavar="NAME", help="only these loads of the table 'times', such as wait or bulk")
    parser.add_argument("--sizes", nargs="+", type=float, default=[1, 0.2], help="factors for the numbers of jobs in the table 'times'")
    parser.add_argument("--seconds", type=float, default=1, help="for each load of the table 'rates'")
    parser.add_argument("--rounds", type=int, default=3, help="after the warm-up")
    parser.add_argument("--warm-up", type=float, default=40, help="in seconds, for each side that gets one")
    given = parser.parse_args()
    if given.baseline:
        parser.set_defaults(sizes=[1], rounds=7)
    if given.short:
        parser.set_defaults(sizes=[0.4], seconds=0.4, rounds=4, warm_up=10)
    options = parser.parse_args()
    if not options.baseline and len(options.languages) != 1:
        parser.error("Name one language, or use --baseline.")
    if options.baseline and options.rounds < 1:
        parser.error("--baseline needs at least one round.")
    options.languages = list(dict.fromkeys(options.languages or LANGUAGES))
    known = dict.fromkeys(load.name for name in options.languages for load in LANGUAGES[name].times)
    if unknown := set(options.loads or ()) - known.keys():
        parser.error(f"There is no load {unknown.pop()}. The loads are {', '.join(known)}.")
    if not CHECKOUT.jar.exists() and options.baseline:
        parser.error("There is no target/keptlog.jar. Build it with 'mvn -DskipTests package'.")
    return options


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    # The data lies below target, because /tmp may be in memory, where a sync costs nothing.
    (TOP / "target").mkdir(exist_ok=True)
    losses = []
    with tempfile.TemporaryDirectory(dir=TOP / "target") as home:
        if options.baseline:
            losses = compare_with_last_release(Path(home), options.languages, options)
        else:
            compare_with_peers(Path(home), options.languages[0], options)
    print(f"The machine's load average is {os.getloadavg()[0]:.1f}.", flush=True)
    if losses:
        raise SystemExit("\n".join(["These rows have lost more than a tenth:", *losses]))


if __name__ == "__main__":
    main()
