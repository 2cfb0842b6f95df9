#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The long versions of what every build tries briefly. Run it before a release.
#
#   checks/long.sh [MINUTES] [PART…]     runs these parts, or all. MINUTES (default 30) is for those that can take as long as you like
#   checks/long.sh --short [PART…]       runs smaller versions of them, whose budgets add up to two hours on two idle cores
#   checks/long.sh --list                prints the names of the parts
#
#   --again    repeats the steps that have failed, with the same seed
#   --fresh    forgets the results of this form, and begins with a new seed
#   --plan     only prints the steps
#
# A run goes on after a failure. If it is interrupted, the same command goes on with the steps that are left, until the commit or the
# working tree changes. Each new run draws a seed, unless TEST_SEED names one. Results and logs are in target/long.
#
# All parts together take many hours with the default. Most need root and the tools of ".ci/install long", and containers needs Docker
# Compose, with Docker or podman. The exit code is 0 only if every step has passed at its first attempt. checks/README.md lists the others.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/.."

# The parts in the order in which they begin, with the lane and the budget in minutes that each has in the short form.
# - The shared parts bear other work on the machine.
# - The parts beside them mostly wait, or run at a low priority. They take no time of their own while their budgets fit into the shared ones.
# - The parts that run alone assert times, or fail when a cluster lacks processors. In the long form, all parts run alone.
# - The short form has no time left for a part whose budget is 0.
build_budget=4
parts='
    archive     shared   1
    histories   shared   1
    properties  shared   1
    claims      shared   2
    faults      shared   2
    sqs         shared   4
    starter     shared   4
    debian      shared   3
    upgrade     shared   5
    tests       shared  30

    frameworks  beside   6
    identity    beside   7
    kubernetes  beside   3
    contract    beside   4
    sns         beside   8
    central     beside   5
    iggy        beside   5
    model       beside   3
    terraform   beside  12

    chaos       alone   15
    timed       alone    5
    soak        alone    1
    year        alone    6
    limits      alone    3
    mixed       alone    3
    scale       alone    5
    pauses      alone    7
    attacks     alone    2
    runbooks    alone    9
    containers  alone    7
    speed       alone    0
'

# Each function part_NAME prints the steps of that part for checks/steps.py, which runs them.

part_archive() {
    step restore "${unit[@]}" -Dtest=RestoreTest "-Dkeptlog.stride=$(size 13 1)"
    step system "${system[@]}" -Dit.test=ArchiveIT "-Darchive.jobs=$(size 200 5000)"
}
part_histories() { step seeds checks/histories.sh "$(size 20 $((minutes * 60)))" "$(nproc)" "$first_history"; }
part_properties() {
    # Each property runs for so long.
    step fuzz checks/tests.sh unit "-Dkeptlog.fuzz.seconds=$(size 4 $((minutes * 2)))" \
        -Dtest=EventCursorPropertyTest,EventSplittingPropertyTest,BinaryFormPropertyTest,SignatureV4Test,MessageAttributesPropertyTest
    step revocations checks/tests.sh unit -Dtest=RevocationPropertyTest "-Drevocation.seeds=$(size 60 600)" "-Dkeptlog.first.seed=$small_seed"
}
part_soak() { step system "${system[@]}" -Dtest.timed=true -Dexcluded.tags=never -Dit.test=SoakIT "-Dsoak.seconds=$(size 40 $((minutes * 20)))"; }
part_claims() {
    step histories "${unit[@]}" -Dtest=ClaimHistoryTest "-Dclaims.histories=$(size 50 $((minutes * 100)))" "-Dkeptlog.first.seed=$small_seed"
    step kills "${system[@]}" -Dit.test=JobsUnderKillsIT,ChurnIT,BookieCrashIT -Dexcluded.tags=never -Dchurn.successes=400 \
        "-Dbookie.crashes=$(size 12 100)" "-Dclaims.jobs=$(size 6000 100000)" "-Dclaims.kills=$(size 2 5)"
}
part_faults() {
    for fault in kills syncs full; do
        step "$fault" checks/faults.sh "$fault" "$(size 4 "$minutes")"
    done
}
part_sqs() {
    step server checks/sqs.py
    step cluster checks/sqs.py cluster
}
part_starter() { step all checks/starter.py; }
part_debian() {
    # These are the executions of the profile dist. Its whole build would replace the jar, and the test takes any package that it finds.
    step package bash -c 'rm -f target/*.deb && mvn -B -ntp -Pdist toolchains:select-jdk-toolchain@default exec:exec@{clean,runtime,packages}'
    step system "${system[@]}" -Dit.test=DebianPackageIT
}
part_upgrade() {
    step build checks/upgrade.sh build
    step nodes checks/upgrade.sh
}
part_tests() {
    local release=(-Dincluded.tags=release -Dexcluded.tags=never "-Dcarry.megabytes=$(size 200 $((minutes * 1000 / 6)))")
    if $short; then
        release+=(-Djobs.parked=150000 -Djobs.dead=10000 -Dcompiler.runs=5)
    fi
    step install checks/sqs.py install quick
    step stores .ci/install s3
    step unit "${unit[@]}" "${release[@]}"
    step system "${system[@]}" "${release[@]}"
}

