#!/usr/bin/env bash
# Runs Apache Iggy's own clients against a server, side by side: the Rust client of the newest HTTP API (0.10) and the Python client of the one
# before (0.9). The Java client 0.9.0 runs in the tests (IggySdkTest).
#
#   checks/iggy.sh                        starts target/keptlog.jar
#   checks/iggy.sh URL USER PASSWORD      a running server, for example a broker of a cluster
#   checks/iggy.sh build                  only builds and installs the clients
#   checks/iggy.sh quick [build]          only the Python client
#
# Needs cargo, micromamba and their packages. What is missing is skipped, and the output says so. The first build of the Rust client takes
# some minutes; it is kept in target/iggy.
set -euo pipefail
cd "$(dirname "$0")/.."

out=$PWD/target/iggy
mkdir -p "$out"
quick=false
if [ "${1:-}" = quick ]; then
    quick=true
    shift
fi
newer=()
older=()
if $quick; then
    :
elif ! command -v cargo > /dev/null; then
    echo "skipped: the Rust client (0.10) was not tried, because cargo is missing."
    [ -z "${FAIL_ON_SKIP:-}" ] || exit 1
elif ! cargo fetch -q --manifest-path checks/iggy/Cargo.toml; then
    echo "skipped: the Rust client (0.10) was not tried, because its crates cannot be fetched."
    [ -z "${FAIL_ON_SKIP:-}" ] || exit 1
else
    cargo build -q --manifest-path checks/iggy/Cargo.toml --target-dir "$out"
    newer=("$out/debug/keptlog-iggy-check")
fi
# The client has no wheels for a later Python, and its source takes minutes to compile.
if { [ -x "$out/python-3.13/bin/pip" ] || micromamba create -y -q -p "$out/python-3.13" -c conda-forge python=3.13 pip; } \
    && "$out/python-3.13/bin/pip" install -q --disable-pip-version-check --only-binary :all: apache-iggy==0.9.0; then
    older=("$out/python-3.13/bin/python" checks/iggy/older.py)
else
    echo "skipped: the Python client (0.9) was not tried, because it cannot be installed from PyPI."
    [ -z "${FAIL_ON_SKIP:-}" ] || exit 1
fi
[ ${#newer[@]} -gt 0 ] || [ ${#older[@]} -gt 0 ] || exit 0

[ "${1:-}" != build ] || exit 0

if [ $# -eq 3 ]; then
    server=("$@")
else
    . checks/server.sh
    start_server iggy-check-1 "$out/server.log"
    server=("$url" root iggy-check-1)
fi

failed=0
running=()
if [ ${#newer[@]} -gt 0 ]; then
    timeout 120 "${newer[@]}" "${server[@]}" > "$out/newer.log" 2>&1 &
    running+=("$!:Rust client iggy 0.11.1-edge.9 (HTTP API 0.10):$out/newer.log")
fi
if [ ${#older[@]} -gt 0 ]; then
    timeout 120 "${older[@]}" "${server[@]}" > "$out/older.log" 2>&1 &
    running+=("$!:Python client apache-iggy 0.9.0:$out/older.log")
fi
for run in "${running[@]}"; do
    IFS=: read -r client name log <<< "$run"
    wait "$client" || failed=1
    echo "$name"
    sed 's/^/  /' "$log"
done
exit $failed
