# SPDX-License-Identifier: Apache-2.0
# A cluster of three nodes, each on a machine of its own (docs/cluster.md). Don't apply it in a namespace that has another Keptlog.
#
#   kubectl create secret generic keptlog-root --from-literal=username=root --from-literal=password=…
#   kubectl create secret generic keptlog-cluster --from-literal=secret=$(openssl rand -hex 32)
#   kubectl apply -f docs/kubernetes-nodes.yaml
#   kubectl exec node-0 -- keptlog cluster status --wait
#
# Pods are never replaced by themselves, not even by 'kubectl rollout restart'. After a change, such as a new image, run this loop. Like a
# drain, it takes the next node only when the cluster could lose one. A cluster older than 0.9.0 needs a full stop instead (docs/upgrading.md).
#
#   namespace=$(kubectl get statefulset node -o jsonpath='{.metadata.namespace}')
#   for pod in $(kubectl get pods -l app=keptlog -o jsonpath='{.items[*].metadata.name}'); do
#     until printf '{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"%s"}}' "$pod" |
#       kubectl create --raw "/api/v1/namespaces/$namespace/pods/$pod/eviction" -f -; do sleep 5; done
#   done
#
# Clients, those of SQS too, use the Service keptlog. Further replicas are only bookie and broker; leave the list of nodes as it is.
# Metrics need a login: docs/kubernetes-monitoring.yaml has the scrape.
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
# Gives each node a name.
apiVersion: v1
kind: Service
metadata:
  name: nodes
  labels: {app: keptlog}
spec:
  clusterIP: None
  # The nodes have to find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {app: keptlog}
  ports:
    - {name: cluster, port: 3100}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: keptlog
spec:
  podSelector:
    matchLabels: {app: keptlog}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: http}
    - from:
        - podSelector:
            matchLabels: {app: keptlog}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: keptlog
spec:
  # The guard counts as one of the pods. While it is not ready, no node that serves can be evicted.
  # This protects no volume: before you delete one, wait for 'keptlog cluster status'.
  maxUnavailable: 1
  # Otherwise the waiting guard, or a broken node, would block the drain of its own machine.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchExpressions:
      - {key: app, operator: In, values: [keptlog, keptlog-guard]}
---
# Is ready only while every node says that the cluster could lose one. The nodes' own readiness cannot say that, because they must
# stay in their Service while copies are restored.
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
            - {name: NODES, value: nodes}
            - {name: PORT, value: "3000"}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 10m, memory: 16Mi}
            limits: {memory: 32Mi}
          # This speaks plain HTTP. If the nodes use TLS, take an image with curl and ask the same path.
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
  name: node
spec:
  serviceName: nodes
  replicas: 3
  # No node gets ready alone.
  podManagementPolicy: Parallel
  # A rolling update ignores the budget, and with Parallel it can stop a second node while one is down. See the loop at the top.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  selector:
    matchLabels: {app: keptlog}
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
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: keptlog}
      containers:
        - name: keptlog
          image: keptlog:0.10.0
          ports:
            - {name: http, containerPort: 3000}
          env:
            - name: KEPTLOG_ROOT_USERNAME
              valueFrom: {secretKeyRef: {name: keptlog-root, key: username}}
            - name: KEPTLOG_ROOT_PASSWORD
              valueFrom: {secretKeyRef: {name: keptlog-root, key: password}}
            - name: KEPTLOG_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: keptlog-cluster, key: secret}}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: KEPTLOG_CLUSTER_NODES, value: "node-0.nodes:3100,node-1.nodes:3100,node-2.nodes:3100"}
            - {name: KEPTLOG_CLUSTER_NODE, value: "$(POD_NAME).nodes:3100"}
            # For a backup (docs/backup.md), run 'keptlog archive init' once, give the pods the store's credentials, and remove the comment sign.
            # - {name: KEPTLOG_ARCHIVE_URL, value: "s3://bucket/keptlog?region=eu-central-1"}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          # The port stays closed while a node waits for the others, or for a restore. This allows an hour; raise it before a longer move.
          startupProbe:
            httpGet: {path: /actuator/health/liveness, port: http}
            periodSeconds: 2
            failureThreshold: 1800
          # Restart only if the process doesn't answer. A fenced partition is not a reason, because the others keep working.
          livenessProbe:
            httpGet: {path: /actuator/health/liveness, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Not /actuator/health/readiness, which is DOWN when nothing can be written, although readers can go on.
          readinessProbe:
            httpGet: {path: /actuator/health/serving, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        # Only one pod may write. Use a storage class whose disks honour fsync, not NFS.
        accessModes: [ReadWriteOncePod]
        resources:
          requests: {storage: 20Gi}