part_frameworks() {
    for framework in celery symfony spring; do
        step "$framework" checks/frameworks.py "$framework"
    done
    # The short form has no time left for the task libraries.
    $short && return
    step python-kills checks/python.sh kills --nodes 3
    step typescript-kills checks/typescript.sh kills --nodes 3
    step python-install checks/python.sh install
    step worker-histories checks/workers/histories.py --seconds $((minutes * 60))
    step transactions checks/workers/transactions.py
}
part_identity() {
    for check in keycloak provider $(size "$(draw 1 server nodes)" 'server nodes'); do
        step "$check" checks/identity.py "$check"
    done
}
part_kubernetes() { step all checks/kubernetes.py; }
part_contract() {
    step fuzz env "FUZZ_SEED=$small_seed" "FUZZ_SECONDS=$(size 90 $((minutes * 60)))" checks/contract.sh fuzz
    step clients checks/contract.sh client
}
part_sns() {
    step server checks/sqs.py sns 1
    # The chaos of nodes has publishers too.
    $short || step nodes checks/sqs.py sns 3
}
part_central() { step build nice checks/central.sh; }
part_iggy() {
    step build nice checks/iggy.sh build
    step clients checks/iggy.sh
}
part_model() {
    step seeds nice checks/histories.sh model "$(size 100 $((minutes * 120)))" "$first_history"
    step cluster "${unit[@]}" -Dtest=ClusterModelTest "-Dmodel.seed=$first_history" "-Dmodel.histories=$(size 4 "$minutes")"
}
part_terraform() { step queues checks/terraform.sh; }

