{{- if .Values.history.enabled }}
{{- $cluster := include "redynamo.name" . }}
{{- $name := print $cluster "-history" }}
{{- $tls := .Values.tls.existingSecret }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  {{- include "redynamo.metadata" (list . nil (dict "helm.sh/resource-policy" "keep")) }}
# doc/operate/undo.md says how much a history needs.
spec: {{- include "redynamo.claim" .Values.history.storage | nindent 2 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  {{- include "redynamo.metadata" (list . nil nil) }}
spec:
  # Only one process can write to a history.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
  template:
    metadata: {{- include "redynamo.podMetadata" (list . $name) | nindent 6 }}
    spec:
      {{- include "redynamo.pod" . | nindent 6 }}
      containers:
        - name: history
          {{- include "redynamo.image" . | nindent 10 }}
          command: [redynamo-tools, backup, /history, --from, "{{ $cluster }}:{{ int .Values.service.port }}", --follow, --keep, {{ quote .Values.history.keep }}
            {{- if $tls }}, --tls, --cacert, /run/secrets/redynamo-tls/ca.crt{{ end }}]
          env:
            - name: REDISCLI_AUTH
              valueFrom: {secretKeyRef: {name: {{ .Values.history.existingSecret | default (include "redynamo.secret" .) }}, key: password}}
            # A restore, run with kubectl exec, sorts its changes there.
            - name: TMPDIR
              value: /history
          resources: {{- toYaml .Values.history.resources | nindent 12 }}
          {{- include "redynamo.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: history, mountPath: /history}
            {{- if $tls }}
            - {name: tls, mountPath: /run/secrets/redynamo-tls, readOnly: true}
            {{- end }}
      volumes:
        - name: history
          persistentVolumeClaim: {claimName: {{ $name }}}
        {{- if $tls }}
        - name: tls
          secret:
            secretName: {{ $tls }}
            items: [{key: ca.crt, path: ca.crt}]
        {{- end }}
{{- end }}
