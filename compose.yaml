# SPDX-License-Identifier: Apache-2.0
# One node: docker compose up keptlog. Set KEPTLOG_ROOT_USERNAME and KEPTLOG_ROOT_PASSWORD before the first start.
x-server: &server
  image: keptlog
  read_only: true
  tmpfs:
    - /tmp
  mem_limit: 1g
  cap_drop:
    - ALL
  security_opt:
    - no-new-privileges:true
  restart: unless-stopped
services:
  keptlog:
    <<: *server
    build: .
    volumes:
      - keptlog:/data
    ports:
      # Without TLS on this machine only.
      - "127.0.0.1:3000:3000"
    environment: &first-user
      KEPTLOG_ROOT_USERNAME: ${KEPTLOG_ROOT_USERNAME:?set it, for example in a file .env}
      KEPTLOG_ROOT_PASSWORD: ${KEPTLOG_ROOT_PASSWORD:?set it, for example in a file .env}
    stop_grace_period: 10s
  # A cluster instead of one node (docs/cluster.md). Also set KEPTLOG_CLUSTER_SECRET, for example to the output of 'openssl rand -hex 32', and run:
  #   docker compose --profile cluster up --detach node-1 node-2 node-3
  #   docker compose exec node-1 keptlog cluster status --wait
  node-1:
    <<: *server
    # Only this node builds the image, because several builds of one tag at once can fail.
    build: .
    hostname: node-1
    volumes:
      - node-1:/data
    ports:
      - "127.0.0.1:3001:3000"
    profiles: [cluster]
    environment: &cluster
      <<: *first-user
      KEPTLOG_CLUSTER_NODES: node-1:3100,node-2:3100,node-3:3100
      KEPTLOG_CLUSTER_SECRET: ${KEPTLOG_CLUSTER_SECRET:-}
      # For a backup (docs/backup.md), run 'keptlog archive init' once, and remove the comment signs. All nodes must reach the same archive.
      # KEPTLOG_ARCHIVE_URL: s3://bucket/keptlog?region=eu-central-1
      # KEPTLOG_SQS_MASTER_SECRET: ${KEPTLOG_SQS_MASTER_SECRET:?set it}
      # AWS_ACCESS_KEY_ID: ${AWS_ACCESS_KEY_ID:?set it}
      # AWS_SECRET_ACCESS_KEY: ${AWS_SECRET_ACCESS_KEY:?set it}
    stop_grace_period: 30s
  node-2: &other-node
    <<: *server
    pull_policy: never
    profiles: [cluster]
    environment: *cluster
    stop_grace_period: 30s
    hostname: node-2
    volumes:
      - node-2:/data
    ports:
      - "127.0.0.1:3002:3000"
  node-3:
    <<: *other-node
    hostname: node-3
    volumes:
      - node-3:/data
    ports:
      - "127.0.0.1:3003:3000"
volumes:
  keptlog:
  node-1:
  node-2:
  node-3:
