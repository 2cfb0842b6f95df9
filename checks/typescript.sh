#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks the library for TypeScript: checks/typescript.sh (install | lint | test | kills [OPTION…])
#
#   install    installs its tools in clients/typescript/node_modules, as the others do when they need to
#   lint       runs Prettier, the compiler and ESLint
#   test       runs its tests. TEST_PYTHON names a Python with Keptlog's library, for the test of both languages
#   kills      runs task_kills.py with its sender and worker, and passes the options on
#
# Needs Node.js 20.19 or later with npm, and openssl. The last two need target/keptlog.jar, or a launcher in KEPTLOG_TEST_COMMAND.
set -euo pipefail
cd "$(dirname "$0")/../clients/typescript"

[[ ${1:-} =~ ^(install|lint|test|kills)$ ]] || { echo "Give one of install, lint, test and kills." >&2; exit 2; }

# The lock keeps two steps of one build from installing at the same time.
(
    flock 9
    [ node_modules/.package-lock.json -nt package-lock.json ] || npm ci --no-audit --no-fund --loglevel=error > /dev/null
) 9< package.json

case $1 in
    lint)
        npx tsc -p test
        npm run --silent lint
        ;;
    test) npm test --silent ;;
    kills)
        node build.js
        node test/compile.js
        ../../checks/task_kills.py --sender 'node build/programs/kills.js send' --worker 'node build/programs/kills.js work' "${@:2}"
        ;;
esac
