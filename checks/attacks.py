#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Attacks a small server (a heap of 400 MB) in every way that docs/reference/limits.md claims to withstand.

  checks/attacks.py             all attacks
  checks/attacks.py 2 14        these
  checks/attacks.py --list      prints their numbers
  SCALE=0.1 checks/attacks.py   smaller and shorter

During each attack another user writes, and a third logs in again and again with a password that was used before, all from the same
address. The attack is withstood if the server stays up, every such write takes less than 2 s and succeeds, and every such login succeeds.
Build the jar before: mvn -DskipTests package. Needs Python 3.15 and about 1 GB of memory.
"""
import base64, contextlib, http.client, json, multiprocessing, os, shutil, signal, socket, subprocess, sys, tempfile, threading, time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

JAR = Path(os.environ.get("JAR", Path(__file__).resolve().parent.parent / "target/keptlog.jar"))
SCALE = float(os.environ.get("SCALE", "1"))
SLOWEST_WRITE = 2.0
ROOT = ("root", "root-pass-1")
PORT = 0


def scaled(count, least=1):
    return max(least, int(count * SCALE))


def basic(user):
    return "Basic " + base64.b64encode(":".join(user).encode()).decode()


class Client:
    """One connection that is kept; a lost one is opened again by the next call."""

    def __init__(self, user=None, token=None):
        self.headers = {"Content-Type": "application/json"}
        if user:
            self.headers["Authorization"] = basic(user)
        if token:
            self.headers["Authorization"] = "Bearer " + token
        self.http = http.client.HTTPConnection("127.0.0.1", PORT, timeout=60)

    def call(self, method, path, body=None, headers=None):
        data = None if body is None else json.dumps(body).encode()
        try:
            self.http.request(method, path, data, {**self.headers, **(headers or {})})
            reply = self.http.getresponse()
            text = reply.read()
        except (OSError, http.client.HTTPException):
            self.http.close()
            raise
        try:
            return reply.status, json.loads(text) if text else None
        except ValueError:
            return reply.status, text

    def must(self, *args, **more):
        status, reply = self.call(*args, **more)
        assert 200 <= status < 300, f"{args[:2]} was answered with {status}: {reply}"
        return reply


def login(user):
    return Client().must("POST", "/users/login", {"username": user[0], "password": user[1]})["access_token"]["token"]


def message(payload=b"x"):
    return {"partitioning": {"kind": "partition_id", "value": "AAAAAA=="},
            "messages": [{"payload": base64.b64encode(payload).decode()}]}


ALL = {"global": {name: True for name in (
    "manage_servers", "read_servers", "manage_users", "read_users", "manage_streams", "read_streams", "manage_topics", "read_topics",
    "poll_messages", "send_messages")}}


def some(**granted):
    return {"global": {name: name in granted for name in ALL["global"]}}


def add_user(name, permissions):
    user = (name, name + "-pass-1")
    Client(ROOT).must("POST", "/users", {"username": name, "password": user[1], "status": "active", "permissions": permissions})
    return user


def add_topic(stream, name, partitions=1):
    Client(ROOT).must("POST", f"/streams/{stream}/topics", {
        "name": name, "partitions_count": partitions, "compression_algorithm": "none", "message_expiry": 0, "max_topic_size": 0})


def observe(port, writer, known, stop, results):
    """Another user's writes and a known password's logins, in a process of its own."""
    global PORT
    PORT = port
    slowest, failed, writes, logins, lock = [0.0], [], [0], [0], threading.Lock()

    def write():
        client = Client(writer)
        while not stop.is_set():
            begun = time.monotonic()
            try:
                status, reply = client.call("POST", "/streams/other/topics/other/messages", message())
            except Exception as e:
                status, reply = 0, repr(e)
            took = time.monotonic() - begun
            writes[0] += 1
            slowest[0] = max(slowest[0], took)
            if status != 201:
                failed.append(f"a write: {status} {reply}")
            time.sleep(0.02)

    def log_in():
        while not stop.is_set():
            try:
                status, reply = Client().call("POST", "/users/login", {"username": known[0], "password": known[1]})
            except Exception as e:
                status, reply = 0, repr(e)
            logins[0] += 1
            if status != 200:
                failed.append(f"a login: {status} {reply}")
            time.sleep(0.3)

    threads = [threading.Thread(target=write), threading.Thread(target=log_in)]
    [t.start() for t in threads]
    [t.join() for t in threads]
    results.put((slowest[0], writes[0], logins[0], len(failed), failed[:3]))


@contextlib.contextmanager
def server():
    global PORT
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        PORT = free.getsockname()[1]
    java = Path(os.environ["JAVA_HOME"], "bin/java") if "JAVA_HOME" in os.environ else "java"
    data = Path(tempfile.mkdtemp(prefix="keptlog-attack-"))
    log = open(data / "server.log", "wb")
    env = {**os.environ, "KEPTLOG_ROOT_USERNAME": ROOT[0], "KEPTLOG_ROOT_PASSWORD": ROOT[1],
           "KEPTLOG_DATA_DIR": str(data / "data"), "SERVER_PORT": str(PORT)}
    process = subprocess.Popen([java, "-Xmx400m", "-XX:+ExitOnOutOfMemoryError", "-jar", str(JAR)], env=env, stdout=log, stderr=log)
    try:
        for _ in range(600):
            assert process.poll() is None, (data / "server.log").read_text()
            try:
                if Client().call("GET", "/actuator/health/readiness")[0] == 200:
                    break
            except OSError:
                pass
            time.sleep(0.2)
        yield process
    finally:
        process.send_signal(signal.SIGTERM)
        try:
            process.wait(30)
        except subprocess.TimeoutExpired:
            process.kill()
        if os.environ.get("VERBOSE"):
            print((data / "server.log").read_text()[-3000:])
        shutil.rmtree(data, ignore_errors=True)


def connect():
    s = socket.create_connection(("127.0.0.1", PORT), timeout=30)
    return s


def request(method, path, headers, body=b""):
    lines = [f"{method} {path} HTTP/1.1", "Host: x"] + [f"{k}: {v}" for k, v in headers.items()]
    return ("\r\n".join(lines) + "\r\n\r\n").encode() + body


def hold(heads, seconds, drip=b"x"):
    """Opens a connection for each head, then sends a byte a second on all of them."""
    held = []
    for head in heads:
        try:
            s = connect()
            s.sendall(head)
            held.append(s)
        except OSError:
            pass
    end = time.monotonic() + seconds
    while time.monotonic() < end and held:
        time.sleep(1)
        for s in list(held):
            try:
                s.sendall(drip)
            except OSError:
                held.remove(s)
    return held


def in_threads(count, work):
    with ThreadPoolExecutor(count) as pool:
        for done in [pool.submit(work, n) for n in range(count)]:
            done.result()


def quietly(work):
    """What an attacker's connection meets is of no interest."""
    with contextlib.suppress(OSError, http.client.HTTPException):
        return work()


