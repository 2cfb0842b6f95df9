#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A launcher for checks, in place of bin/keptlog. If the system tests have trained a package for the present jar, it runs that package,
# which starts several times as fast.
set -euo pipefail
top=$(cd "$(dirname "$0")/.." && pwd)
trained=$top/target/system-tests/package-1
[ "$trained.done" -nt "$top/target/keptlog.jar" ] || exec "$top/bin/keptlog" "$@"
exec "$trained/runtime/bin/java" -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 "@$trained/jvm.options" "-XX:AOTCache=$trained/server.aot" \
    -Dio.keptlog.test.password-iterations=10 -jar "$trained/app/keptlog.jar" "$@"
