{{- if not .Values.existingSecret }}
{{- $name := include "redynamo.name" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  # Like the volumes, it outlives the release.
  {{- include "redynamo.metadata" (list . nil (dict "helm.sh/resource-policy" "keep")) }}
# Without access to the cluster, as in helm template, the chart makes new passwords each time.
# Kubernetes must refuse those: a new cluster-secret would split the cluster.
immutable: true
{{- with (lookup "v1" "Secret" .Release.Namespace $name).data }}
data: {{- toYaml . | nindent 2 }}
{{- else }}
{{- $password := randAlphaNum 32 }}
{{- $metricsPassword := randAlphaNum 32 }}
data:
  secrets.conf: {{ printf "requirepass %s\ncluster-secret %s\nuser prometheus on >%s +info\n" $password (randAlphaNum 43) $metricsPassword | b64enc }}
  password: {{ b64enc $password }}
  metrics-user: {{ b64enc "prometheus" }}
  metrics-password: {{ b64enc $metricsPassword }}
{{- end }}
{{- end }}
{{- with include "redynamo.appSecret" . }}
---
# For applications, which need not see the administrator's password.
apiVersion: v1
kind: Secret
metadata:
  name: {{ . }}
  {{- include "redynamo.metadata" (list $ nil (dict "helm.sh/resource-policy" "keep")) }}
immutable: true
{{- with (lookup "v1" "Secret" $.Release.Namespace .).data }}
data: {{- toYaml . | nindent 2 }}
{{- else }}
{{- $password := randAlphaNum 32 }}
data:
  user.conf: {{ printf "user %s on >%s ~* &* +@all -@admin +role +client|list\n" $.Values.appUser $password | b64enc }}
  username: {{ b64enc $.Values.appUser }}
  password: {{ b64enc $password }}
{{- end }}
{{- end }}
