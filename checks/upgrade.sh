#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Upgrades three nodes in turn under load, and compares every acknowledged write afterwards.
#
#   checks/upgrade.sh [JAR]      begins with this jar, or with 0.9.0, which it builds from the repository's history and keeps in target/older
#   checks/upgrade.sh build      only builds that release
#
# Build the jar and the tests before: mvn package -DskipTests -Dmaven.test.skip=false.
set -euo pipefail
release=143b8f37
older=
[ "${1:-build}" = build ] || older=$(readlink -f "$1")
cd "$(dirname "$0")/.."
if [ -z "$older" ]; then
    older=$PWD/target/older/$release.jar
    if [ ! -f "$older" ]; then
        rm -rf target/older
        mkdir -p target/older
        git archive "$release" | tar -x -C target/older
        mvn -B -ntp -q -f target/older package -Dmaven.test.skip=true
        mv target/older/target/keptlog.jar "$older"
    fi
fi
[ "${1:-}" = build ] || exec checks/tests.sh system -Pscale -Dtraining=1 -Dit.test=NodeUpgradeIT -Dolder.jar="$older"
