# SPDX-License-Identifier: Apache-2.0
"""The rules of docs/reference/workers.md as scenarios, which run.py plays with the worker of each language.

Each worker runs four handlers for the queue "rules", and takes its seconds from TIME_LIMIT and SHUTDOWN_TIMEOUT. Its task "act" gets a name, an
action and a value. It prints "@began NAME DELIVERY", does the action, and returns the value.

    throw, reject   fail with the value as the message
    snooze          puts the job off for an hour
    no-json         reports progress that is no JSON, and returns such a result if the value is true
    work            reports its name as progress. It prints "@runs NAME DELIVERY" for as many seconds as the value says, or three times in a later
                    delivery. If it is told to stop, it prints "@told NAME" and returns
    linger          does the same, but does not stop
    deaf            waits until the file in the value exists, and cannot notice that it should stop
    save            waits until its worker is stopping, and then snoozes for no time
    send            sends a job to each queue in the value, all at once
    await           returns the result of the job whose id is the value

With the variable AFTER_FAILURES, the task also runs as the last job of a batch that has failed. With HOOK, it has an on_dead that prints
"@hook NAME". If that variable is "waits", the hook then waits until it is told to stop.
"""
import ssl
import subprocess
import time
from collections.abc import Callable
from datetime import UTC, datetime, timedelta

from proxy import Reply, Request, page
from rig import LANGUAGES
from stage import PASSWORD, PATIENCE_SECONDS, USER, Job, Stage, wait

# Each scenario has its languages. The slowest come first, so that the others run while those wait.
SCENARIOS: dict[Callable[[Stage], None], tuple[str, ...]] = {}


def scenario(languages: tuple[str, ...] = LANGUAGES) -> Callable[[Callable[[Stage], None]], None]:
    return lambda play: SCENARIOS.update({play: languages})


@scenario()
def retry_after_is_cut_to_30_seconds(stage: Stage) -> None:
    refused: list[float] = []

    def fault(request: Request) -> Reply | None:
        if not request.claims() or (refused and time.monotonic() > refused[0] + 5):
            return None
        refused.append(time.monotonic())
        return page(503, ("Retry-After", "3600"))

    stage.proxy.fault = fault
    stage.queue()
    job = stage.send("a")
    stage.start()
    wait("a claim", lambda: refused)
    job.becomes("done")
    assert time.monotonic() - refused[0] > 25, "The worker has not waited."


@scenario()
def a_job_keeps_its_lease_beyond_its_time_limit(stage: Stage) -> None:
    extended_at = [0]
    stage.proxy.fault = lambda request: extended_at.append(stage.said().count("runs slow 1")) if request.extends() else None
    stage.queue(lease="1h", max_in_flight_per_key="1")
    slow, following = stage.send("slow", "linger", 11, "task=act&key=k"), stage.send("next", query="task=act&key=k")
    stage.start(time_limit=3)
    following.becomes("done")
    status = slow.becomes("done", delivery_count=2)
    said = stage.said()
    first_other = min(said.index("began next 1"), said.index("began slow 2"))
    assert "told slow" in said and "runs slow 1" not in said[first_other:], "Two jobs of one key have run at once."
    assert said.count("runs slow 1") - extended_at[-1] < 70, "The handler has run for 7 s without an extension."
    assert "time limit" in status["failures"][0]["reason"], status


@scenario()
def a_handler_that_never_stops_loses_its_job(stage: Stage) -> None:
    stage.queue(lease="10s", max_deliveries="1")
    stuck = stage.send("stuck", "linger", 3_600)
    stage.start(time_limit=3, shutdown_timeout=1)
    stuck.becomes("dead")
    stage.logs("time limit")
    stage.send("next").becomes("done")


@scenario()
def the_jobs_of_a_killed_worker_run_alone_in_their_last_delivery(stage: Stage) -> None:
    stage.queue(lease="10s")
    jobs = [stage.send(name, "work", 3_600) for name in "ab"]
    stage.start()
    stage.says("runs a 1")
    stage.says("runs b 1")
    stage.kill()
    stage.start()
    for job in jobs:
        job.becomes("done", delivery_count=2)
    names = "".join(line.split()[1] for line in stage.said() if line.endswith(" 2"))
    assert "ab" not in names or "ba" not in names, f"The jobs have run at once: {names}"