# --- the attacks


def long_names():
    """Failed logins with huge user names"""
    for size, count in ((2_000_000, scaled(150)), (7_000, scaled(5_000))):
        def one(_, size=size, count=count):
            for n in range(count // 8 + 1):
                quietly(lambda: Client().call("POST", "/users/login", {"username": f"{n}" + "u" * size, "password": "wrong"}))
        in_threads(8, one)


def slow_bodies_of_strangers():
    """Announced bodies that never arrive, without a login"""
    paths = ("/users/login", "/users/refresh-token", "/personal-access-tokens/login")
    heads = [request("POST", paths[n % 3], {"Content-Type": "application/json", "Content-Length": length}, b"{")
             for length, count in ((2_000_000, scaled(100)), (65_000, scaled(1_100)), (8_000, scaled(700))) for n in range(count)]
    hold(heads, 30 * SCALE, b" ")


def wrong_passwords():
    """Guessing the password of a user who is logged in"""
    def guess(n):
        for k in range(scaled(200)):
            quietly(lambda: Client().call("POST", "/users/login", {"username": "known", "password": f"guess-{n}-{k}"}))
            quietly(lambda: Client(("writer", f"guess-{n}-{k}")).call("GET", "/streams"))
    in_threads(8, guess)


def slow_heads():
    """Request heads that arrive a byte at a time"""
    left = hold([b"GET /ping HTTP/1.1\r\nHost: x\r\nX: "] * scaled(1_500), 26)
    assert not left, f"{len(left)} connections are still open after 26 s"


def poll_after_revocation():
    """A waiting poll of a user who has lost the permission"""
    victim = add_user("reader", some(poll_messages=1, read_topics=1, read_streams=1))
    number = Client(ROOT).must("GET", "/users/reader")["id"]
    answers = []
    waiting = [threading.Thread(target=lambda: answers.append(Client(victim).call(
        "GET", "/streams/other/topics/secret/messages?partition_id=0&kind=offset&value=0&count=10&wait=8s"))) for _ in range(20)]
    add_topic("other", "secret")
    [t.start() for t in waiting]
    time.sleep(2)
    Client(ROOT).must("PUT", f"/users/{number}/permissions", {"permissions": None})
    Client(ROOT).must("POST", "/streams/other/topics/secret/messages", message(b"secret"))
    [t.join() for t in waiting]
    secret = base64.b64encode(b"secret").decode()
    assert len(answers) == 20 and not any(secret in json.dumps(a) for a in answers), answers


def many_partitions():
    """Topics with 1,000 partitions, created and deleted at once"""
    user = add_user("creator", some(manage_streams=1, manage_topics=1))
    def churn(n):
        client = Client(user)
        for k in range(scaled(5)):
            quietly(lambda: client.call("POST", "/streams/other/topics", {
                "name": f"wide-{n}-{k}", "partitions_count": 1_000, "compression_algorithm": "none", "message_expiry": 0,
                "max_topic_size": 0}))
            quietly(lambda: client.call("DELETE", f"/streams/other/topics/wide-{n}-{k}"))
    in_threads(3, churn)
    Client(ROOT).must("POST", "/streams", {"name": "after"})


def logouts():
    """Logouts and refreshes without end"""
    user = add_user("leaver", None)
    end = time.monotonic() + 60 * SCALE
    count = [0]
    def leave(n):
        while time.monotonic() < end:
            token = login(user)
            if n % 2:
                quietly(lambda: Client().call("POST", "/users/refresh-token", {"token": token}))
            quietly(lambda: Client(token=token).call("DELETE", "/users/logout"))
            count[0] += 1
    in_threads(8, leave)
    add_user("afterwards", None)
    Client(token=login(("known", "known-pass-1"))).must("DELETE", "/users/logout")
    return f"{count[0]} logouts"


def change_password():
    """Guessing through the change of a password"""
    user = add_user("guesser", None)
    number = Client(ROOT).must("GET", "/users/guesser")["id"]
    end = time.monotonic() + 30 * SCALE
    statuses = {}
    def guess(n):
        client = Client(user)
        k = 0
        while time.monotonic() < end:
            k += 1
            status = quietly(lambda: client.call("PUT", f"/users/{number}/password",
                                                 {"current_password": f"guess-{n}-{k}", "new_password": "taken-over-1"}))
            statuses[status and status[0]] = statuses.get(status and status[0], 0) + 1
    in_threads(16, guess)
    assert statuses.get(429, 0) > 0 and statuses.get(400, 0) <= 60, statuses
    return str(statuses)


def sessions_of_tokens():
    """Sessions that outlive their access token; refreshes at once"""
    user = add_user("tokens", None)
    client = Client(user)
    raw = client.must("POST", "/personal-access-tokens", {"name": "token", "expiry": 0})["token"]
    session = Client().must("POST", "/personal-access-tokens/login", {"token": raw})["access_token"]["token"]
    won = []
    in_threads(8, lambda _: won.append(Client().call("POST", "/users/refresh-token", {"token": session})))
    winners = [reply["access_token"]["token"] for status, reply in won if status == 200]
    assert len(winners) == 1, won
    client.must("DELETE", "/personal-access-tokens/token")
    status, _ = Client(token=winners[0]).call("GET", "/users/me")
    assert status == 401, status


def more_rights():
    """A user with manage_users who wants more"""
    user = add_user("manager", some(manage_users=1, read_users=1))
    manager = Client(user)
    number = manager.must("GET", "/users/manager")["id"]
    strong = add_user("strong", ALL)
    target = manager.must("GET", "/users/strong")["id"]
    weapon = {"username": "helper", "password": "helper-pass-1", "status": "active", "permissions": ALL}
    for call in (("PUT", f"/users/{number}/permissions", {"permissions": ALL}), ("POST", "/users", weapon),
                 ("DELETE", f"/users/{target}"), ("PUT", f"/users/{target}", {"username": "renamed"}),
                 ("PUT", f"/users/{target}", {"status": "inactive"}), ("PUT", f"/users/{target}/permissions", {"permissions": None}),
                 ("PUT", f"/users/{target}/password", {"current_password": "", "new_password": "taken-over-1"}), ("DELETE", "/users/0")):
        status, reply = manager.call(*call)
        assert 400 <= status < 500, f"{call}: {status} {reply}"
    Client(strong).must("GET", "/users/me")


def foreign_page():
    """Requests from a foreign page"""
    root = Client(ROOT)
    for headers in ({"Sec-Fetch-Site": "cross-site"}, {"Sec-Fetch-Site": "same-site"}, {"Origin": "https://evil.example"}):
        for call in (("POST", "/streams", {"name": "foreign"}), ("DELETE", "/streams/other"),
                     ("POST", "/streams/other/topics/other/messages", message()),
                     ("GET", "/streams/other/topics/other/messages?partition_id=0&kind=next&count=1&auto_commit=true")):
            status, reply = root.call(*call, headers=headers)
            assert status == 403, f"{headers} {call}: {status} {reply}"


def race_for_a_topic():
    """16 clients that create, write to and delete the same topic"""
    user = add_user("racer", some(manage_streams=1, manage_topics=1, send_messages=1, poll_messages=1))
    end = time.monotonic() + 40 * SCALE
    wrong = []
    def race(_):
        client = Client(user)
        while time.monotonic() < end:
            for call in (("POST", "/streams/other/topics", {"name": "raced", "partitions_count": 3, "compression_algorithm": "none",
                                                            "message_expiry": 0, "max_topic_size": 0}),
                         ("POST", "/streams/other/topics/raced/messages", message()), ("DELETE", "/streams/other/topics/raced")):
                answer = client.call(*call)
                if answer[0] >= 500:
                    wrong.append((call[:2], answer))
    in_threads(16, race)
    assert not wrong, f"{len(wrong)} times, first {wrong[0]}"


def slow_bodies_of_a_user():
    """Announced bodies of one user that never arrive"""
    user = add_user("slow", some(send_messages=1))
    head = {"Authorization": basic(user), "Content-Type": "application/json"}
    Client(user).call("GET", "/users/me")
    path = "/streams/other/topics/other/messages"
    heads = [request("POST", path, {**head, "Content-Length": 2_000_000}, b"{")] * scaled(500)
    heads += [request("POST", path, {**head, "Content-Type": "application/x-ndjson", "Transfer-Encoding": "chunked"})] * scaled(500)
    hold(heads, 35 * SCALE, b"1\r\nx\r\n")


def unread(user, path, count, seconds, accept="application/json"):
    head = request("GET", path, {"Authorization": basic(user), "Accept": accept})
    held = []
    for _ in range(count):
        with contextlib.suppress(OSError):
            s = socket.socket()
            s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4_096)
            s.connect(("127.0.0.1", PORT))
            s.sendall(head)
            held.append(s)
    time.sleep(seconds)
    [s.close() for s in held]


