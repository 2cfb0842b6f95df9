#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs shellcheck, ruff, ESLint and phpcs on shell, Python, JavaScript, TypeScript and PHP, and mypy on Python that is not a test. Maven runs Error Prone on Java.
#
# Prettier checks the layout of the console's modules. With the argument "format", it first corrects that layout.
# The files that checks/lint/exempt.properties names are left out.
# Needs git, shellcheck, phpcs, python3 with venv, and Node.js 26 or later with npm. The other tools are installed in target/lint.
set -euo pipefail
cd "$(dirname "$0")/.."

[[ ${1:-} =~ ^(format)?$ ]] || { echo "Usage: checks/lint.sh [format]" >&2; exit 2; }
layout=--check
[ -z "${1:-}" ] || layout=--write

tools=target/lint
mkdir -p "$tools"
[ -x "$tools/venv/bin/pip" ] || python3 -m venv "$tools/venv"
"$tools/venv/bin/pip" install -q --disable-pip-version-check -r checks/lint/requirements.txt
# The configuration finds its imports only beside them.
cp checks/lint/package.json checks/lint/eslint.config.mjs "$tools"
npm install --prefix "$tools" --include=dev --no-audit --no-fund --loglevel=error > /dev/null

declare -A exempt
while read -r name; do exempt[$name]=1; done < <(sed -n 's/^  \([^|]*\).*/\1/p' checks/lint/exempt.properties)

shell=() python=() typed=() javascript=() console=() php=()
git ls-files -z --cached --others --exclude-standard > "$tools/files"
while IFS= read -r -d '' file; do
    name=${file##*/}
    if [ ! -f "$file" ] || [ -n "${exempt[$name]:-}" ]; then continue; fi
    # A script without an ending names its language in its first line.
    case $name in
        *.*) language=${name##*.} ;;
        *) language=$(sed -nE '1{s,^#!.*[/ ](sh|bash|dash|python|node)[0-9.]*( .*)?$,\1,p;q}' "$file") ;;
    esac
    case $language in
        sh | bash | dash) shell+=("$file") ;;
        js | mjs | cjs | node)
            javascript+=("$file")
            [[ $file != src/main/resources/console/* ]] || console+=("$file")
            ;;
        php) php+=("$file") ;;
        py | python)
            python+=("$file")
            case /$file in
                /checks/* | /src/test/* | /clients/python/* | /examples/python/* | /clients/typescript/test/* | */test_*.py | *_test.py) ;;
                *) typed+=("$file") ;;
            esac
            ;;
    esac
done < "$tools/files"

failed=0
# lint COMMAND -- FILE…: runs the command on the files, if there are any.
lint() {
    local command=()
    while [ "$1" != -- ]; do
        command+=("$1")
        shift
    done
    shift
    [ $# -eq 0 ] || "${command[@]}" "$@" || failed=1
}

# A script may declare what it runs.
lint phpcs --standard=PSR12 --exclude=PSR1.Files.SideEffects,PSR1.Classes.ClassDeclaration -- "${php[@]}"
lint shellcheck -- "${shell[@]}"
lint "$tools/venv/bin/ruff" check --quiet --no-cache -- "${python[@]}"
# One at a time, because scripts in different directories may have the same name.
for file in "${typed[@]}"; do
    lint "$tools/venv/bin/mypy" --disallow-untyped-defs --ignore-missing-imports --follow-imports=silent --no-error-summary \
        --cache-dir "$tools/mypy" -- "$file"
done
# The library and its example get the strict rules, and need the packages that they import.
checks/python.sh types || failed=1
# The library's layers are in its pyproject.toml. The report is shown only if a rule is broken.
PYTHONPATH=clients/python/src "$tools/venv/bin/lint-imports" --no-cache --no-logo clients/python/pyproject.toml > "$tools/imports" ||
    { cat "$tools/imports"; failed=1; }
# TypeScript is checked with the tools of its library.
checks/typescript.sh lint || failed=1
lint "$tools/node_modules/.bin/prettier" --config checks/lint/prettier.json --log-level warn "$layout" -- "${console[@]}"
lint "$tools/node_modules/.bin/eslint" --config "$tools/eslint.config.mjs" --max-warnings 0 -- "${javascript[@]}"

echo "Linted ${#shell[@]} shell, ${#python[@]} Python and ${#javascript[@]} JavaScript files."
exit "$failed"
