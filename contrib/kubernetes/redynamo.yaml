# Three Redynamo nodes in Kubernetes 1.30 or newer; see doc/start/containers.md.
# Needs the image of Containerfile, and a Secret named redynamo with the key secrets.conf.
# Generated from the Helm chart by contrib/helm/make-manifests.
---
# Quorums of 2 out of 3 replicas allow one node to be away, however many there are.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redynamo
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: redynamo
---
# For applications: one address, which leads to the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: redynamo
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: redynamo
  ports:
    - {name: standalone, port: 7101, targetPort: standalone}
---
# Gives each pod its DNS name. A node is ready only when it has met others,
# so the names must resolve before that.
apiVersion: v1
kind: Service
metadata:
  name: redynamo-nodes
  labels:
    app.kubernetes.io/name: redynamo-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: redynamo
  ports:
    - {name: standalone, port: 7101, targetPort: standalone}
    - {name: redis, port: 6379, targetPort: redis}
    - {name: cluster, port: 16379, targetPort: cluster}
    - {name: metrics, port: 9121, targetPort: metrics}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redynamo
  annotations:
    redynamo/chart: redynamo
    redynamo/confirm-scale-down-to: "0"
    redynamo/rollout: 3f88679d73aeb097
spec:
  replicas: 3
  serviceName: redynamo-nodes
  # The first pod cannot become ready alone. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {partition: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: redynamo
  template:
    metadata:
      labels:
        app.kubernetes.io/name: redynamo
    spec:
      # So long preStop waits for the other nodes, at most.
      terminationGracePeriodSeconds: 86400
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        # Otherwise each start would make the data files accessible to the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # One pod on a machine. Any two pods may hold replicas of the same key,
      # which would lose its quorum with their machine.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app.kubernetes.io/name: redynamo
            topologyKey: kubernetes.io/hostname
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/name: redynamo
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      containers:
        - name: redynamo
          image: redynamo:0.11.0
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            # Without it the cache would grow into the memory of the whole machine.
            - name: REDYNAMO_MEMORY_REQUEST
              valueFrom: {resourceFieldRef: {resource: requests.memory}}
          args:
            - --include
            - /run/secrets/redynamo/secrets.conf
            - --standalone-port
            - "7101"
            - --metrics-port
            - "9121"
            # By this name the others recognize a pod that comes back
            # with another address and an empty volume.
            - --cluster-announce-hostname
            - $(POD).redynamo-nodes.$(NAMESPACE).svc
            - --seed
            - redynamo-0.redynamo-nodes.$(NAMESPACE).svc:16379
            - redynamo-1.redynamo-nodes.$(NAMESPACE).svc:16379
            - redynamo-2.redynamo-nodes.$(NAMESPACE).svc:16379
          ports:
            - {name: standalone, containerPort: 7101}
            - {name: redis, containerPort: 6379}
            - {name: cluster, containerPort: 16379}
            - {name: metrics, containerPort: 9121}
          # A node with much data may take minutes to open it.
          startupProbe:
            httpGet: {path: /health, port: metrics}
            periodSeconds: 2
            failureThreshold: 900
            terminationGracePeriodSeconds: 30
          # Not /ready: a node that lacks a quorum gains nothing from a restart.
          livenessProbe:
            httpGet: {path: /health, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            # A node that hangs does not end by itself, and would be left for the pod's grace period.
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: {path: /ready, port: metrics}
            # Spaces the restarts of an update. Before 1.34, Kubernetes ignores minReadySeconds here.
            initialDelaySeconds: 10
            periodSeconds: 2
            timeoutSeconds: 2
          # Kubernetes deletes a pod for an update even while another is down. The node then keeps
          # running for as long as the quorum needs it. The sleep is for the Service, which goes on
          # sending new connections for a moment.
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    is_needed() {
                      found=$(printf '%s\n' 'include /run/secrets/redynamo/secrets.conf' |
                        REDYNAMO_CONFIG=- redynamo-tools status --json)
                      ! echo "$found" | grep -q '"code": "no_quorum"' &&
                        echo "$found" | grep -Eq '"code": "(member_down|member_suspect|hints_pending)"'
                    }
                    while is_needed; do sleep 2; done
                    sleep 3
          # doc/operate/sizing.md says what a node needs.
          resources:
            requests:
              cpu: 500m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/redynamo}
            - {name: secrets, mountPath: /run/secrets/redynamo, readOnly: true}
      volumes:
        - name: secrets
          secret: {secretName: redynamo, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