part_chaos() {
    if ! $short; then
        local number=0
        for policy in server nodes:3/3/2 nodes:2/2/2 3/3/2; do
            step "${policy//[:\/]/-}" checks/chaos.sh $((minutes * 60)) "$policy" $((small_seed + number++))
        done
        return
    fi
    # From 120 s on, all judges and time limits apply, and a run ends after the faults that are named here.
    # With two copies, whatever a killed node has forgotten is lost with the next disk. An isolated node must give up its partitions.
    local others=(FREEZE RESTART SPLIT ROLL_BACK_DISK KILL_TWO POWER_CUT CLOCK_AHEAD CLOCK_BEHIND LOW_DISK FULL_DISK SLOW_DISK STALLED_DISK
        ONE_FROZEN_DISK FAILING_SYNCS FLIPPED_BITS SLOW_LOOKUP FROZEN_DISK STARVED SUSPENDED)
    step nodes-2-2-2 checks/chaos.sh 120 nodes:2/2/2 "$small_seed" \
        "-Dchaos.faults=CUT,$(draw 1 INBOUND_CUT OUTBOUND_CUT),$(draw 1 "${others[@]}"),KILL,REPLACE_DISK"
    # The build loses a disk at 3/3/2 itself. It leaves these faults out on one server.
    step server checks/chaos.sh 120 server $((small_seed + 2)) \
        "-Dchaos.faults=POWER_CUT,$(draw 2 KILL FULL_DISK STALLED_DISK KILLED_WORKERS DELETED_TOKEN EXPIRED_CERTIFICATE)"
    step 3-3-2 checks/chaos.sh 60 3/3/2 $((small_seed + 3))
}
part_timed() {
    # Everywhere else, these tests only check that nothing hangs.
    step limits "${system[@]}" -Dtest.timed=true -Dexcluded.tags=never -Dsystem.forks=1 \
        -Dit.test='BrokerStopIT,ClusterIT#metricsAreAnswered*',ContainerIT,GracefulStopIT,LiveReadersIT,SlowBookieIT
    step cuts checks/faults.sh cuts "$(size 4 "$minutes")"
}
part_year() {
    local year=("-Dyear.months=${YEAR_MONTHS:-$(size 3 12)}" "-Dyear.queues=${YEAR_QUEUES:-$(size 20 300)}"
        "-Dyear.seconds=$(size 45 $((minutes * 60)))" "-Dyear.starts=$(size 2 3)")
    step nodes "${scale[@]}" -Dit.test=YearIT#onThreeNodes "${year[@]}"
    step server "${scale[@]}" -Dit.test=YearIT#onOneServer "${year[@]}"
}
part_limits() { step nodes checks/limits.py; }
part_mixed() { step system "${scale[@]}" -Dit.test=MixedRunIT "-Dmixed.minutes=$(size 2 $((minutes * 2)))"; }
part_scale() {
    step partitions "${scale[@]}" -Dit.test=ManyPartitionsIT
    step unplugged "${scale[@]}" -Dit.test=UnpluggedBookieIT
}
part_pauses() {
    local writable=("${system[@]}" -Dexcluded.tags=never -Dit.test=WritableAgainIT)
    if $short; then
        # WritableAgainIT gets one fault for each kind of process.
        local faults=()
        for process in bookie broker zookeeper; do
            faults+=("$(draw 1 "$process:"{RESTART,KILL,FREEZE,CUT,DROP})")
        done
        step writable "${writable[@]}" "-Dfaults=$(commas "${faults[@]}")"
        step handover "${bench[@]}" -Dit.test=HandoverBenchIT -Dbench.warm.seconds=10 -Dbench.partitions=20 -Dbench.events=term
        step nodes "${bench[@]}" -Dit.test=NodePausesBenchIT "-Dfaults=$(draw 1 {FREEZE,CUT,KILL}:{follower,leader})"
    else
        step writable "${writable[@]}"
        step handover "${bench[@]}" -Dit.test=HandoverBenchIT,PartitionMoveBenchIT
        step nodes "${bench[@]}" -Dit.test=NodePausesBenchIT
    fi
}
part_attacks() {
    # A smaller attack would not reach the limit that it tries, so the short form draws three of the full size.
    local listed numbers drawn
    listed=$(checks/attacks.py --list)
    mapfile -t numbers <<< "$listed"
    drawn=$(draw 3 "${numbers[@]}")
    for attack in $(size "${drawn//,/ }" "${numbers[*]}"); do
        step "$attack" checks/attacks.py "$attack"
    done
}
part_runbooks() {
    step distribution checks/compose.sh distribution
    step follow checks/runbooks.py
}
part_containers() {
    echo needs checks/engine.sh
    step build checks/engine.sh build
    step compose checks/engine.sh checks/compose.sh
    if ! $short; then
        step image "${scale[@]}" -Dit.test=ImageIT
        step example checks/engine.sh checks/compose-example.sh
    fi
}
part_speed() {
    step build checks/upgrade.sh build
    step libraries bench/tasks.py --baseline
}

# size SHORT LONG: prints the value for the form that runs.
size() { if $short; then echo "$1"; else echo "$2"; fi; }

commas() { (IFS=,; echo "$*"); }

