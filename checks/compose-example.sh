#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs examples/compose: at its first start, after a restart and after a kill, one job must be done and one must become a dead letter.
# Needs curl, Docker Compose, the image keptlog, and the port in PORT (default 3000). Removes its containers and volumes at the end.
set -euo pipefail
cd "$(dirname "$0")/../examples/compose"
export PORT=${PORT:-3000} ROOT_PASSWORD=compose-pass-1

example() { timeout --foreground 10m docker compose --project-name keptlog-example-try "$@"; }

# Of this round only, because a container that is created again has lost its log.
since=$(date +%s)
done_jobs() { example logs --since "$since" mailer | grep -c 'Sent a mail to anna@example.org'; }

dead_jobs() {
    curl -sf -m 30 -u "root:$ROOT_PASSWORD" -H 'Accept: application/octet-stream' \
        "http://127.0.0.1:$PORT/streams/shop/topics/mails-dead/messages?kind=first&count=100" | grep -c ben
}

expect() {
    local end=$((SECONDS + 240))
    until [ "$(dead_jobs)" = "$1" ] && [ "$(done_jobs)" -ge 1 ]; do
        [ $SECONDS -lt $end ] || { echo "In round $1, $(done_jobs) jobs are done and $(dead_jobs) are dead."; exit 1; }
        sleep 2
    done
    since=$(date +%s)
}

trap 'example logs --tail 30; example down --volumes' EXIT
example up --detach
expect 1
example restart
expect 2
example kill keptlog
example up --detach
expect 3
echo "examples/compose works, also after a restart and a kill."
