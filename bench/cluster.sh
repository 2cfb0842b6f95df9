#!/usr/bin/env bash
# Measures a restore into a cluster against a raw BookKeeper client on the same bookies, and leaves the table in target/cluster-restore-bench.md.
# Beside a cluster of Kafka, through both Java clients: bench/cluster.sh --kafka --help
# Beside a cluster of Pulsar: bench/cluster.sh --pulsar --help
# Many queues, beside RabbitMQ and NATS: bench/cluster.sh --queues --help
set -euo pipefail
if [ "${1:-}" = --queues ]; then
    exec python3 "$(dirname "$0")/queues.py" "${@:2}"
fi
if [ "${1:-}" = --kafka ]; then
    exec python3 "$(dirname "$0")/kafka_cluster.py" "${@:2}"
fi
if [ "${1:-}" = --pulsar ]; then
    exec python3 "$(dirname "$0")/pulsar.py" "${@:2}"
fi
cd "$(dirname "$0")/.."
exec mvn -B -ntp -Pbench verify -Dit.test=ClusterRestoreBenchIT "$@"