@scenario()
def an_acknowledgement_outlasts_an_outage(stage: Stage) -> None:
    faults = [Reply(200, b"{", missing_bytes=9), page(200), page(404), page(400), page(521), page(503)]
    stage.proxy.fault = lambda request: faults.pop() if faults and request.acknowledges() else None
    stage.queue(lease="1h")
    job = stage.send("a", value=7)
    stage.start()
    job.becomes("done", result=7, delivery_count=1)
    assert not faults and stage.said() == ["began a 1"], stage.said()


@scenario()
def the_jobs_of_a_lost_reply_run_without_waiting_for_their_lease(stage: Stage) -> None:
    lost = []

    def fault(request: Request) -> Reply | None:
        if lost or not request.claims():
            return None
        lost.append(request.forward())
        return page(502)

    stage.proxy.fault = fault
    stage.queue(lease="1h", max_deliveries="1")
    jobs = [stage.send(name) for name in "abc"]
    stage.start()
    for job in jobs:
        job.becomes("done", delivery_count=1)
    assert b"claim_id" in lost[0].body, "The lost reply has had no job."


@scenario()
def a_shutdown_finishes_jobs_and_gives_back_the_slow_ones(stage: Stage) -> None:
    stage.queue(lease="1h")
    stage.start(shutdown_timeout=6)
    slow = stage.send("slow", "work", 3_600)
    stage.says("runs slow 1")
    quick = stage.send("quick", "work", 2)
    stage.says("runs quick 1")
    outcomes = stage.record_outcomes()
    stage.stop()
    quick.becomes("done", result=2)
    assert not slow.becomes("ready").get("delivery_count"), "The try has counted."
    assert "return" in outcomes and "unstarted" not in outcomes, f"The job that has begun could still expire: {outcomes}"


@scenario()
def a_shutdown_ends_a_last_try_unless_its_handler_saves_its_place(stage: Stage) -> None:
    stage.queue(lease="1h", max_deliveries="1")
    slow, saves = stage.send("slow", "work", 3_600), stage.send("saves", "save")
    stage.start(shutdown_timeout=4)
    stage.says("runs slow 1")
    stage.says("began saves 1")
    stage.stop()
    slow.becomes("dead", "shut down", delivery_count=1)
    assert not saves.becomes("ready").get("delivery_count"), "The snooze has counted."


@scenario()
def after_a_shutdown_only_the_hook_runs_again(stage: Stage) -> None:
    stage.queue(lease="1h")
    jobs = [stage.send("slow", "work", 3_600), stage.send("rejects", "reject", "no such user")]
    stage.start(shutdown_timeout=1, HOOK="waits")
    stage.says("runs slow 1")
    stage.says("hook rejects")
    stage.stop()
    before = len(stage.said())
    stage.start(HOOK="returns")
    for job, reason in zip(jobs, ("shut down", "no such user"), strict=True):
        job.becomes("dead", reason)
    assert sorted(stage.said()[before:]) == ["hook rejects", "hook slow"], stage.said()[before:]


@scenario()
def a_send_has_its_own_tries_backoff_and_time_limit(stage: Stage) -> None:
    stage.queue(max_deliveries="4")
    # The task allows one second, which a busy machine may need even for a job that throws at once.
    no_hurry = {"time_limit_ms": 3_600_000}
    once = stage.send("once", "throw", "out of paper", limits=no_hurry | {"max_deliveries": 1, "from_a_later_release": True})
    twice = stage.send("twice", "throw", "out of paper", limits=no_hurry | {"max_deliveries": 2})
    greedy = stage.send("greedy", "throw", "out of paper", limits=no_hurry | {"max_deliveries": 50})
    waits = stage.send("waits", "throw", "out of paper", limits=no_hurry | {"backoff_ms": 3_600_000})
    unreadable = stage.send("unreadable", limits={"max_deliveries": "two"})
    # This job needs three seconds.
    patient = stage.send("patient", "work", 3, limits=no_hurry)
    stage.start(time_limit=1, HOOK="returns")
    # The queue's last delivery is for on_dead.
    for job, tries in ((once, 1), (twice, 2), (greedy, 3)):
        job.becomes("dead", "out of paper", delivery_count=tries)
        lines = [line for line in stage.said() if line.split()[1] == job.name]
        assert lines == [*(f"began {job.name} {n + 1}" for n in range(tries)), f"hook {job.name}"], lines
    stage.logs("asks for 50 tries")
    patient.becomes("done", delivery_count=1)
    due = datetime.fromisoformat(waits.becomes("retrying", delivery_count=1)["due"])
    assert due - datetime.now(UTC) > timedelta(minutes=30), f"The job comes again at {due}."
    status = wait("the unreadable job to go back", lambda: "due" in (now := unreadable.status()) and now)
    assert "keptlog-limits" in status["reason"] and "began unreadable 1" not in stage.said(), status


