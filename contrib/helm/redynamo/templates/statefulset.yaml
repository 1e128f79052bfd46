{{- $name := include "redynamo.name" . }}
{{- $pod := include "redynamo.node" . }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $rollout := print .Values.updateStrategy $pod | sha256sum | trunc 16 }}
{{- include "redynamo.checkName" . }}
{{- include "redynamo.checkScaleDown" (list . $live) }}
{{- if and (eq .Values.updateStrategy "RollingUpdate") (ne $rollout (dig "metadata" "annotations" "redynamo/rollout" "" $live)) }}
{{- include "redynamo.checkRollout" . }}
{{- end }}
{{- $notes := dict "redynamo/chart" .Chart.Name "redynamo/rollout" $rollout "redynamo/confirm-scale-down-to" (toString (int .Values.confirmScaleDownTo)) }}
{{- if lt (int .Values.replicas) (dig "spec" "replicas" 0 $live | int) }}
{{- $_ := set $notes "redynamo/scale-down-at" (toString (int $live.metadata.generation)) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "redynamo.metadata" (list . nil $notes) }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # The first pod cannot become ready alone. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ .Values.updateStrategy }}
    rollingUpdate: {{ eq .Values.updateStrategy "RollingUpdate" | ternary "{partition: 0}" "null" }}
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
  template: {{- $pod | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "redynamo.claim" .Values.storage | nindent 8 }}
