#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks the TypeScript library in clients/typescript.
#
#   checks/typescript.sh [test] [NAME…]    runs its tests, or those whose files begin with these names
#   checks/typescript.sh lint              runs the compiler, Prettier and ESLint on the library, and ESLint on its example
#   checks/typescript.sh kills [OPTION…]   runs checks/task_kills.py with its sender and its worker
#   checks/typescript.sh install           only installs the tools, in clients/typescript/node_modules
#
# Needs Node.js 26 or later with npm, openssl and PostgreSQL's programs. The server is bin/keptlog, unless KEPTLOG_TEST_COMMAND names another launcher.
# The test of both languages needs "checks/python.sh install", or a Python with Keptlog's library in TEST_PYTHON.
set -euo pipefail
cd "$(dirname "$0")/.."
top=$PWD
cd clients/typescript

export KEPTLOG_TEST_COMMAND=${KEPTLOG_TEST_COMMAND:-$top/checks/trained.sh}
[ ! -f "$top/target/python/tools/installed" ] || export TEST_PYTHON=${TEST_PYTHON:-$top/target/python/tools/bin/python}

[ node_modules/.package-lock.json -nt package-lock.json ] || npm ci --no-audit --no-fund --loglevel=error > /dev/null

case ${1:-test} in
    install) ;;
    test) npm test --silent -- "${@:2}" ;;
    lint)
        npx tsc -p test
        npm run --silent lint
        ;;
    kills)
        node build.js
        node test/compile.js
        "$top/checks/task_kills.py" --sender 'node build/programs/kills.js send' --worker 'node build/programs/kills.js work' "${@:2}"
        ;;
    *)
        echo "The commands are test, lint, kills and install." >&2
        exit 2
        ;;
esac
