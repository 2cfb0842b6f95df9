#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the main job of one package: it starts the server, sends a message with the package's own command line, kills the server, starts it again,
# and reads the message. The release workflow runs it on each package before it publishes any.
#
#   checks/package.sh jar FILE                  needs Java 25 on the path
#   checks/package.sh tarball FILE [CPU]        with CPU, on that emulated processor (qemu-x86_64 -cpu help, package qemu-user), which takes minutes
#   checks/package.sh directory DIR [CPU]       the same for an unpacked tar.gz
#   checks/package.sh image NAME                needs docker, or another engine in ENGINE
#   checks/package.sh deb FILE                  needs root and systemd. It installs and purges the package, so use a machine that you throw away
#
# Needs curl and python3.
set -euo pipefail
kind=${1:?Name the kind of package: jar, tarball, directory, image or deb}
package=${2:?Name the package}
cpu=${3:-}

work=$(mktemp -d)
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
password=$(python3 -c 'import secrets; print(secrets.token_hex(12))')
settings=(KEPTLOG_ROOT_USERNAME=root "KEPTLOG_ROOT_PASSWORD=$password" KEPTLOG_WRITE_TIMEOUT=60s)
export KEPTLOG_CLIENT_URL=http://127.0.0.1:$port KEPTLOG_CLIENT_USERNAME=root KEPTLOG_CLIENT_PASSWORD=$password

# Each kind of package has these four functions, and the command line in $keptlog. These are for a server that is a child of this script.
server=
start() {
    (cd "$work" && exec env "${settings[@]}" "SERVER_PORT=$port" "${keptlog[@]}" >> log 2>&1) &
    server=$!
}
runs() { kill -0 "$server"; }
crash() {
    kill -KILL "$server"
    wait "$server" 2> /dev/null || true
    server=
}
remove() {
    [ -z "$server" ] || ! runs || crash
    [ ! -f "$work/log" ] || cat "$work/log"
}

use_directory() {
    keptlog=("$work/home/bin/keptlog")
    if [ -n "$cpu" ]; then
        local java=$work/home/runtime/bin/java
        mv "$java" "$java.native"
        # With AOTMode=on, the JVM fails if it cannot use its cache.
        printf '#!/bin/sh\nexec qemu-%s -cpu %s %s -XX:AOTMode=on -XX:-CreateCoredumpOnCrash "$@"\n' "$(uname -m)" "$cpu" "$java.native" > "$java"
        chmod +x "$java"
    fi
}

trap 'rm -rf "$work"' EXIT
case $kind in
    jar) keptlog=(java -jar "$(realpath "$package")") ;;
    tarball)
        mkdir "$work/home"
        tar -xzf "$package" -C "$work/home" --strip-components=1
        use_directory
        ;;
    directory)
        cp -a "$package" "$work/home"
        use_directory
        ;;
    image)
        engine=${ENGINE:-docker}
        name=keptlog-check-$port
        keptlog=("$engine" exec --interactive --env KEPTLOG_CLIENT_USERNAME --env KEPTLOG_CLIENT_PASSWORD "$name" keptlog)
        "$engine" create --name "$name" --read-only --tmpfs /tmp --publish "127.0.0.1:$port:3000" "${settings[@]/#/--env=}" "$package"
        start() { "$engine" start "$name"; }
        runs() { [ "$("$engine" inspect --format '{{.State.Running}}' "$name")" = true ]; }
        crash() { "$engine" kill "$name" && "$engine" wait "$name"; }
        remove() { "$engine" logs "$name"; "$engine" rm --force --volumes "$name"; }
        ;;
    deb)
        if [ -e /var/lib/keptlog ] || [ -e /etc/keptlog ]; then
            echo "This machine has Keptlog's data or settings, and the check would delete them." >&2
            exit 2
        fi
        keptlog=(/usr/bin/keptlog)
        # Installing starts the service, so its settings come first.
        unit=/run/systemd/system/keptlog.service.d
        mkdir "$unit"
        printf '[Service]\nEnvironment=%s SERVER_PORT=%s\n' "${settings[*]}" "$port" > "$unit/check.conf"
        # After a crash, systemd must start it again by itself.
        start() { [ -e /usr/bin/keptlog ] || dpkg --install "$package"; }
        runs() { systemctl is-enabled --quiet keptlog; }
        crash() { systemctl kill --signal KILL keptlog; }
        remove() { journalctl --no-pager --unit keptlog; rm -r "$unit"; dpkg --purge keptlog; rm -rf /var/lib/keptlog; }
        ;;
    *)
        echo "There is no kind of package named $kind. Use jar, tarball, directory, image or deb." >&2
        exit 2
        ;;
esac

# Shows the server's log only after a failure.
finish() {
    local status=$?
    remove > "$work/removed" 2>&1 || true
    [ "$status" = 0 ] || cat "$work/removed"
    rm -rf "$work"
}
trap finish EXIT

await_ready() {
    local deadline=$((SECONDS + 300))
    [ -z "$cpu" ] || deadline=$((SECONDS + 3600))
    until curl --silent --fail --max-time 60 --output /dev/null "$KEPTLOG_CLIENT_URL/actuator/health/readiness"; do
        runs || { echo "The server has ended." >&2; exit 1; }
        [ "$SECONDS" -lt "$deadline" ] || { echo "The server did not become ready." >&2; exit 1; }
        sleep 1
    done
}

start
await_ready
"${keptlog[@]}" stream create shop
"${keptlog[@]}" topic create shop orders --durability persisted --option stored_compression=zstd
# Long enough to be compressed, which needs the library's native code for this processor.
message=$(printf 'kept %.0s' {1..200})
echo "$message" | "${keptlog[@]}" produce shop orders
crash
start
await_ready
read=$(curl --silent --show-error --fail-with-body --max-time 300 --user "root:$password" --header 'Accept: application/octet-stream' \
    "$KEPTLOG_CLIENT_URL/streams/shop/topics/orders/messages?kind=first")
[ "$read" = "$message" ] || { echo "The server has returned another message: $read" >&2; exit 1; }
echo "$package has kept a message through a crash${cpu:+ on an emulated $cpu}."
