#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The long versions of what every build tries briefly. Run it before a release.
#
#   checks/long.sh [MINUTES] [PART…]     runs these parts, or all. MINUTES (default 30) is for those that can take as long as you like
#   checks/long.sh --list                prints the names of the parts
#
# All parts together take many hours with the default. Each builds what it needs, so it can run alone, and the random ones
# take new seeds. Most need root and the tools of .ci/install; runbooks and identity need JAVA_HOME, and containers needs Docker Compose, with Docker or podman.
# Goes on after a failure, keeps each part's output in target/long, and names at the end what has failed.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
PATH="$PATH:/usr/local/go/bin"
export AWS_EC2_METADATA_DISABLED=true
# A test or a check that lacks a tool fails, instead of skipping itself.
export FAIL_ON_SKIP=true

maven=(mvn -B -ntp)
no_unit_tests=(-Dtest=NoSuch -Dsurefire.failIfNoSpecifiedTests=false)

# Runs a command, and lets the part go on if it fails.
try() {
    echo "-- $*"
    env "$@" || { echo "-- Failed: $*"; code=1; }
}

part_tests() {
    local release=(-Pci -Dincluded.tags=release -Dexcluded.tags=never "-Dcarry.megabytes=$((minutes * 1000 / 6))")
    try "${maven[@]}" "${release[@]}" test
    try "${maven[@]}" "${release[@]}" verify "${no_unit_tests[@]}"
}
part_soak() { try "${maven[@]}" -Pci verify "${no_unit_tests[@]}" -Dit.test=SoakIT -Dsoak.seconds=$((minutes * 20)); }
part_central() { try checks/central.sh; }
part_mixed() { try bench/scale.sh -Dit.test=MixedRunIT -Dmixed.minutes=$((minutes * 2)); }
part_year() {
    try bench/scale.sh -Dit.test=YearIT -Dyear.seconds=$((minutes * 60)) "-Dyear.months=${YEAR_MONTHS:-12}" "-Dyear.queues=${YEAR_QUEUES:-300}"
}
part_iggy() { try checks/iggy.sh; }
part_sqs() {
    try checks/sqs.py cluster
    try checks/frameworks.py
}
part_sns() { try checks/sqs.py sns; }
part_limits() { try checks/limits.py; }
part_terraform() { try checks/terraform.sh; }
part_histories() {
    # A new checkout would begin with the same seeds each time.
    mkdir -p target/histories
    [ -s target/histories/next.txt ] || echo $(((RANDOM + 1) * 1000000)) > target/histories/next.txt
    try checks/histories.sh $((minutes * 60))
}
part_model() { try checks/histories.sh model $((minutes * 120)); }
part_claims() {
    try "${maven[@]}" -Pci verify -Dtest=ClaimHistoryTest -Dclaims.histories=$((minutes * 100)) \
        -Dit.test=JobsUnderKillsIT -Dclaims.jobs=100000 -Dclaims.kills=5
}
part_archive() { try "${maven[@]}" -Pci verify -Dtest=RestoreTest -Dkeptlog.stride=1 -Dit.test=ArchiveIT -Darchive.jobs=5000; }
part_chaos() { try checks/chaos.sh $((minutes * 60)) server,nodes:3/3/2,nodes:2/2/2,3/3/2; }
part_contract() { try FUZZ_SEED=$RANDOM FUZZ_SECONDS=$((minutes * 60)) checks/contract.sh; }
part_properties() {
    # Each property runs for so long.
    try "${maven[@]}" test -Dkeptlog.fuzz.seconds=$((minutes * 2)) \
        -Dtest=EventCursorPropertyTest,EventSplittingPropertyTest,BinaryFormPropertyTest,SignatureV4Test,MessageAttributesPropertyTest
}
part_scale() { try bench/scale.sh -Dit.test=ManyPartitionsIT,UnpluggedBookieIT; }
part_pauses() {
    try bench/handover.sh
    try bench/nodes.sh
}
part_attacks() { try checks/attacks.py; }
part_runbooks() {
    try checks/compose.sh distribution
    try checks/runbooks.py
}
part_upgrade() { try checks/upgrade.sh; }
part_identity() { try checks/identity.py; }
part_kubernetes() { try checks/kubernetes.py; }
part_containers() {
    local engine=docker
    docker info > /dev/null 2>&1 || engine=podman
    # In its own format, podman would drop the health check.
    export BUILDAH_FORMAT=docker
    try "$engine" build -t keptlog .
    try bench/scale.sh -Dit.test=ImageIT
    if [ "$engine" = podman ]; then
        # podman builds and runs without a daemon, but Compose needs an API to call.
        sockets=$(mktemp -d)
        export DOCKER_HOST=unix://$sockets/podman
        podman system service --time 0 "$DOCKER_HOST" > target/long/podman.log 2>&1 &
        service=$!
        # Without systemd, podman runs no health checks, and the example's worker waits for one.
        while sleep 10; do
            podman ps --quiet --filter name=keptlog-example-try-keptlog | xargs -r -n 1 podman healthcheck run
        done > target/long/health.log 2>&1 &
        health=$!
        trap 'kill "$service" "$health"; rm -r "$sockets"' EXIT
        try curl -fs --retry 30 --retry-delay 1 --retry-all-errors --max-time 10 --unix-socket "$sockets/podman" http://localhost/_ping
    fi
    try checks/compose.sh
    try checks/compose-example.sh
}
part_debian() { try "${maven[@]}" -Pdist,ci verify "${no_unit_tests[@]}" -Dit.test=DebianPackageIT; }
part_faults() {
    for fault in kills cuts syncs full; do
        try checks/faults.sh "$fault" "$minutes"
    done
}

mapfile -t all < <(compgen -A function part_ | sed s/^part_//)
if [ "${1:-}" = --list ]; then
    printf '%s\n' "${all[@]}"
    exit
fi
minutes=30
if [[ ${1:-} =~ ^[0-9]+$ ]]; then
    minutes=$((10#$1))
    shift
fi
[ $# -gt 0 ] || set -- "${all[@]}"
for part; do
    declare -F -- "part_$part" > /dev/null || { echo "There is no part '$part'. The parts are: ${all[*]}" >&2; exit 2; }
done

"${maven[@]}" -q package -DskipTests -Dmaven.test.skip=false || exit 1
mkdir -p target/long
failed=()
for part; do
    echo "== $part"
    (code=0; "part_$part"; exit "$code") 2>&1 | tee "target/long/$part.log" || failed+=("$part")
done
if [ "${#failed[@]}" -gt 0 ]; then
    echo "These parts have failed: ${failed[*]}"
    exit 1
fi
echo "These parts have passed: $*"
