# SPDX-License-Identifier: Apache-2.0
# A cluster: three ZooKeeper servers, four bookies and three brokers, each on a machine of its own (docs/reference/separate.md).
# docs/kubernetes-nodes.yaml has a cluster of only three pods.
#
#   kubectl create namespace keptlog
#   kubectl -n keptlog create secret generic keptlog-root --from-literal=username=root --from-literal=password=…
#   kubectl -n keptlog apply -f docs/kubernetes-cluster.yaml
#
# Before production, set the storage classes, sizes and memory limits, and the number of bookies: at least E + 1 of your largest stream.
# A change replaces no ZooKeeper server or bookie by itself. Delete their pods one at a time, and run 'keptlog cluster status --wait' before
# each. A drain evicts a bookie only while that command would succeed. If it has already evicted a ZooKeeper server or a broker that
# cannot start elsewhere, it waits until you uncordon the machine.
# Brokers older than 0.9.0 must all stop before you apply this file (docs/upgrading.md).
# Metrics need a login: docs/kubernetes-monitoring.yaml has the scrape.
apiVersion: v1
kind: Service
metadata:
  name: zookeeper
  labels: {app: zookeeper}
spec:
  clusterIP: None
  # The servers have to find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {app: zookeeper}
  ports:
    - {name: client, port: 2181}
    - {name: peer, port: 2888}
    - {name: election, port: 3888}
---
# ZooKeeper has the users and the keys of the cluster, and bookies have all messages: only the cluster's own parts may connect.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: keptlog-storage
spec:
  podSelector:
    matchExpressions:
      - {key: app, operator: In, values: [zookeeper, bookie, autorecovery]}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchExpressions:
              - {key: app, operator: In, values: [zookeeper, bookie, autorecovery, keptlog]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: zookeeper
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: zookeeper}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zookeeper
spec:
  serviceName: zookeeper
  replicas: 3
  podManagementPolicy: Parallel
  # With Parallel, a rolling update can stop a second pod while one is down.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  selector:
    matchLabels: {app: zookeeper}
  template:
    metadata:
      labels: {app: zookeeper}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: zookeeper}
      containers:
        - name: zookeeper
          image: zookeeper:3.9
          # Pods count from 0, servers from 1.
          command: [/bin/bash, -c]
          args: ["ZOO_MY_ID=$((${HOSTNAME##*-} + 1)) exec /docker-entrypoint.sh zkServer.sh start-foreground"]
          ports:
            - {name: client, containerPort: 2181}
          env:
            - name: ZOO_SERVERS
              value: >-
                server.1=zookeeper-0.zookeeper:2888:3888;2181
                server.2=zookeeper-1.zookeeper:2888:3888;2181
                server.3=zookeeper-2.zookeeper:2888:3888;2181
            # A server's own name cannot be resolved yet when it starts for the first time.
            - {name: ZOO_CFG_EXTRA, value: quorumListenOnAllIPs=true}
            - {name: ZOO_4LW_COMMANDS_WHITELIST, value: srvr}
            - {name: ZOO_ADMINSERVER_ENABLED, value: "false"}
            - {name: ZOO_AUTOPURGE_PURGEINTERVAL, value: "24"}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {memory: 1Gi}
          # Ready means part of the quorum, so that a rolling update never stops two servers at once.
          readinessProbe:
            exec:
              command: [/bin/bash, -c, "exec 3<>/dev/tcp/127.0.0.1/2181 && echo srvr >&3 && timeout 2 grep -q Mode: <&3"]
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: log, mountPath: /datalog}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOncePod]
        resources: {requests: {storage: 5Gi}}
    # ZooKeeper syncs each change there before it answers.
    - metadata: {name: log}
      spec:
        accessModes: [ReadWriteOncePod]
        resources: {requests: {storage: 5Gi}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: bookie
data:
  # With two disks, and with names that other pods can resolve.
  bookie.conf: |
    metadataServiceUri=zk+hierarchical://zookeeper-0.zookeeper:2181;zookeeper-1.zookeeper:2181;zookeeper-2.zookeeper:2181/ledgers
    advertisedAddress=${env:BOOKIE_HOST}
    journalDirectories=/journal/bookie
    ledgerDirectories=/ledgers/bookie
    journalSyncData=true
    journalFlushWhenQueueEmpty=true
    readBufferSizeBytes=32768
    zkRetryBackoffStartMs=100
    zkRetryBackoffMaxMs=1000
    httpServerEnabled=true
    httpServerClass=org.apache.bookkeeper.http.vertx.VertxHttpServer
    httpServerHost=${env:POD_IP}
    httpServerPort=8080
    statsProviderClass=org.apache.bookkeeper.stats.prometheus.PrometheusMetricsProvider
---
apiVersion: v1
kind: Service
metadata:
  name: bookie
  labels: {app: bookie}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: bookie}
  ports:
    - {name: bookie, port: 3181}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: bookie
