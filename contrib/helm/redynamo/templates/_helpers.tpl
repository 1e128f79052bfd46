{{/* The name of the objects. The release "redynamo" has those of the plain manifest. */}}
{{- define "redynamo.name" -}}
{{- $chart := .Values.nameOverride | default .Chart.Name -}}
{{- $name := ternary .Release.Name (print .Release.Name "-" $chart) (contains $chart .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{/* The labels and annotations of an object; takes the root, and its own of both. */}}
{{- define "redynamo.metadata" -}}
{{- $values := (first .).Values }}
{{- with merge dict (index . 1 | default dict) $values.commonLabels }}
  labels: {{- toYaml . | nindent 4 }}
{{- end }}
{{- with merge dict (index . 2 | default dict) $values.commonAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
{{- end }}
{{- end -}}

{{/* The metadata of a pod; takes the root, and the name that selects it. */}}
{{- define "redynamo.podMetadata" -}}
{{- $values := (first .).Values -}}
labels: {{- merge (dict "app.kubernetes.io/name" (last .)) $values.podLabels $values.commonLabels | toYaml | nindent 2 }}
{{- with $values.podAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The Secret of the applications' user; empty if the chart makes none. */}}
{{- define "redynamo.appSecret" -}}
{{- if and .Values.appUser (not .Values.existingSecret) }}{{ include "redynamo.name" . }}-{{ .Values.appUser }}{{ end -}}
{{- end -}}

{{- define "redynamo.secret" -}}
{{- .Values.existingSecret | default (include "redynamo.name" .) -}}
{{- end -}}

{{- define "redynamo.image" -}}
image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ with .Values.image.digest }}@{{ . }}{{ end }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end -}}

{{/* What the pods of the nodes and of the history have in common. */}}
{{- define "redynamo.pod" -}}
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  # Otherwise each start would make the data files accessible to the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
{{- range . }}
  - name: {{ quote . }}
{{- end }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "redynamo.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}

{{/* The spec of a volume claim; takes a value with size and className. */}}
{{- define "redynamo.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .size }}}
{{- end -}}

{{/* Where the pods of the nodes run. */}}
{{- define "redynamo.placement" -}}
{{- $nodes := dict "labelSelector" (dict "matchLabels" (dict "app.kubernetes.io/name" (include "redynamo.name" .))) }}
{{- $affinity := deepCopy .Values.affinity }}
{{- if .Values.onePodPerMachine }}
{{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $apart := $affinity.podAntiAffinity | default dict }}
{{- $_ := set $apart $required (append (get $apart $required | default list) (merge (dict "topologyKey" "kubernetes.io/hostname") $nodes)) }}
{{- $_ := set $affinity "podAntiAffinity" $apart }}
# One pod on a machine. Any two pods may hold replicas of the same key,
# which would lose its quorum with their machine.
{{- end }}
{{- with $affinity }}
affinity: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.topologySpreadConstraints }}
topologySpreadConstraints:
{{- range . }}
{{- list (hasKey . "labelSelector" | ternary . (merge (deepCopy .) $nodes)) | toYaml | nindent 2 }}
{{- end }}
{{- end }}
{{- end -}}
