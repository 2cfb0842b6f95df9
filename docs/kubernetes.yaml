# SPDX-License-Identifier: Apache-2.0
# One node with its own volume: kubectl create secret generic keptlog-root --from-literal=username=root --from-literal=password=…
# kubectl apply -f docs/kubernetes.yaml
#
# A single node is one pod; more replicas don't share its data. For copies on several machines, run a cluster (docs/kubernetes-nodes.yaml).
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
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: keptlog
spec:
  # Draining the Kubernetes node needs manual approval, because the log is unavailable while its pod moves.
  maxUnavailable: 0
  selector:
    matchLabels: {app: keptlog}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: keptlog
spec:
  serviceName: keptlog
  replicas: 1
  selector:
    matchLabels: {app: keptlog}
  template:
    metadata:
      labels: {app: keptlog}
    spec:
      # A graceful shutdown takes at most 8 s. A kill after that is a crash of the process, which loses nothing acknowledged.
      terminationGracePeriodSeconds: 15
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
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
            # With an archive, a pod that gets an empty volume can restore itself (docs/backup.md). Run 'keptlog archive init' once, give the
            # pod the store's credentials, and remove the comment signs.
            # The risk of "restore": every pod with these settings and an empty volume takes the archive over and fences the running server,
            # also a second replica or a copy in another namespace. With the default, "refuse", such a pod does not start.
            # - {name: KEPTLOG_ARCHIVE_URL, value: "s3://bucket/keptlog?region=eu-central-1"}
            # - {name: KEPTLOG_ARCHIVE_ON_EMPTY, value: restore}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            # This includes the page cache of mapped segments, which the kernel reclaims before it kills a process.
            limits: {memory: 1Gi}
          # A start reads the end of every partition, which can take a while. A restore takes longer: raise the threshold for a large
          # archive. If the pod is killed meanwhile, its next start continues the restore.
          startupProbe:
            httpGet: {path: /actuator/health/liveness, port: http}
            periodSeconds: 2
            failureThreshold: 150
          # Restart only if the process doesn't answer. A fenced partition is not a reason, because the others keep working.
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
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        # Only one pod may write. Use a storage class whose disks honour fsync (GET /durability shows the result of a check), not NFS.
        accessModes: [ReadWriteOncePod]
        resources:
          requests: {storage: 20Gi}