@scenario()
def a_shutdown_and_the_time_limit_end_the_only_try_of_a_send(stage: Stage) -> None:
    stage.queue(lease="1h", max_deliveries="5")
    hasty = stage.send("hasty", "work", 3_600, limits={"max_deliveries": 1, "time_limit_ms": 500})
    slow = stage.send("slow", "work", 3_600, limits={"max_deliveries": 1})
    stage.start(shutdown_timeout=1)
    hasty.becomes("dead", "time limit", delivery_count=1)
    stage.says("runs slow 1")
    stage.stop()
    slow.becomes("dead", "shut down", delivery_count=1)


@scenario()
def a_handler_that_cannot_notice_its_cancellation_is_done(stage: Stage) -> None:
    stage.queue(lease="1h")
    gate = stage.home / "gate"
    job = stage.send("deaf", "deaf", str(gate))
    stage.start()
    stage.says("began deaf 1")
    job.cancel()
    extensions = []
    stage.proxy.fault = lambda request: extensions.append(request.path) if request.extends() else None
    wait("the worker to hear of the cancellation", lambda: len(extensions) > 1)
    gate.touch()
    job.becomes("done", result=str(gate), delivery_count=1)


@scenario()
def a_last_job_runs_after_failures_only_if_it_asks(stage: Stage) -> None:
    stage.queue(max_deliveries="3")
    charge, ship = stage.send_batch(("charge", "reject"), ("ship", "return"))
    stage.start(HOOK="returns")
    charge.becomes("dead")
    ship.becomes("dead", "1 of the 1 jobs of its batch has failed.")
    assert "began ship 1" not in stage.said(), "The unpaid order was shipped."
    assert "hook ship" in stage.said(), "The last job's on_dead has not run."
    stage.stop()
    stage.start(AFTER_FAILURES="true")
    stage.send_batch(("count", "reject"), ("report", "return"))[-1].becomes("done", result="report")


@scenario()
def a_proxy_may_repeat_every_call(stage: Stage) -> None:
    def fault(request: Request) -> None:
        if request.is_work():
            request.forward()

    stage.proxy.fault = fault
    stage.queue(lease="1h", max_deliveries="1")
    jobs = [stage.send(name) for name in "abcdef"]
    stage.start()
    for job in jobs:
        job.becomes("done", delivery_count=1)
    assert sorted(stage.said()) == [f"began {name} 1" for name in "abcdef"], stage.said()


@scenario()
def retry_after_does_not_delay_an_extension(stage: Stage) -> None:
    extensions = []

    def fault(request: Request) -> Reply | None:
        if not request.extends():
            return None
        extensions.append(request.path)
        return page(503, ("Retry-After", "3600"))

    stage.proxy.fault = fault
    stage.queue(lease="1h")
    stage.send("a", "work", 3_600)
    stage.start()
    wait("an extension", lambda: extensions)
    wait("the next extension", lambda: len(extensions) > 1, 25)
    assert "told a" not in stage.said(), "An outage has stopped the handler."