spec:
  # The guard counts as one of the pods. While it is not ready, no bookie that serves can be evicted.
  maxUnavailable: 1
  # Otherwise the waiting guard, or a broken bookie, would block the drain of its own machine.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchExpressions:
      - {key: app, operator: In, values: [bookie, keptlog-guard]}
---
# Is ready only while every broker says that the cluster could lose a machine. A bookie is ready before its copies are restored.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: keptlog-guard
spec:
  # A second guard would allow a second eviction, so there must be none, not even during an update.
  replicas: 1
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  selector:
    matchLabels: {app: keptlog-guard}
  template:
    metadata:
      labels: {app: keptlog-guard}
    spec:
      terminationGracePeriodSeconds: 5
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: guard
          image: keptlog:0.10.0
          command: [sleep, infinity]
          env:
            - {name: NODES, value: broker}
            - {name: PORT, value: "3000"}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 10m, memory: 16Mi}
            limits: {memory: 32Mi}
          # This speaks plain HTTP. If the brokers use TLS, take an image with curl and ask the same path.
          readinessProbe:
            exec:
              command:
                - bash
                - -euc
                - |
                  addresses=$(getent hosts "$NODES")
                  while read -r address _; do
                    exec 3<> "/dev/tcp/$address/$PORT"
                    printf 'GET /actuator/health/redundant HTTP/1.0\r\n\r\n' >&3
                    read -r _ status _ <&3
                    [ "$status" = 200 ] || { echo "$address answers $status. 'keptlog cluster status' says why."; exit 1; }
                  done <<< "$addresses"
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1
            successThreshold: 3
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: bookie
spec:
  serviceName: bookie
  replicas: 4
  podManagementPolicy: Parallel
  # With Parallel, a rolling update can stop a second pod while one is down.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  selector:
    matchLabels: {app: bookie}
  template:
    metadata:
      labels: {app: bookie}
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10000
        runAsGroup: 0
        fsGroup: 10000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: bookie}
      initContainers:
        # Makes the cluster's root in ZooKeeper; does nothing if it exists.
        - name: init
          image: apache/bookkeeper:4.17.4
          command: [/bin/bash, -c]
          args: ["/opt/bookkeeper/bin/bookkeeper shell initnewcluster || /opt/bookkeeper/bin/bookkeeper shell whatisinstanceid"]
          env: &environment
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - {name: BOOKIE_HOST, value: $(POD_NAME).bookie}
            - {name: BOOKIE_CONF, value: /etc/bookkeeper/bookie.conf}
            - {name: BOOKIE_EXTRA_OPTS, value: -Dbookkeeper.shell.log.dir=/tmp}
          securityContext: &least-privilege
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: configuration, mountPath: /etc/bookkeeper}
      containers:
        - name: bookie
          image: apache/bookkeeper:4.17.4
          command: [/opt/bookkeeper/bin/bookkeeper, bookie]
          ports:
            - {name: bookie, containerPort: 3181}
            - {name: admin, containerPort: 8080}
          env: *environment
          securityContext: *least-privilege
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 4Gi}
          # A bookie can give up without exiting. One that does not answer may be replaying its journal, so that does not count.
          livenessProbe:
            exec:
              command:
                - bash
                - -uc
                - |
                  exec 3<> "/dev/tcp/$POD_IP/8080" || exit 0
                  printf 'GET /api/v1/bookie/state HTTP/1.0\r\nHost: bookie\r\n\r\n' >&3
                  ! timeout 3 grep '"shuttingDown" *: *true' <&3
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /heartbeat, port: admin}
            periodSeconds: 5
            timeoutSeconds: 3
          volumeMounts:
            - {name: configuration, mountPath: /etc/bookkeeper}
            - {name: journal, mountPath: /journal}
            - {name: ledgers, mountPath: /ledgers}
      volumes:
        - name: configuration
          configMap: {name: bookie}
  volumeClaimTemplates:
    # Each write waits for a sync of this disk. It needs a fast device of its own, whose syncs are real.
    - metadata: {name: journal}
      spec:
        accessModes: [ReadWriteOncePod]
        resources: {requests: {storage: 20Gi}}
    - metadata: {name: ledgers}
      spec:
        accessModes: [ReadWriteOncePod]
        resources: {requests: {storage: 100Gi}}