# draw COUNT WORD…: prints so many of the words, with commas. The same seed draws the same ones.
draw() {
    local word
    for word in "${@:2}"; do
        echo "$(sha256sum <<< "$TEST_SEED $word") $word"
    done | sort | awk -v count="$1" 'NR <= count { print $NF }' | paste -sd ,
}

# The deadline only ends a step that hangs. It leaves room for a slow machine, and for the first installation of a tool.
deadline_seconds() { size $(((15 + 3 * budget) * 60)) $(((120 + 6 * minutes) * 60)); }

# step NAME COMMAND…
step() {
    local word command=()
    for word in "${@:2}"; do
        if [[ $word =~ ^[[:alnum:]_./:,=@-]+$ ]]; then command+=("$word"); else command+=("${word@Q}"); fi
    done
    echo "step $1 $(deadline_seconds) ${command[*]}"
}

plan() {
    local part lane budget=$build_budget
    # With the class path that checks/histories.sh needs, which would otherwise compile again.
    echo "build $(size "$budget" 0) $(deadline_seconds) mvn -B -ntp package -DskipTests -Dmaven.test.skip=false" \
        "dependency:build-classpath -Dmdep.outputFile=target/histories/classpath.txt -Dmdep.regenerateFile"
    while read -r part lane budget; do
        if [ -n "$part" ] && [[ " ${chosen[*]} " = *" $part "* ]]; then
            echo "part $part $(size "$lane $budget" 'alone 0')"
            "part_$part"
        fi
    done <<< "$parts"
}

refuse() {
    echo "$1" >&2
    exit 2
}

mapfile -t all < <(awk 'NF { print $1 }' <<< "$parts")
short=false only_plan=false minutes='' chosen=() fresh=() again=()
for argument; do
    case $argument in
        --list) printf '%s\n' "${all[@]}"; exit ;;
        --short) short=true ;;
        --plan) only_plan=true ;;
        --fresh) fresh=(--fresh) ;;
        --again) again=(--again) ;;
        -*) refuse "There is no option '$argument'. The options are --short, --again, --fresh, --plan and --list." ;;
        '' | *[!0-9]*)
            declare -F -- "part_$argument" > /dev/null || refuse "There is no part '$argument'. The parts are: ${all[*]}"
            chosen+=("$argument")
            ;;
        *) minutes=$((10#$argument)) ;;
    esac
done
if $short && [ -n "$minutes" ]; then refuse "--short cannot be combined with a number of minutes, because it has its own sizes."; fi
: "${minutes:=30}"
if $short; then
    mapfile -t all < <(awk 'NF && $3 { print $1 }' <<< "$parts")
    for part in "${chosen[@]}"; do
        [[ " ${all[*]} " = *" $part "* ]] || refuse "The part '$part' has no short form. Run it without --short."
    done
fi
[ ${#chosen[@]} -gt 0 ] || chosen=("${all[@]}")
form=$(size short "$minutes-minutes")

if $only_plan; then
    : "${TEST_SEED:=1}"
else
    TEST_SEED=$(checks/steps.py seed "$form" "${fresh[@]}")
fi
export TEST_SEED
small_seed=$(((TEST_SEED & (1 << 62) - 1) % 1000000000))
first_history=$((small_seed * 1000000))

unit=(checks/tests.sh unit -Pci)
system=(checks/tests.sh system -Pci)
scale=(checks/tests.sh system -Pscale)
bench=(checks/tests.sh system -Pbench)
if $short; then
    # These profiles would train caches of their own, for longer.
    scale+=(-Dtraining=1)
    bench+=(-Dtraining=1)
fi

steps=$(plan)
if $only_plan; then
    echo "$steps"
    exit
fi

# Several checks start the server with the Java of JAVA_HOME.
# shellcheck source=checks/server.sh
. checks/server.sh
[[ $java != */bin/java ]] || export JAVA_HOME=${java%/bin/java}
PATH="$PATH:/usr/local/go/bin"
export AWS_EC2_METADATA_DISABLED=true
# A test or a check that lacks a tool fails, instead of skipping itself.
export FAIL_ON_SKIP=true
exec checks/steps.py run "$form" "${again[@]}" <<< "$steps"