@scenario()
def a_handler_is_told_of_a_cancellation_and_a_lost_lease(stage: Stage) -> None:
    stage.queue(lease="1h")
    cancelled = stage.send("cancelled", "work", 3_600)
    stage.start()
    wait("the progress", lambda: cancelled.status().get("progress") == "cancelled")
    cancelled.cancel()
    cancelled.becomes("skipped")
    stage.says("told cancelled")

    def end_claims(request: Request) -> None:
        for claim in request.extends():
            request.forward(f"{request.path.partition('/work')[0]}/claims/{claim}/release", b'{"outcome": "reject"}')

    stage.proxy.fault = end_claims
    stage.send("lost", "work", 3_600)
    stage.says("told lost")


@scenario()
def the_handler_decides_how_a_try_ends(stage: Stage) -> None:
    stage.queue()
    stage.start()
    stage.send("returns", value={"a": [1, "ö"]}).becomes("done", result={"a": [1, "ö"]}, delivery_count=1)
    stage.send("throws", "throw", "out of paper").becomes("dead", "out of paper", delivery_count=2)
    stage.send("rejects", "reject", "no such user").becomes("dead", "no such user", delivery_count=1)
    for job in (stage.send("large", value="x" * (64 << 10)), stage.send("bad-result", "no-json", True)):
        assert job.becomes("done", delivery_count=1).get("result_error"), f"The status of {job.name} does not say why it has no result."
    stage.send("bad-progress", "no-json", False).becomes("done", delivery_count=1)
    stage.logs("progress ")
    snoozed = stage.send("snoozes", "snooze")
    assert not wait("the snooze", lambda: "due" in (status := snoozed.status()) and status).get("delivery_count"), "The try has counted."


@scenario()
def a_refused_result_leaves_its_job_done(stage: Stage) -> None:
    def fault(request: Request) -> Reply | None:
        if b"INVALID" in request.body:
            request.body = request.body.replace(b'"INVALID"', b"[" * 101 + b"]" * 101)
        return page(413) if b"LARGE" in request.body else None

    stage.proxy.fault = fault
    stage.queue()
    # So many short jobs are prefetched, and acknowledged together.
    jobs = [stage.send(f"job-{n}", value={25: "INVALID", 30: "LARGE"}.get(n, n)) for n in range(40)]
    stage.start()
    for n, job in enumerate(jobs):
        if n in (25, 30):
            status = job.becomes("done", delivery_count=1)
            assert ("101 levels" if n == 25 else "413") in status.get("result_error", ""), status
        else:
            job.becomes("done", result=n, delivery_count=1)


@scenario()
def the_worker_warns_of_a_result_that_the_server_has_not_kept(stage: Stage) -> None:
    def fault(request: Request) -> Reply | None:
        if not request.acknowledges():
            return None
        reply = request.forward()
        return reply._replace(headers=(*reply.headers, ("Keptlog-Warning", "result_not_kept; The disk is full.")))

    stage.proxy.fault = fault
    stage.queue()
    stage.start()
    stage.send("dropped").becomes("done")
    stage.logs("The disk is full.")


@scenario()
def calls_go_alone_if_a_proxy_refuses_to_share(stage: Stage) -> None:
    refused = []

    def fault(request: Request) -> Reply | None:
        if request.path == "/calls":
            refused.append(request.path)
            return page(400)
        if "/events" in request.path:
            # Calls share a request only while others are under way.
            time.sleep(0.2)
        return None

    stage.proxy.fault = fault
    others = [f"other-{n}" for n in range(3)]
    for name in ("rules", *others):
        stage.queue(name)
    stage.start()
    rounds = 0
    while not refused:
        assert (rounds := rounds + 1) <= 10, "The client has not shared a request."
        stage.send("sends", "send", others * 10).becomes("done", delivery_count=1)
    for name in others:
        assert stage.server.call("GET", f"/streams/{stage.stream}/topics/{name}")["messages_count"] == 10 * rounds


@scenario()
def the_worker_moves_to_the_url_that_works(stage: Stage) -> None:
    pem = stage.home / "untrusted.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=untrusted",
                    "-keyout", pem, "-out", pem], check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(pem)
    untrusted, unavailable = stage.new_proxy(tls), stage.new_proxy()
    unavailable.fault = lambda _: page(503)
    stage.queue()
    stage.start(KEPTLOG_CLIENT_URL=f"{untrusted.url},{unavailable.url},{stage.proxy.url}")
    stage.send("a").becomes("done", delivery_count=1)


