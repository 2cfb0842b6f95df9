#!/usr/bin/env bash
# Measures how long partitions stay without an acknowledgement when a broker stops, dies or comes back. The tables are printed. HandoverBenchIT uses real processes and
# HTTP and needs two idle cores; PartitionMoveBenchIT has all brokers in one process, which is always warm.
set -euo pipefail
cd "$(dirname "$0")/.."
exec mvn -B -ntp -Pbench verify -Dit.test='HandoverBenchIT,PartitionMoveBenchIT' "$@"
