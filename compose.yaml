# SPDX-License-Identifier: Apache-2.0
# One node: docker compose up keptlog. Set KEPTLOG_ROOT_USERNAME and KEPTLOG_ROOT_PASSWORD before the first start.
services:
  keptlog:
    build: .
    image: keptlog
    read_only: true
    tmpfs:
      - /tmp
    volumes:
      - keptlog:/data
    ports:
      # Without TLS on this machine only.
      - "127.0.0.1:3000:3000"
    environment:
      KEPTLOG_ROOT_USERNAME: ${KEPTLOG_ROOT_USERNAME:?set it, for example in a file .env}
      KEPTLOG_ROOT_PASSWORD: ${KEPTLOG_ROOT_PASSWORD:?set it, for example in a file .env}
    mem_limit: 1g
    cap_drop:
      - ALL
    security_opt:
      - no-new-privileges:true
    stop_grace_period: 10s
    restart: unless-stopped
  # A cluster instead of one node: docker compose --profile cluster up broker-1 broker-2 autorecovery
  zookeeper:
    image: zookeeper:3.9
    profiles: [cluster]
    environment:
      ZOO_ADMINSERVER_ENABLED: "false"
    volumes:
      - zookeeper-data:/data
      - zookeeper-log:/datalog
    restart: unless-stopped
  # Makes the cluster's root in ZooKeeper; does nothing when it is there.
  bookkeeper-init:
    image: apache/bookkeeper:4.17.4
    profiles: [cluster]
    depends_on: [zookeeper]
    entrypoint: ["/bin/bash", "-c"]
    command: ["/opt/bookkeeper/bin/bookkeeper shell initnewcluster || /opt/bookkeeper/bin/bookkeeper shell whatisinstanceid"]
    environment: &bookie-environment
      BOOKIE_CONF: /etc/bookie.conf
      # By default, the shell writes its log where the image's user may not.
      BOOKIE_EXTRA_OPTS: -Dbookkeeper.shell.log.dir=/tmp
    configs: &bookie-configs
      - source: bookie
        target: /etc/bookie.conf
    restart: on-failure
  bookie-1: &bookie
    image: apache/bookkeeper:4.17.4
    profiles: [cluster]
    depends_on:
      bookkeeper-init:
        condition: service_completed_successfully
    entrypoint: ["/opt/bookkeeper/bin/bookkeeper"]
    command: ["bookie"]
    environment: *bookie-environment
    configs: *bookie-configs
    hostname: bookie-1
    # The image's user can write there.
    volumes:
      - bookie-1:/opt/bookkeeper/data
    # The image's own check starts a JVM every ten seconds, and each takes 4 s of processor time.
    healthcheck:
      disable: true
    restart: unless-stopped
  bookie-2:
    <<: *bookie
    hostname: bookie-2
    volumes:
      - bookie-2:/opt/bookkeeper/data
  bookie-3:
    <<: *bookie
    hostname: bookie-3
    volumes:
      - bookie-3:/opt/bookkeeper/data
  bookie-4:
    <<: *bookie
    hostname: bookie-4
    volumes:
      - bookie-4:/opt/bookkeeper/data
  # Apart from the bookies: it ends with its ZooKeeper session.
  autorecovery:
    <<: *bookie
    hostname: autorecovery
    command: ["autorecovery"]
    volumes:
      - autorecovery:/opt/bookkeeper/data
  broker-1: &broker
    build: .
    image: keptlog
    profiles: [cluster]
    depends_on: [bookie-1, bookie-2, bookie-3, bookie-4]
    read_only: true
    tmpfs:
      - /tmp
      - /data
    hostname: broker-1
    ports:
      - "127.0.0.1:3001:3000"
    environment: &broker-environment
      KEPTLOG_ROOT_USERNAME: ${KEPTLOG_ROOT_USERNAME:?set it, for example in a file .env}
      KEPTLOG_ROOT_PASSWORD: ${KEPTLOG_ROOT_PASSWORD:?set it, for example in a file .env}
      KEPTLOG_CLUSTER_METADATA_URI: zk:zookeeper:2181
      KEPTLOG_CLUSTER_BROKER_NAME: broker-1
      KEPTLOG_CLUSTER_ADVERTISED_ADDRESS: 127.0.0.1:3001
      KEPTLOG_CLUSTER_PEER_HOST: broker-1
      KEPTLOG_CLUSTER_PEER_PORT: "3100"
      # For a backup (docs/backup.md), run 'keptlog archive init' once, and remove the comment signs. All brokers must reach the same archive.
      # KEPTLOG_ARCHIVE_URL: s3://bucket/keptlog?region=eu-central-1
      # AWS_ACCESS_KEY_ID: ${AWS_ACCESS_KEY_ID:?set it}
      # AWS_SECRET_ACCESS_KEY: ${AWS_SECRET_ACCESS_KEY:?set it}
    mem_limit: 1g
    cap_drop:
      - ALL
    security_opt:
      - no-new-privileges:true
    stop_grace_period: 30s
    restart: unless-stopped
  broker-2:
    <<: *broker
    hostname: broker-2
    ports:
      - "127.0.0.1:3002:3000"
    environment:
      <<: *broker-environment
      KEPTLOG_CLUSTER_BROKER_NAME: broker-2
      KEPTLOG_CLUSTER_ADVERTISED_ADDRESS: 127.0.0.1:3002
      KEPTLOG_CLUSTER_PEER_HOST: broker-2
volumes:
  keptlog:
  zookeeper-data:
  zookeeper-log:
  bookie-1:
  bookie-2:
  bookie-3:
  bookie-4:
  autorecovery:
configs:
  bookie:
    content: |
      metadataServiceUri=zk+hierarchical://zookeeper:2181/ledgers
      useHostNameAsBookieID=true
      journalDirectories=/opt/bookkeeper/data/journal
      ledgerDirectories=/opt/bookkeeper/data/ledgers
      # Synced before the answer (the default), without waiting for a group when nothing else is there.
      journalSyncData=true
      journalFlushWhenQueueEmpty=true
      # By default, a bookie makes a system call for every 512 bytes that it reads.
      readBufferSizeBytes=32768
      # By default, a bookie that has lost its ZooKeeper session waits 10 s before it registers again.
      zkRetryBackoffStartMs=100
      zkRetryBackoffMaxMs=1000
      # Brokers read there whether the journal is synced. They get the host from here, so it must not be the default, 0.0.0.0.
      httpServerEnabled=true
      httpServerClass=org.apache.bookkeeper.http.vertx.VertxHttpServer
      httpServerHost=$${env:HOSTNAME}
      httpServerPort=8080
      statsProviderClass=org.apache.bookkeeper.stats.prometheus.PrometheusMetricsProvider
