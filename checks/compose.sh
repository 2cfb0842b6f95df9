#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tries compose.yaml before a release. One node must keep a message when it is killed.
# In the cluster, it writes a message, loses a bookie that has it, writes and reads, takes everything down
# and up again, and reads. Removes its containers and volumes at the end. It takes two to five minutes.
#
#   docker build -t keptlog .        the brokers' image, from this directory
#   checks/compose.sh images          only where the images of ZooKeeper and BookKeeper cannot be pulled: makes stand-ins for them
#   checks/compose.sh
#
# `checks/compose.sh distribution` makes only the directory with the jars, for checks/runbooks.py.
#
# Needs curl, Docker Compose 2.23.1 or later, and the ports 3000 to 3002. With podman: `podman system service`, and DOCKER_HOST with its socket.
# The stand-ins need Maven and the base image of Dockerfile, and contain the jars of BookKeeper's distribution,
# in the version of pom.xml or of BOOKKEEPER_VERSION.
set -euo pipefail
cd "$(dirname "$0")/.."
export KEPTLOG_ROOT_USERNAME=root KEPTLOG_ROOT_PASSWORD=compose-pass-1

bookkeeper=$(grep -om1 'apache/bookkeeper:.*' compose.yaml)
version=${BOOKKEEPER_VERSION:-$(sed -n 's/.*<bookkeeper.version>\(.*\)<.*/\1/p' pom.xml)}

# What BookKeeper's own distribution has in lib and bin, as far as it is needed here.
distribution() {
    rm -rf target/compose
    mkdir -p target/compose/bin
    cat > target/compose/pom.xml << END
<project>
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>org.apache.bookkeeper</groupId><artifactId>bookkeeper</artifactId><version>${version}</version><relativePath/></parent>
  <artifactId>stand-in</artifactId>
  <packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>\${project.groupId}</groupId><artifactId>bookkeeper-server</artifactId><version>\${project.version}</version></dependency>
    <dependency><groupId>\${project.groupId}.http</groupId><artifactId>vertx-http-server</artifactId><version>\${project.version}</version></dependency>
    <dependency><groupId>\${project.groupId}.stats</groupId><artifactId>prometheus-metrics-provider</artifactId><version>\${project.version}</version></dependency>
    <dependency><groupId>org.xerial.snappy</groupId><artifactId>snappy-java</artifactId></dependency>
    <dependency><groupId>io.dropwizard.metrics</groupId><artifactId>metrics-core</artifactId></dependency>
  </dependencies>
</project>
END
    cat > target/compose/bin/bookkeeper << 'END'
#!/bin/bash
case $1 in
    zookeeper) main=(-Dzookeeper.admin.enableServer=false org.apache.zookeeper.server.ZooKeeperServerMain 2181 /data) ;;
    bookie) main=(org.apache.bookkeeper.server.Main --conf "$BOOKIE_CONF") ;;
    autorecovery) main=(org.apache.bookkeeper.replication.AutoRecoveryMain --conf "$BOOKIE_CONF") ;;
    shell) main=(org.apache.bookkeeper.bookie.BookieShell -conf "$BOOKIE_CONF") ;;
esac
exec "${JAVA_HOME:+$JAVA_HOME/bin/}java" -Xmx256m -cp "$(dirname "$0")/../lib/*" "${main[@]}" "${@:2}"
END
    chmod +x target/compose/bin/bookkeeper
    mvn -q -B -ntp -f target/compose/pom.xml dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=lib
}

images() {
    distribution
    # As in the public image, only the directories for data belong to the user.
    cat > target/compose/Dockerfile << 'END'
FROM docker.io/library/eclipse-temurin:25-jdk
COPY lib /opt/bookkeeper/lib
COPY bin /opt/bookkeeper/bin
RUN install -d -o 10000 /opt/bookkeeper/data /data
USER 10000
ENTRYPOINT ["/opt/bookkeeper/bin/bookkeeper"]
CMD ["zookeeper"]
END
    docker build -t "$bookkeeper" -t "$(grep -om1 'zookeeper:[0-9].*' compose.yaml)" target/compose
}

cluster() { docker compose --project-name keptlog-try --profile cluster "$@"; }

up() {
    cluster up --detach broker-1 broker-2 autorecovery
    for port in 3001 3002; do
        curl -sf -o /dev/null --retry 90 --retry-delay 2 --retry-all-errors "http://127.0.0.1:$port/actuator/health/readiness"
    done
}

call() { curl -sS --fail-with-body -m 60 -u "$KEPTLOG_ROOT_USERNAME:$KEPTLOG_ROOT_PASSWORD" "$@"; }

topic=streams/shop/topics/orders

write() {
    call "http://127.0.0.1:3001/$topic/messages" -H 'Content-Type: application/x-ndjson' -H 'Keptlog-Partition: 0' --data-binary "$1"
    echo
}

# All messages, each on a line, from the other broker.
expect() {
    local messages
    messages=$(call -H 'Accept: application/octet-stream' "http://127.0.0.1:3002/$topic/messages?partition_id=0&kind=first&count=100")
    [ "$messages" = "$1" ] || { echo "Expected: $1"; echo "Read: $messages"; exit 1; }
}

if [ $# -gt 0 ]; then
    "$1"
    exit
fi

trap 'cluster logs --tail 20; cluster down --volumes' EXIT
json='Content-Type: application/json'

one_node() {
    cluster up --detach keptlog
    curl -sf -o /dev/null --retry 60 --retry-delay 1 --retry-all-errors http://127.0.0.1:3000/actuator/health/readiness
}
one_node
cluster exec -T keptlog keptlog stream create shop
cluster exec -T keptlog keptlog topic create shop orders
echo alone | cluster exec -T keptlog keptlog produce shop orders
cluster kill keptlog
cluster down
one_node
[ "$(call -H 'Accept: application/octet-stream' "http://127.0.0.1:3000/$topic/messages?kind=first")" = alone ]
cluster down

up
call http://127.0.0.1:3001/streams -H "$json" -d '{"name": "shop"}'
call http://127.0.0.1:3001/streams/shop/topics -H "$json" -d '{
    "name": "orders", "partitions_count": 1, "compression_algorithm": "none", "message_expiry": 0, "max_topic_size": 0,
    "options": {"durability": "persisted"}}'
write first
bookie=$(call "http://127.0.0.1:3001/$topic/partitions/0/replication" | grep -o '"open":true.*' | grep -om1 'bookie-[0-9]' | head -1)
cluster stop --timeout 0 "$bookie"
write second
expect $'first\nsecond'
cluster down
up
expect $'first\nsecond'
write third
expect $'first\nsecond\nthird'
trap 'cluster down --volumes' EXIT
echo "compose.yaml works: no message was lost with $bookie, or when everything was restarted."
