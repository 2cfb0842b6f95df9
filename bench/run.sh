#!/usr/bin/env bash
# Measures target/keptlog.jar beside a plain servlet, and beside other builds and servers if they are named: bench/run.sh --help
set -euo pipefail
if [ "${1:-}" = --claims ] || [ "${1:-}" = --events ] || [ "${1:-}" = --kafka ] || [ "${1:-}" = --sqs ]; then
    exec python3 "$(dirname "$0")/${1#--}.py" "${@:2}"
fi
if [ "${1:-}" = --archive ]; then
    cd "$(dirname "$0")/.."
    exec mvn -B -ntp -Pbench verify -Dtest=NoSuch -Dsurefire.failIfNoSpecifiedTests=false -Dit.test=ArchiveCostIT "${@:2}"
fi
if [ "${1:-}" = --history ]; then
    cd "$(dirname "$0")/.."
    exec mvn -B -ntp -Pbench verify -Dtest=NoSuch -Dsurefire.failIfNoSpecifiedTests=false -Dit.test=JobHistoryCostIT "${@:2}"
fi
if [ "${1:-}" = --keys ]; then
    cd "$(dirname "$0")/.."
    exec mvn -B -ntp -Pbench verify -Dtest=NoSuch -Dsurefire.failIfNoSpecifiedTests=false -Dit.test=KeyLimitsCostIT "${@:2}"
fi
if [ "${1:-}" = --identity ]; then
    cd "$(dirname "$0")/.."
    exec mvn -B -ntp -Pbench verify -Dtest=NoSuch -Dsurefire.failIfNoSpecifiedTests=false -Dit.test=OutsideTokenCostIT "${@:2}"
fi
if [ "${1:-}" = --jobs ]; then
    cd "$(dirname "$0")/.."
    exec mvn -B -ntp -Pbench verify -Dtest=NoSuch -Dsurefire.failIfNoSpecifiedTests=false -Dincluded.tags=release -Dit.test='ParkedJobsIT,CarriedJobsIT#rateOfFreshJobs' "${@:2}"
fi
exec python3 "$(dirname "$0")/run.py" "$@"
