#!/usr/bin/env bash
# The contract against a running server: schemathesis tries openapi.yaml, and a Python and a Java client generated from it do a round trip.
#
#   checks/contract.sh [fuzz|client]      both without an argument; needs target/keptlog.jar, python3 with venv, and PyPI
#   checks/contract.sh install [fuzz]     only installs the tools, or only the fuzzer
#
# The seed is FUZZ_SEED, or else TEST_SEED, or else 1; it is printed. The fuzzer tries a fixed number of requests for each operation.
# With FUZZ_SECONDS, it also tries the boundaries of each schema, and goes on for so long. The tools are kept in target/contract.
set -euo pipefail
cd "$(dirname "$0")/.."

what=${1:-all}
seed=${FUZZ_SEED:-${TEST_SEED:-1}}
size=(--phases 'examples,fuzzing' --max-examples 3)
[ -z "${FUZZ_SECONDS:-}" ] || size=(--phases 'examples,coverage,fuzzing' --max-examples 20 --max-time "$FUZZ_SECONDS")
tools=(-r checks/contract-requirements.txt)
[ "${*: -1}" != fuzz ] || tools=(-c checks/contract-requirements.txt schemathesis)
. checks/server.sh
out=$PWD/target/contract
mkdir -p "$out"
if [ ! -x "$out/venv/bin/pip" ]; then
    python3 -m venv "$out/venv"
fi
"$out/venv/bin/pip" install -q --disable-pip-version-check --no-compile "${tools[@]}" || {
    echo "The contract was not tried: its tools cannot be installed from PyPI."
    [ -z "${FAIL_ON_SKIP:-}" ] || exit 1
    exit 0
}
[ "$what" != install ] || exit 0

# Generates and builds both clients, which needs no server.
clients() {
    rm -rf "$out/client" "$out/java-client"
    PATH="$(dirname "$(command -v "$java")"):$PATH"
    "$out/venv/bin/openapi-generator-cli" generate -g python -i openapi.yaml -o "$out/client" --additional-properties=packageName=keptlog_client
    "$out/venv/bin/pip" install -q --disable-pip-version-check "$out/client"
    # The command of docs/reference/api.md, as it stands there.
    eval "$(sed -n 's|^target/contract/venv/bin/openapi-generator-cli |"$out/venv/bin/openapi-generator-cli" |p' docs/reference/api.md)"
    mvn -q -B -ntp -f "$out/java-client/pom.xml" -Dmaven.test.skip=true package
}
if [ "$what" != fuzz ]; then
    (set -e; clients) > "$out/clients.log" 2>&1 &
    clients=$!
fi

start_server contract-1 "$out/server.log"

if [ "$what" != client ]; then
    # A user of the tool's own: what it makes of root's password and tokens must not end the run.
    curl -fsS -o /dev/null -u root:contract-1 "$url/users" -H 'Content-Type: application/json' -d '{"username": "fuzz",
        "password": "contract-2", "status": "active", "permissions": {"global": {"manage_servers": true, "read_servers": true,
        "manage_users": false, "read_users": true, "manage_streams": true, "read_streams": true, "manage_topics": true,
        "read_topics": true, "poll_messages": true, "send_messages": true}, "streams": null}}'
    # Something to read, under the names that the examples of the document use.
    for body in '/streams {"name": "orders"}' \
        '/streams/orders/topics {"name": "events", "partitions_count": 3, "compression_algorithm": "none", "message_expiry": 0, "max_topic_size": 0}' \
        '/streams/orders/topics/events/messages {"partitioning": {"kind": "partition_id", "value": "AAAAAA=="}, "messages": [{"payload": "aGVsbG8="}]}'; do
        curl -fsS -o /dev/null -u root:contract-1 "$url${body%% *}" -H 'Content-Type: application/json' -d "${body#* }"
    done
    # With one worker, a seed repeats the order of the requests.
    # Secret URLs are left out: the tool cannot guess a secret, and each wrong one counts as a failed login of this address.
    # Without a database of examples, a seed does not depend on earlier runs.
    echo "schemathesis: seed $seed, ${size[*]}"
    (cd "$out" && PYTHONHASHSEED=0 PYTHONPATH=../../checks SCHEMATHESIS_HOOKS=contract_hooks venv/bin/st run ../../openapi.yaml --url "$url" --auth fuzz:contract-2 --seed="$seed" "${size[@]}" \
        --generation-database none --workers 1 --request-timeout 45 --continue-on-failure --warnings off --exclude-path-regex '^/(inboxes|read-links)/' \
        --checks not_a_server_error,status_code_conformance,content_type_conformance,response_headers_conformance,response_schema_conformance) \
        2>&1 | tee "$out/schemathesis.log"
    if grep -q ' ERROR ' "$out/server.log"; then
        echo "the server has logged an error:"
        grep ' ERROR ' "$out/server.log" | head -20
        exit 1
    fi
fi

if [ "$what" != fuzz ]; then
    wait "$clients" || { tail -40 "$out/clients.log"; exit 1; }
    "$out/venv/bin/python" checks/contract-client.py "$url" root contract-1
    "$java" -cp "$out/java-client/target/classes:$out/java-client/target/lib/*" checks/ContractClient.java "$url" root contract-1
fi
