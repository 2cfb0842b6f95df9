#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Follows docs/identity.md with real issuers, in a network namespace that has only loopback, so that no client can reach AWS.

  checks/identity.py [PART…]    runs these parts, or all

  install    only installs the issuers, Kubernetes' API server and the clients, which the other parts also do
  keycloak   a program's token, and a person's sign-in in Chromium; then a restart and a restore while Keycloak is away
  provider   a person's sign-in to the console and to keptlog login at node-oidc-provider, which rotates its refresh tokens
  server     boto3, AWS's Java SDK and the commands with a service account's token, also after a rotation of the signing key
  nodes      the same on three nodes, one of which cannot fetch the issuer's keys

No container runs: the API server admits the guide's pod, and this script asks for its token as the kubelet would.
Build the jar before. Needs root, ip, micromamba, Maven, npm, JAVA_HOME, chromium and chromium-driver. After a failure, the logs stay in the directory it names.
"""
import base64
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
import uuid
from pathlib import Path
from typing import Any

import kubernetes
from sqs import Proxy
from starter import (
    HTTP,
    JAVA,
    PASSWORD,
    QUICK,
    TOP,
    USER,
    Program,
    keptlog,
    maven,
    require,
)

SOURCES = TOP / "checks/identity"
INSTALLED = TOP / "target/identity"
KEYCLOAK = "26.7.3"
PROVIDER = "oidc-provider@9.16.1"
SERVER_ENV, DEFINITIONS, POD, COMPANY, OPERATORS = re.findall(r"```(?:yaml|properties)\n(.*?)```", (TOP / "docs/identity.md").read_text(), re.DOTALL)
ROOT = "Basic " + base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()
URL = "http://127.0.0.1:3000"
REALM = "http://127.0.0.1:8080/realms/shop"


def install_provider() -> None:
    (INSTALLED / "provider").mkdir(parents=True, exist_ok=True)
    shutil.copy(SOURCES / "provider.mjs", INSTALLED / "provider")
    subprocess.run(["npm", "install", "--silent", "--ignore-scripts", "--prefix", INSTALLED / "provider", PROVIDER], check=True)


def install() -> None:
    kubernetes.install()
    done = INSTALLED / "installed"
    wanted = KEYCLOAK + (SOURCES / "pom.xml").read_text() + (TOP / "checks/sqs/requirements.txt").read_text()
    if done.exists() and done.read_text() == wanted:
        return
    shutil.copytree(SOURCES, INSTALLED, dirs_exist_ok=True)
    subprocess.run([sys.executable, "-m", "venv", INSTALLED / "venv"], check=True)
    subprocess.run([INSTALLED / "venv/bin/pip", "install", "-q", *re.findall(r"boto3==\S+", wanted)], check=True)
    maven(INSTALLED, "dependency:build-classpath", "dependency:copy", "-Dmdep.outputFile=classpath", "-DoutputDirectory=.",
          f"-Dartifact=org.keycloak:keycloak-quarkus-dist:{KEYCLOAK}:tar.gz")
    subprocess.run(["tar", "xf", f"keycloak-quarkus-dist-{KEYCLOAK}.tar.gz"], cwd=INSTALLED, check=True)
    done.write_text(wanted)


def call(method: str, url: str, body: Any = None, login: str = ROOT) -> tuple[int, Any]:
    headers = {"Content-Type": "application/json"} | ({"Authorization": login} if login else {})
    request = urllib.request.Request(url, None if body is None else json.dumps(body).encode(), headers, method=method)
    try:
        with HTTP.open(request, timeout=120) as reply:
            return reply.status, json.loads(reply.read() or "null")
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read()


def must(method: str, url: str, body: Any = None, login: str = ROOT) -> Any:
    status, reply = call(method, url, body, login)
    require(status < 300, f"{method} {url}: {status} {reply}")
    return reply


def await_ready(server: Program) -> None:
    server.wait("the server", lambda: server.find("Ready: http"))


def require_no_token(server: Program) -> None:
    require(not server.find(r"(?:eyJ|kpst_)[\w-]{20}"), f"{server.log} has a token.")


class Browser:
    """Chromium, through the WebDriver protocol."""

    def __init__(self, directory: Path, running: contextlib.ExitStack) -> None:
        self.driver = running.enter_context(Program(["chromedriver", "--port=9515"], directory / "browser.log", {}))
        self.driver.wait("the browser", lambda: self.driver.find("started successfully"))
        options = ["--headless=new", "--no-sandbox", "--disable-dev-shm-usage", "--disable-gpu", "--disable-background-networking", "--no-proxy-server",
                   "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", f"--user-data-dir={directory}/browser"]
        self.url = "http://127.0.0.1:9515/session"
        wanted = {"goog:chromeOptions": {"args": options}, "timeouts": {"implicit": 90_000}}
        self.url += "/" + self.do("", capabilities={"alwaysMatch": wanted})["sessionId"]

    def do(self, command: str, **arguments: Any) -> Any:
        return must("POST", self.url + command, arguments, "")["value"]

    def find(self, xpath: str) -> str:
        return "/element/" + next(iter(self.do("/element", using="xpath", value=xpath).values()))

    def token(self) -> str:
        return self.do("/execute/sync", script="return JSON.parse(sessionStorage['keptlog.session']).token", args=[])


def realm() -> dict[str, Any]:
    def mapper(kind: str, config: dict[str, str]) -> list[dict[str, Any]]:
        return [{"name": kind, "protocol": "openid-connect", "protocolMapper": f"oidc-{kind}-mapper", "config": config}]

    program = {"secret": PASSWORD, "serviceAccountsEnabled": True, "standardFlowEnabled": False}
    return {
        "realm": "shop", "enabled": True, "accessTokenLifespan": 3_600, "groups": [{"name": "shop-operators"}],
        "users": [{"username": "operator", "enabled": True, "email": "operator@example.com", "firstName": "Test", "lastName": "Operator",
                   "groups": ["shop-operators"], "credentials": [{"type": "password", "value": PASSWORD}]}],
        "clients": [
            {"clientId": "keptlog", "publicClient": True, "redirectUris": [URL + "/"], "webOrigins": [URL],
             "attributes": {"access.token.lifespan": "20", "pkce.code.challenge.method": "S256"},
             "protocolMappers": mapper("group-membership", {"claim.name": "groups", "full.path": "false", "id.token.claim": "true"})},
            program | {"clientId": "plain"},
            program | {"clientId": "billing", "protocolMappers": mapper("audience", {"included.custom.audience": "keptlog", "access.token.claim": "true"})}]}


def token_of(client: str) -> str:
    form = f"grant_type=client_credentials&client_id={client}&client_secret={PASSWORD}"
    with HTTP.open(REALM + "/protocol/openid-connect/token", form.encode(), timeout=120) as reply:
        return json.load(reply)["access_token"]


def sign_in(browser: Browser) -> None:
    browser.do("/url", url=URL)
    browser.do(browser.find("//button[.='Sign in with company']") + "/click")
    browser.do(browser.find("//input[@id='username']") + "/value", text="operator")
    browser.do(browser.find("//input[@id='password']") + "/value", text=PASSWORD + "\n")
    stays_signed_in(browser)


def stays_signed_in(browser: Browser) -> None:
    browser.find("//h1[.='Overview']")
    first = "Bearer " + browser.token()
    kubernetes.until("the first token has expired", lambda: call("GET", URL + "/users/me", login=first)[0] == 401)
    browser.do("/url", url=URL + "/#/users/me")
    browser.find("//h1[.='operators']")
    print("A person has signed in, and has stayed beyond the end of their first token.")


def with_keycloak(directory: Path, running: contextlib.ExitStack) -> None:
    home = INSTALLED / f"keycloak-{KEYCLOAK}"
    shutil.rmtree(home / "data", ignore_errors=True)
    (home / "data/import").mkdir(parents=True)
    (home / "data/import/shop-realm.json").write_text(json.dumps(realm()))
    issuer = running.enter_context(Program([str(home / "bin/kc.sh"), "start-dev", "--import-realm", "--http-host=127.0.0.1"],
                                           directory / "keycloak.log", {"JAVA_OPTS_APPEND": QUICK[0]}))
    (directory / "application.properties").write_text(COMPANY.replace("https://login.example.com/realms/shop", REALM))

    def start(name: str, data: str, *more: str) -> Program:
        started = running.enter_context(keptlog(directory / f"{name}.log", f"--keptlog.data-dir={data}", "--keptlog.access-log=stdout",
                                                f"--keptlog.archive.url=file://{directory}/archive", "--keptlog.sqs.master-secret=none", *more))
        await_ready(started)
        return started

    (directory / "archive").mkdir()
    with keptlog(directory / "init.log", "archive", "init", f"file://{directory}/archive") as command:
        require(command.process.wait(120) == 0, command.log.read_text())
    issuer.wait("Keycloak", lambda: issuer.find("Listening on") and call("GET", REALM, login="")[0] == 200)
    (directory / "operators.yaml").write_text(OPERATORS)
    server = start("first", "data", "--keptlog.definitions=operators.yaml")
    must("POST", URL + "/users", {"username": "billing", "identities": [{"issuer": "company", "claims": {"client_id": "billing"}}],
                                  "permissions": {"global": {"manage_streams": True}}})
    token = token_of("billing")
    explained = must("POST", URL + "/identities/explain", {"token": token})
    require(explained["users"] == ["billing"], str(explained))
    must("POST", URL + "/streams", {"name": "shop"}, "Bearer " + token)
    reason = must("POST", URL + "/identities/explain", {"token": token_of("plain")})["reason"]
    require("audience is [account]" in reason, reason)
    print(f"A program's token of {len(token)} characters works.")
    with contextlib.ExitStack() as browsing:
        sign_in(Browser(directory, browsing))

    issuer.kill()
    for name, *arguments in ("restart", "data"), ("restore", "empty", "--keptlog.archive.on-empty=restore"):
        server.process.terminate()
        server.process.wait(60)
        require_no_token(server)
        server = start(name, *arguments)
        must("GET", URL + "/streams/shop", login="Bearer " + token)
        print(f"Without Keycloak, the token works after a {name}.")
    server.wait("the finding", lambda: "issuer_unreachable" in str(must("GET", URL + "/attention")))


def with_provider(directory: Path, running: contextlib.ExitStack) -> None:
    issuer = running.enter_context(Program(["node", str(INSTALLED / "provider/provider.mjs")], directory / "provider.log", {}))
    issuer.wait("the issuer", lambda: issuer.find("Listening"))
    (directory / "application.properties").write_text(
        COMPANY.replace("https://login.example.com/realms/shop", "http://127.0.0.1:8080") + "keptlog.issuers.company.console-scope=openid groups\n")
    (directory / "operators.yaml").write_text(OPERATORS)
    server = running.enter_context(keptlog(directory / "server.log", "--keptlog.data-dir=data", "--keptlog.definitions=operators.yaml"))
    await_ready(server)
    browser = Browser(directory, running)
    browser.do("/url", url=URL)
    browser.do(browser.find("//button[.='Sign in with company']") + "/click")
    stays_signed_in(browser)

    def command(name: str, *arguments: str) -> Program:
        own = {"KEPTLOG_ROOT_PASSWORD": "", "XDG_CONFIG_HOME": str(directory), "KEPTLOG_CLIENT_PROMPT": "never"}
        return running.enter_context(keptlog(directory / f"{name}.log", *arguments, more_variables=own))

    def succeeds(program: Program, text: str) -> None:
        require(program.process.wait(120) == 0 and program.find(text), program.log.read_text())

    login = command("login", "login")
    login.wait("the address", lambda: login.find(r"Open (\S+)"))
    browser.do("/url", url=login.find(r"Open (\S+)")[0])
    browser.do(browser.find("//button[.='Confirm']") + "/click")
    succeeds(login, "as operators")
    first = "Bearer " + json.loads((directory / "keptlog/logins.json").read_text())[0]["tokens"]["token"]
    kubernetes.until("the first token has expired", lambda: call("GET", URL + "/users/me", login=first)[0] == 401)
    # A refresh token that is used twice ends the whole login.
    for one in [command(f"show-{i}", "user", "show", "me") for i in range(3)]:
        succeeds(one, "User operators")
    succeeds(command("logout", "logout"), "Logged out")
    require(issuer.find("Revoked"), "The refresh token was not revoked.")
    require(command("refused", "user", "show", "me").process.wait(120) == 2, "A command works after the logout.")
    require_no_token(server)
    print("The commands have logged in, shared a renewal, and logged out.")


def variables(block: str, replaced: dict[str, object]) -> dict[str, str]:
    """Those of a block in the guide, with the addresses and files of this check."""
    for old, new in replaced.items():
        require(old in block, f"The guide no longer has {old}.")
        block = block.replace(old, str(new))
    return dict(re.findall(r'name: (\w+), value: "(.*?)"', block))


def job(worker: Program) -> str:
    name = uuid.uuid4().hex
    assert worker.process.stdin
    worker.process.stdin.write(f"{name}\n".encode())
    worker.wait("a job", lambda: worker.find(f"^{name}: .*\n"))
    return worker.find(f"^{name}: (.*)")[0]


class Balancer(Proxy):
    def loses_reply(self, request: bytes) -> bool:
        return False


def start_kubernetes(directory: Path, running: contextlib.ExitStack) -> dict[str, str]:
    """Writes the pod's token to pod.token, and returns the server's variables."""
    plane = kubernetes.ControlPlane(directory, running, "--authorization-mode=RBAC")
    (directory / "pod.yaml").write_text(POD)
    kubernetes.must("create", "namespace", "shop")
    kubernetes.must("create", "serviceaccount", "-n", "shop", "keptlog")
    kubernetes.must("apply", "-f", str(directory / "pod.yaml"))
    for name, *arguments in ("server", "keptlog"), ("pod", "mailer", "--audience=keptlog", "--bound-object-kind=Pod", "--bound-object-name=mailer"):
        (directory / f"{name}.token").write_text(kubernetes.kubectl("create", "token", "-n", "shop", *arguments).stdout)
    mounted = "/var/run/secrets/kubernetes.io/serviceaccount/"
    return variables(SERVER_ENV, {"https://kubernetes.default.svc.cluster.local": plane.url,
                                  mounted + "token": directory / "server.token", mounted + "ca.crt": directory / "cert.pem"})


def with_kubernetes(directory: Path, running: contextlib.ExitStack, count: int) -> None:
    trust = start_kubernetes(directory, running)
    nodes = [f"127.0.0.1:{3100 + 10 * i}" for i in range(count)]
    servers = []
    for i, node in enumerate(nodes):
        cluster = [f"--keptlog.cluster.nodes={','.join(nodes)}", f"--keptlog.cluster.node={node}",
                   "--keptlog.cluster.secret=the-secret-of-a-cluster-under-test"] if count > 1 else []
        own = {name: value for name, value in trust.items() if i < 2 or not name.endswith("TOKEN_FILE")}
        servers.append(running.enter_context(keptlog(directory / f"server-{i}.log", f"--server.port={3000 + i}", f"--keptlog.data-dir=data-{i}",
                                                     *cluster, more_variables=own)))
    for server in servers:
        await_ready(server)
    servers[0].wait("the definitions", lambda: call("POST", URL + "/definitions", {"text": DEFINITIONS})[0] == 200)
    token = directory / "pod.token"
    for i, server in enumerate(servers):
        server.wait("the keys", lambda i=i: call("GET", f"http://127.0.0.1:{3000 + i}/users/me", login="Bearer " + token.read_text().strip())[0] == 200)
    require(count == 1 or servers[2].find("cannot be fetched.*status 40[13]"), "Kubernetes has handed out its keys without a token.")
    with keptlog(directory / "command.log", "user", "show", "me", more_variables={"KEPTLOG_ROOT_PASSWORD": "", "KEPTLOG_CLIENT_TOKEN_FILE": str(token)}) as command:
        require(command.process.wait(120) == 0 and command.find("User mailer"), command.log.read_text())

    # Each connection goes to the next node, so a key is used on another node than the one that has issued it.
    pod = variables(POD, {"http://keptlog:3000": Balancer([3000 + i for i in range(count)]).url, "/var/run/keptlog/token": token})
    run_workers(directory, running, pod | {"AWS_EC2_METADATA_DISABLED": "true", "AWS_MAX_ATTEMPTS": "10",
                                           "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull})
    for server in servers:
        require_no_token(server)


def run_workers(directory: Path, running: contextlib.ExitStack, pod: dict[str, str]) -> None:
    commands = {"boto3": [str(INSTALLED / "venv/bin/python"), str(SOURCES / "worker.py")],
                "java": [JAVA, *QUICK, "-cp", (INSTALLED / "classpath").read_text(), str(SOURCES / "Worker.java")]}

    def start(name: str) -> Program:
        worker = running.enter_context(Program(commands[name], directory / f"{name}-{uuid.uuid4().hex[:4]}.log", pod))
        require(job(worker) == "done", worker.log.read_text())
        return worker

    workers = {name: start(name) for name in commands}
    must("POST", URL + "/signing-key/rotate")
    for name, worker in workers.items():
        outcomes = [job(worker) for _ in range(3)]
        # The guide says that boto3 gets a new key by itself.
        require(set(outcomes) <= ({"done"} if name == "boto3" else {"done", "ExpiredToken"}), f"{name}: {outcomes}")
        print(f"{name} works with the pod's token. Its next jobs after a rotation: {outcomes}")
    workers = {name: start(name) for name in commands}
    must("PUT", URL + "/users/mailer/identities", {"identities": []})
    for worker in workers.values():
        worker.wait("the refusal", lambda worker=worker: job(worker) in ("ExpiredToken", "AccessDenied"))
    print("Both work after a restart, and are refused once their identity is removed.")


def main() -> None:
    parts = {"keycloak": with_keycloak, "provider": with_provider,
             "server": lambda *place: with_kubernetes(*place, 1), "nodes": lambda *place: with_kubernetes(*place, 3)}
    if not set(sys.argv[1:]) <= {"install", "--inside", *parts}:
        sys.exit(__doc__)
    if "--inside" not in sys.argv:
        if sys.argv[1:] != ["provider"]:
            install()
        if not sys.argv[1:] or {"provider", "install"} & set(sys.argv):
            install_provider()
        plain = {name: value for name, value in os.environ.items() if not name.startswith("AWS_") and not name.lower().endswith("_proxy")}
        os.execvpe("unshare", ["unshare", "--net", sys.executable, "-u", __file__, "--inside", *(sys.argv[1:] or parts)], plain)
    require(not subprocess.check_output(["ip", "-o", "link", "show", "up"]), "The network namespace is not a new one.")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for name in filter(parts.__contains__, sys.argv):
        directory = Path(tempfile.mkdtemp(prefix="keptlog-identity-"))
        print(f"== {name}, in {directory}")
        with contextlib.ExitStack() as running:
            parts[name](directory, running)
        shutil.rmtree(directory)


if __name__ == "__main__":
    main()