@scenario()
def a_redirect_is_named_and_not_followed(stage: Stage) -> None:
    followed, elsewhere = [], stage.new_proxy()
    elsewhere.fault = lambda request: followed.append(request.path)
    stage.proxy.fault = lambda _: page(308, ("Location", f"{elsewhere.url}/moved"))
    stage.start()
    stage.logs(f"{elsewhere.url}/moved")
    assert not followed


@scenario()
def a_token_can_be_replaced_while_its_file_is_missing(stage: Stage) -> None:
    stage.token_file.write_text(stage.server.new_token(stage.stream))
    stage.queue()
    stage.start()
    stage.send("before").becomes("done")
    stage.token_file.unlink()
    stage.logs(str(stage.token_file))
    stage.send("meanwhile").becomes("done")
    stage.server.call("DELETE", f"/personal-access-tokens/{stage.stream}")
    job = stage.send("after")
    stage.logs("401")
    stage.token_file.write_text(stage.server.new_token(stage.stream))
    job.becomes("done")


@scenario()
def a_wrong_or_missing_token_ends_the_worker_at_its_start(stage: Stage) -> None:
    stage.queue()
    stage.token_file.write_text("wrong")
    stage.start()
    assert stage.worker.wait(PATIENCE_SECONDS - 10) == 1
    stage.logs("401")
    stage.token_file.unlink()
    stage.start()
    assert stage.worker.wait(PATIENCE_SECONDS - 10) == 1
    stage.logs(str(stage.token_file))


@scenario(("python", "typescript"))
def a_password_without_a_name_is_that_of_the_first_user(stage: Stage) -> None:
    stage.queue()
    stage.start(KEPTLOG_CLIENT_TOKEN_FILE="", KEPTLOG_CLIENT_PASSWORD=PASSWORD, KEPTLOG_ROOT_USERNAME=USER)
    stage.send("a").becomes("done", user=USER)


@scenario()
def jobs_for_newer_code_are_put_off(stage: Stage) -> None:
    outcomes = stage.record_outcomes()
    stage.queue()
    stage.start()
    stage.send("nameless", query="").becomes("dead", delivery_count=1)
    for job in (stage.send("unknown", query="task=newer"), stage.send("misfit", newer=True)):
        status = wait(f"{job.name} to go back", lambda job=job: ("due" in (now := job.status()) or now["state"] == "dead") and now)
        assert status["state"] != "dead" and not status.get("delivery_count"), status
    stage.logs("newer")
    assert not stage.said()
    assert set(outcomes) == {"reject", "unstarted"}, f"A job that has not begun could no longer expire: {outcomes}"


@scenario()
def a_job_runs_only_if_the_worker_has_the_members_that_its_sender_lists(stage: Stage) -> None:
    stage.queue()
    topic, payload = f"/streams/{stage.stream}/topics/rules", {"action": "return", "value": 1}
    for name, listed in (("newer", '{"dry_run":{},"name":{}}'), ("same", '{"action":{},"name":{},"value":{}}')):
        stage.server.call("POST", f"{topic}/events?task=act", payload | {"name": name}, {"Keptlog-Header-keptlog-members": listed})
    newer, same = (Job(stage.server, name, "", f"{topic}/consumer-groups/rules/jobs/0/{n}") for n, name in enumerate(("newer", "same")))
    stage.start()
    same.becomes("done")
    status = wait("the newer job to go back", lambda: "due" in (now := newer.status()) and now)
    assert "dry_run" in status["reason"] and not status.get("delivery_count"), status
    stage.logs("ignores")


@scenario()
def the_result_of_a_job_that_gave_way_is_that_of_the_run(stage: Stage) -> None:
    stage.queue()
    first, _, last = (stage.send(f"version-{n}", value=n, query="task=act&replace=doc") for n in (1, 2, 3))
    stage.start()
    last.becomes("done")
    stage.send("asks", "await", first.id).becomes("done", result=3)


@scenario()
def a_handler_cannot_wait_for_its_own_queue(stage: Stage) -> None:
    stage.queue(max_deliveries="1")
    stage.start()
    later = stage.send("later", query="task=act&deliver_after=1h")
    stage.send("waits", "await", later.id).becomes("dead")
