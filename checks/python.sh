#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks the Python library in clients/python.
#
#   checks/python.sh [test] [ARGUMENT…]   runs its tests, with these arguments for pytest
#   checks/python.sh types                runs mypy strictly on the library and its example
#   checks/python.sh kills [OPTION…]      builds the wheel, and runs checks/task_kills.py with it
#   checks/python.sh install              only installs the tools, in target/python
#
# Needs Python 3.15. The server is bin/keptlog, unless KEPTLOG_TEST_COMMAND names another launcher.
set -euo pipefail
cd "$(dirname "$0")/.."
top=$PWD
library=$top/clients/python
tools=$top/target/python/tools
pip=(-m pip --quiet --disable-pip-version-check)

install() {
    [ -x "$tools/bin/python" ] || python3 -m venv "$tools"
    if [ ! "$tools/installed" -nt "$library/requirements.txt" ] || [ ! "$tools/installed" -nt "$library/pyproject.toml" ]; then
        "$tools/bin/python" "${pip[@]}" install --no-compile -r "$library/requirements.txt" -e "$library"
        touch "$tools/installed"
    fi
}

export KEPTLOG_TEST_COMMAND=${KEPTLOG_TEST_COMMAND:-"'$top/checks/trained.sh'"}

case ${1:-test} in
    install) install ;;
    test)
        install
        cd "$library"
        "$tools/bin/python" -m pytest -q "${@:2}"
        ;;
    types)
        install
        cd "$library"
        "$tools/bin/python" -m mypy --no-error-summary --cache-dir "$top/target/python/mypy" src "$top"/examples/python/{tasks,app}.py
        ;;
    kills)
        user=$top/target/python/user
        rm -rf "$user"
        python3 -m venv "$user"
        "$user/bin/python" "${pip[@]}" wheel --no-deps --wheel-dir "$user" "$library"
        "$user/bin/python" "${pip[@]}" install "$user"/keptlog-*.whl
        cd "$library/tests/apps"
        "$top/checks/task_kills.py" --sender "'$user/bin/python' kills.py" --worker "'$user/bin/python' -m keptlog kills:queue" "${@:2}"
        ;;
    *)
        echo "The commands are test, types, kills and install." >&2
        exit 2
        ;;
esac