---
# Recreates the copies of lost bookies. It is not part of the bookies, because it ends with its ZooKeeper session.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: autorecovery
spec:
  replicas: 2
  selector:
    matchLabels: {app: autorecovery}
  template:
    metadata:
      labels: {app: autorecovery}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10000
        runAsGroup: 0
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: autorecovery
          image: apache/bookkeeper:4.17.4
          command: [/opt/bookkeeper/bin/bookkeeper, autorecovery]
          env:
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - {name: BOOKIE_HOST, value: $(POD_IP)}
            - {name: BOOKIE_CONF, value: /etc/bookkeeper/bookie.conf}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 100m, memory: 512Mi}
            limits: {memory: 2Gi}
          volumeMounts:
            - {name: configuration, mountPath: /etc/bookkeeper}
      volumes:
        - name: configuration
          configMap: {name: bookie}
---
# For clients. Any broker takes any request.
apiVersion: v1
kind: Service
metadata:
  name: keptlog
  labels: {app: keptlog}
spec:
  selector: {app: keptlog}
  ports:
    - {name: http, port: 3000, targetPort: http}
---
# Gives each broker a name.
apiVersion: v1
kind: Service
metadata:
  name: broker
  labels: {app: keptlog}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: keptlog}
  ports:
    - {name: http, port: 3000}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: broker
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: keptlog}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: broker
spec:
  serviceName: broker
  # With two, no majority could tell which of them has a wrong clock.
  replicas: 3
  selector:
    matchLabels: {app: keptlog}
  # Lets partitions come back before the next broker stops.
  minReadySeconds: 10
  template:
    metadata:
      labels: {app: keptlog}
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: keptlog}
      containers:
        - name: keptlog
          image: keptlog:0.10.0
          ports:
            - {name: http, containerPort: 3000}
            - {name: peer, containerPort: 3100}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: KEPTLOG_ROOT_USERNAME
              valueFrom: {secretKeyRef: {name: keptlog-root, key: username}}
            - name: KEPTLOG_ROOT_PASSWORD
              valueFrom: {secretKeyRef: {name: keptlog-root, key: password}}
            - name: KEPTLOG_CLUSTER_METADATA_URI
              value: zk:zookeeper-0.zookeeper:2181,zookeeper-1.zookeeper:2181,zookeeper-2.zookeeper:2181
            - {name: KEPTLOG_CLUSTER_BROKER_NAME, value: $(POD_NAME)}
            - {name: KEPTLOG_CLUSTER_ADVERTISED_ADDRESS, value: "$(POD_NAME).broker:3000"}
            - {name: KEPTLOG_CLUSTER_PEER_HOST, value: $(POD_IP)}
            - {name: KEPTLOG_CLUSTER_PEER_PORT, value: "3100"}
            # For a backup (docs/backup.md), run 'keptlog archive init' once, give the pods the store's credentials, and remove the comment signs.
            # The risk of "restore": any empty cluster with these settings takes the archive over and fences the running one, also a copy in
            # another namespace. With the default, "refuse", its brokers do not start. For a large restore, raise the startup probe's threshold.
            # - {name: KEPTLOG_ARCHIVE_URL, value: "s3://bucket/keptlog?region=eu-central-1"}
            # - {name: KEPTLOG_ARCHIVE_ON_EMPTY, value: restore}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          startupProbe:
            httpGet: {path: /actuator/health/liveness, port: http}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /actuator/health/liveness, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Not /actuator/health/readiness, which is DOWN when nothing can be written, although readers can go on.
          readinessProbe:
            httpGet: {path: /actuator/health/serving, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
      volumes:
        # Brokers store nothing on disk.
        - name: data
          emptyDir: {sizeLimit: 64Mi}
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
