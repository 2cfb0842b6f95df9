#!/usr/bin/env bash
# The real thing, again and again: kills, power cuts, failing syncs and full disks, summed up over runs.
#
#   checks/faults.sh kills ROUNDS     SIGKILL under load
#   checks/faults.sh cuts ROUNDS      an ext4 on a loop device that loses power (root, an idle machine)
#   checks/faults.sh syncs ROUNDS     the n-th sync fails, n from 1 to ROUNDS (root, strace)
#   checks/faults.sh full ROUNDS      a disk that fills up (root)
#   checks/faults.sh                  what was reached so far
#
# Each round that was checked is a line of target/faults/sum.txt, so a run that is ended early still counts. A run that fails leaves its log
# beside it and a line that names it. Build the jar and the tests before: mvn package -DskipTests -Dmaven.test.skip=false.
set -euo pipefail
cd "$(dirname "$0")/.."
# Each run that names no seed tries a new one.
export TEST_SEED=${TEST_SEED:-$SRANDOM}
out=${KEPTLOG_FAULTS:-target/faults}
mkdir -p "$out"
out=$(cd "$out" && pwd)
touch "$out/sum.txt"
failed=false

run() {
    local kind=$1 rounds=$2 test=$3
    local log="$out/$kind.$(date +%s).log"
    if checks/tests.sh system -Pci -Dit.test="$test" \
        -Dkeptlog.rounds="$rounds" -Dkeptlog.rounds.file="$out/sum.txt" "${@:4}" > "$log" 2>&1; then
        rm -f "$log"
    else
        echo "$kind failed $(date -u +%FT%TZ) $log" >> "$out/sum.txt"
        echo "This run has failed: $log"
        failed=true
    fi
}

case "${1:-}" in
    kills) run kills "$2" 'KillUnderLoadIT' ;;
    cuts) run cuts "$2" PowerCutIT -Dtest.timed=true ;;
    syncs) run syncs "$2" 'SyncFailureIT#aSyncThatFailsAtAnyPlaceTakesNothingAcknowledged' ;;
    full) run full "$2" 'FullDiskIT#fillingUpAgainAndAgainLosesNothing' ;;
    "") ;;
    *) sed -n '2,9p' "$0"; exit 2 ;;
esac
awk '{ n[$1 " " $2]++ } END { for (k in n) print k, n[k] }' "$out/sum.txt" | sort
# A run answers only for itself, and the summary for all runs.
[ $# -gt 0 ] || ! grep -q ' failed ' "$out/sum.txt" || failed=true
! $failed