def unread_lists():
    """Long lists that nobody reads"""
    user = add_user("lister", some(read_streams=1, read_topics=1))
    Client(ROOT).must("POST", "/streams", {"name": "many"})
    in_threads(8, lambda n: [add_topic("many", f"topic-{n}-{k}") for k in range(scaled(375))])
    for _ in range(3):
        unread(user, "/streams/many/topics", scaled(700), 15 * SCALE)


def unread_polls():
    """Long polls that nobody reads"""
    user = add_user("poller", some(poll_messages=1))
    add_topic("other", "big")
    root = Client(ROOT)
    for _ in range(40):
        root.must("POST", "/streams/other/topics/big/messages", message(b"x" * 1_000_000))
    for accept in ("application/json", "application/octet-stream"):
        unread(user, "/streams/other/topics/big/messages?partition_id=0&kind=first&count=100", scaled(700), 30 * SCALE, accept)


def busy_user():
    """One user who reads and writes as much as possible"""
    user = add_user("busy", some(poll_messages=1, send_messages=1, read_streams=1, read_topics=1))
    add_topic("other", "busy")
    end = time.monotonic() + 40 * SCALE
    big = message(b"x" * 1_000_000)
    def load(n):
        client = Client(user)
        while time.monotonic() < end:
            quietly(lambda: client.call("POST", "/streams/other/topics/busy/messages", big) if n % 2 else client.call(
                "GET", "/streams/other/topics/busy/messages?partition_id=0&kind=first&count=100"))
    in_threads(64, load)


