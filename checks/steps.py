#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the steps of checks/long.sh, and records their results so that an interrupted run can go on.

  checks/steps.py seed FORM [--fresh]        prints the seed of this form's run on this working tree, and begins that run if there is none
  checks/steps.py run FORM [--again] < PLAN  runs the steps that have no result yet; with --again, also those that have failed

Each line of the plan has one of these forms. The commands are for bash.

  build BUDGET SECONDS COMMAND    runs first, unless it has already built this working tree
  part NAME LANE BUDGET           begins a part. A budget is in minutes, and 0 means that there is none
  needs COMMAND                   fails, and says why, if the part cannot run on this machine
  step NAME SECONDS COMMAND       adds a step to the part. The step fails if it takes longer than SECONDS

The parts of the lane "shared" run in turn, and so do those of the lane "beside" at the same time. Those of the lane "alone" follow.
The exit code is 1 if a step has failed or has no result. Otherwise it is 4 if a step has passed only after a failed attempt, and 3 if a part
could not run. A signal that ends the run gives 128 plus its number.
"""
import argparse
import collections
import contextlib
import ctypes
import fcntl
import hashlib
import json
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
from dataclasses import dataclass, field
from pathlib import Path

RUNS = Path("target/long")
BUILT = [Path("target/keptlog.jar"), Path("target/classes"), Path("target/test-classes")]
SIGNALS = {signal.SIGINT, signal.SIGTERM, signal.SIGHUP}
# So long may a step take to remove its containers, mounts and namespaces.
CLEAN_UP_SECONDS = 30
PR_SET_PDEATHSIG = 1
PR_SET_CHILD_SUBREAPER = 36


@dataclass
class Step:
    name: str
    deadline_seconds: float
    command: str


@dataclass
class Part:
    name: str
    lane: str
    budget_minutes: int
    needs: list[str] = field(default_factory=list)
    steps: list[Step] = field(default_factory=list)
    can_run: bool = True


def say(text: str) -> None:
    # A terminal that has been closed must not keep the run from stopping its steps.
    with contextlib.suppress(OSError):
        os.write(1, f"{text}\n".encode())


def git(*arguments: str) -> bytes:
    return subprocess.check_output(["git", *arguments])


def working_tree() -> str:
    """A digest of the commit and of all changes to it, including new files that Git does not ignore."""
    digest = hashlib.sha256(git("rev-parse", "HEAD") + git("diff", "--binary", "--no-ext-diff", "HEAD"))
    for name in git("ls-files", "-z", "--others", "--exclude-standard").split(b"\0"):
        file = Path(os.fsdecode(name))
        digest.update(name + b"\0" + (file.read_bytes() if file.is_file() else b""))
    return digest.hexdigest()[:12]


def write_durably(file: Path, text: str) -> None:
    """A crash leaves the old text or the new one."""
    new = file.with_suffix(".new")
    with new.open("w") as output:
        output.write(text)
        output.flush()
        os.fsync(output.fileno())
    new.replace(file)
    directory = os.open(file.parent, os.O_RDONLY)
    os.fsync(directory)
    os.close(directory)


def lock_the_runs() -> None:
    """Holds the lock until this process ends. Two runs would share the jar, the ports and the cores."""
    RUNS.mkdir(parents=True, exist_ok=True)
    try:
        fcntl.flock(os.open(RUNS / "lock", os.O_CREAT | os.O_WRONLY, 0o644), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit("Another run of the long checks is using this checkout.")


def seed_of(directory: Path, fresh: bool) -> int:
    if fresh:
        shutil.rmtree(directory, ignore_errors=True)
    file, wanted = directory / "seed", os.environ.get("TEST_SEED")
    try:
        new = int(wanted) if wanted else int.from_bytes(os.urandom(6), "big")
    except ValueError:
        sys.exit(f"TEST_SEED must be a decimal number, not '{wanted}'.")
    if not file.exists():
        directory.mkdir(exist_ok=True)
        write_durably(file, str(new))
    seed = int(file.read_text())
    if wanted and new != seed:
        sys.exit(f"The run in {directory} has the seed {seed}. Unset TEST_SEED to go on with it, or add --fresh to replace it.")
    return seed


def read_plan() -> tuple[Part, list[Part]]:
    build, parts = Part("build", "alone", 0), []
    for line in sys.stdin.read().splitlines():
        match line.split(" "):
            case ["build", budget, seconds, *command]:
                build = Part("build", "alone", int(budget), steps=[Step("build", float(seconds), " ".join(command))])
            case ["part", name, "shared" | "beside" | "alone" as lane, budget]:
                parts.append(Part(name, lane, int(budget)))
            case ["needs", *command]:
                parts[-1].needs.append(" ".join(command))
            case ["step", name, seconds, *command]:
                parts[-1].steps.append(Step(f"{parts[-1].name}.{name}", float(seconds), " ".join(command)))
            case _:
                sys.exit(f"The plan has a line of no known form: {line}")
    return build, parts


def descendants() -> list[int]:
    children = collections.defaultdict(list)
    for stat in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError, IndexError):
            children[int((stat / "stat").read_bytes().rpartition(b")")[2].split()[1])].append(int(stat.name))
    found = list(children[os.getpid()])
    for process in found:
        found.extend(children[process])
    return found


def signal_descendants(number: int) -> None:
    for process in descendants():
        with contextlib.suppress(ProcessLookupError):
            os.kill(process, number)


def keep(deadline_seconds: float, command: str) -> int:
    """Runs one command, and returns only when all processes that it has started have ended.

    Each step has a process of its own for this. That process adopts orphans, so it also finds servers that run in their own sessions.
    It stops the step as well if the runner is killed.
    """
    prctl = ctypes.CDLL(None).prctl
    prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    prctl(PR_SET_PDEATHSIG, signal.SIGTERM, 0, 0, 0)
    awaited = SIGNALS | {signal.SIGCHLD}
    signal.pthread_sigmask(signal.SIG_BLOCK, awaited)
    # The command must not inherit the blocked signals, or those that a shell ignores for its background jobs.
    child = os.posix_spawnp("bash", ["bash", "-c", command], os.environ, setpgroup=0, setsigmask=[], setsigdef=[*SIGNALS, signal.SIGQUIT, signal.SIGPIPE, signal.SIGXFSZ])
    code = None

    def wait(seconds: float, signals: set[int]) -> bool:
        """Returns false if one of the signals other than SIGCHLD has come."""
        nonlocal code
        end = time.monotonic() + seconds
        while code is None and (left := end - time.monotonic()) > 0:
            process, status = os.waitpid(-1, os.WNOHANG)
            if process == child:
                code = os.waitstatus_to_exitcode(status)
            elif not process and (got := signal.sigtimedwait(signals, left)) and got.si_signo != signal.SIGCHLD:
                return False
        return True

    undisturbed = wait(deadline_seconds, awaited)
    passed = code == 0
    if code is None:
        say(f"The step is stopped, because it has not ended within {deadline_seconds:.0f} s." if undisturbed else "The step is interrupted.")
        # As after Ctrl-C, the scripts clean up what they have started.
        os.killpg(child, signal.SIGINT)
        wait(CLEAN_UP_SECONDS, {signal.SIGCHLD})
    with contextlib.suppress(ChildProcessError):
        while True:
            if not os.waitpid(-1, os.WNOHANG)[0]:
                signal_descendants(signal.SIGKILL)
                signal.sigtimedwait({signal.SIGCHLD}, 0.1)
    return 0 if passed else 1


class Run:
    """One form on one working tree. The two lanes call it from their threads."""

    def __init__(self, directory: Path, tree: str, again: bool) -> None:
        self.directory, self.tree, self.again = directory, tree, again
        self.file = directory / "results.json"
        # For each step, all attempts that have come to an end.
        self.attempts: dict[str, list[dict]] = json.loads(self.file.read_text()) if self.file.exists() else {}
        self.lock = threading.RLock()
        self.keepers: set[subprocess.Popen] = set()
        self.signal = 0
        self.tree_changed = False

    def interrupt(self, number: int, _: object) -> None:
        with self.lock:
            self.signal = number
            for keeper in self.keepers:
                keeper.terminate()

    def result(self, step: Step) -> dict | None:
        """The last attempt, unless the step had another command then."""
        attempts = self.attempts.get(step.name)
        return attempts[-1] if attempts and attempts[-1]["command"] == step.command else None

    def is_due(self, step: Step) -> bool:
        result = self.result(step)
        return result is None or (self.again and not result["passed"])

    def execute(self, step: Step) -> bool:
        """Returns whether the step has passed. One that is interrupted, or ends on another working tree, gets no result."""
        earlier = self.attempts.get(step.name, [])
        log = self.directory / f"{step.name}{f'.{len(earlier) + 1}' if earlier else ''}.log"
        began = time.monotonic()
        if self.signal or self.tree_changed:
            return False
        with self.lock, log.open("wb") as output:
            say(f"== {time.strftime('%H:%M')} {step.name}: {step.command}")
            keeper = subprocess.Popen([sys.executable, __file__, "keep", str(step.deadline_seconds), step.command],
                                      stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)
            self.keepers.add(keeper)
            if self.signal:
                keeper.terminate()
        passed = keeper.wait() == 0
        seconds = round(time.monotonic() - began)
        with self.lock:
            self.keepers.remove(keeper)
            self.tree_changed |= working_tree() != self.tree
            if self.tree_changed or (self.signal and not passed):
                return False
            self.attempts[step.name] = [*earlier, {"command": step.command, "passed": passed, "seconds": seconds, "log": str(log)}]
            write_durably(self.file, json.dumps(self.attempts, indent=1))
        if passed:
            say(f"== {step.name} has passed in {seconds} s.")
        else:
            with log.open(errors="replace") as lines:
                say(f"== {step.name} has FAILED after {seconds} s. The end of {log}:\n{''.join(collections.deque(lines, 40))}")
        return passed

    def build(self, step: Step) -> bool:
        """Builds only if another build has touched the jar or the classes, because a new jar costs the trained caches."""
        def state() -> str:
            times = [file.stat().st_mtime_ns if file.exists() else 0 for top in BUILT for file in [top, *top.rglob("*.class")]]
            return f"{self.tree} {len(times)} {sum(times)} {step.command}"

        stamp = RUNS / "built"
        if not stamp.exists() or stamp.read_text() != state():
            if not self.execute(step):
                return False
            write_durably(stamp, state())
        return True

    def run_lane(self, parts: list[Part], lane: str) -> None:
        for step in [step for part in parts if part.lane == lane for step in part.steps]:
            if self.is_due(step):
                self.execute(step)

    def run(self, build: Part, parts: list[Part]) -> None:
        due = [part for part in parts if any(map(self.is_due, part.steps))]
        for part in due:
            part.can_run = all(subprocess.run(["bash", "-c", need], stdin=subprocess.DEVNULL, check=False).returncode == 0 for need in part.needs)
            if not part.can_run:
                say(f"== The part {part.name} cannot run on this machine.")
        due = [part for part in due if part.can_run]
        if due and all(map(self.build, build.steps)):
            beside = threading.Thread(target=self.run_lane, args=(due, "beside"))
            beside.start()
            self.run_lane(due, "shared")
            beside.join()
            self.run_lane(due, "alone")

    def outcome(self, part: Part) -> str:
        results = [self.result(step) for step in part.steps]
        if any(result and not result["passed"] for result in results):
            return "FAILED"
        if all(results):
            return "passed"
        return "not finished" if part.can_run else "cannot run here"

    def report(self, build: Part, parts: list[Part]) -> int:
        totals = {False: [0.0, 0], True: [0.0, 0]}
        say(f"\n{'part':<12}{'lane':<8}{'minutes':>7}{'budget':>8}")
        for part in [build, *parts]:
            minutes = sum(result["seconds"] for result in map(self.result, part.steps) if result) / 60
            total = totals[part.lane == "beside"]
            total[:] = total[0] + minutes, total[1] + part.budget_minutes
            outcome = "" if part is build and not any(map(self.result, build.steps)) else self.outcome(part)
            over = ", over its budget" if 0 < part.budget_minutes < minutes else ""
            say(f"{part.name:<12}{part.lane:<8}{minutes:>7.1f}{part.budget_minutes or '':>8}  {outcome}{over}")
        for beside, (minutes, budget) in totals.items():
            if minutes or budget:
                say(f"{'beside these' if beside else 'in turn':<20}{minutes:>7.1f}{budget or '':>8}")

        for step in [step for part in parts for step in part.steps]:
            for attempt in self.attempts.get(step.name, []):
                if not attempt["passed"]:
                    say(f"{step.name} {'has failed' if attempt is self.result(step) else 'failed in an earlier attempt'}: {attempt['log']}")
        if self.tree_changed:
            say("The working tree has changed, so the run has stopped. Undo the change to go on with it. Otherwise the next run starts again.")
        return self.conclude(parts)

    def conclude(self, parts: list[Part]) -> int:
        named = collections.defaultdict(list)
        for part in parts:
            named[self.outcome(part)].append(part.name)
        for outcome, sentence in (("passed", "have passed"), ("cannot run here", "cannot run on this machine"),
                                  ("not finished", "are not finished"), ("FAILED", "have failed")):
            if outcome in named:
                say(f"These parts {sentence}: {' '.join(named[outcome])}")
        say(f"TEST_SEED={os.environ.get('TEST_SEED')}; the logs are in {self.directory}.")
        say("The same command goes on with what is left. --again repeats the failed steps with the same seed, and --fresh begins a new run.")
        if self.signal:
            return 128 + self.signal
        if named["FAILED"] or named["not finished"]:
            return 1
        if any(not attempt["passed"] for part in parts for step in part.steps for attempt in self.attempts.get(step.name, [])):
            return 4
        return 3 if named["cannot run here"] else 0


def main() -> int:
    if sys.argv[1:2] == ["keep"]:
        return keep(float(sys.argv[2]), sys.argv[3])
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("action", choices=["seed", "run"])
    parser.add_argument("form")
    parser.add_argument("--fresh", action="store_true")
    parser.add_argument("--again", action="store_true")
    options = parser.parse_args()
    lock_the_runs()
    tree = working_tree()
    directory = RUNS / f"{options.form}-{tree}"
    seed = seed_of(directory, options.fresh)
    if options.action == "seed":
        say(str(seed))
        return 0

    os.environ["TEST_SEED"] = str(seed)
    say(f"TEST_SEED={seed}; the logs are in {directory}.")
    build, parts = read_plan()
    run = Run(directory, tree, options.again)
    for number in SIGNALS:
        # Under nohup, the run outlives its terminal.
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, run.interrupt)
    run.run(build, parts)
    return run.report(build, parts)


if __name__ == "__main__":
    sys.exit(main())
