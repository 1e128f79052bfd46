# Keeps a history of the cluster of redynamo.yaml; see doc/operate/undo.md.
# Needs a Secret named redynamo-history with the key password.
# Generated from the Helm chart by contrib/helm/make-manifests.
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: redynamo-history
  annotations:
    helm.sh/resource-policy: keep
# doc/operate/undo.md says how much a history needs.
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 100Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redynamo-history
spec:
  # Only one process can write to a history.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      app.kubernetes.io/name: redynamo-history
  template:
    metadata:
      labels:
        app.kubernetes.io/name: redynamo-history
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        # Otherwise each start would make the data files accessible to the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: history
          image: redynamo:0.11.0
          command: [redynamo-tools, backup, /history, --from, "redynamo:7101", --follow, --keep, "24h"]
          env:
            - name: REDISCLI_AUTH
              valueFrom: {secretKeyRef: {name: redynamo-history, key: password}}
            # A restore, run with kubectl exec, sorts its changes there.
            - name: TMPDIR
              value: /history
          resources:
            requests:
              cpu: 250m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: history, mountPath: /history}
      volumes:
        - name: history
          persistentVolumeClaim: {claimName: redynamo-history}