ATTACKS = [long_names, slow_bodies_of_strangers, wrong_passwords, slow_heads, poll_after_revocation, many_partitions, logouts,
           change_password, sessions_of_tokens, more_rights, foreign_page, race_for_a_topic, slow_bodies_of_a_user, unread_lists,
           unread_polls, busy_user]


def run(attack):
    with server() as process:
        Client(ROOT).must("POST", "/streams", {"name": "other"})
        add_topic("other", "other")
        writer, known = add_user("writer", some(send_messages=1)), add_user("known", None)
        login(writer), login(known)
        for _ in range(300):  # no attack on a cold JVM: the limits are those of a server that has been up for a while
            Client(writer).must("POST", "/streams/other/topics/other/messages", message())
        stop, results = multiprocessing.Event(), multiprocessing.Queue()
        observer = multiprocessing.Process(target=observe, args=(PORT, writer, known, stop, results))
        observer.start()
        wrong, said = [], None
        try:
            said = attack()
        except Exception as e:
            wrong.append(f"{type(e).__name__}: {e}"[:600])
        time.sleep(1)
        stop.set()
        slowest, writes, logins, failures, first = results.get(timeout=120)
        observer.join()
        if process.poll() is not None:
            wrong.append(f"the server has ended with {process.returncode}")
        if failures:
            wrong.append(f"{failures} calls of others failed, first {first}")
        if slowest > SLOWEST_WRITE:
            wrong.append("a write of another user took too long")
        print(f"{'BROKEN' if wrong else 'holds '} {attack.__doc__}: slowest write of another user {slowest:.2f} s "
              f"({writes} writes, {logins} logins{', ' + said if said else ''})", *wrong, sep="\n         ", flush=True)
        return not wrong


if __name__ == "__main__":
    if sys.argv[1:] == ["--list"]:
        print(*range(1, len(ATTACKS) + 1), sep="\n")
        sys.exit()
    chosen = [ATTACKS[int(n) - 1] for n in sys.argv[1:]] or ATTACKS
    sys.exit(0 if all([run(attack) for attack in chosen]) else 1)
