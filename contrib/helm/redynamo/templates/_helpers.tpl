{{/* The name of the objects. The release "redynamo" has those of the plain manifest. */}}
{{- define "redynamo.name" -}}
{{- ternary .Release.Name (print .Release.Name "-redynamo") (contains "redynamo" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "redynamo.secret" -}}
{{- .Values.existingSecret | default (include "redynamo.name" .) -}}
{{- end -}}

{{- define "redynamo.image" -}}
{{- .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion -}}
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

{{/* The value config, as arguments of the server. */}}
{{- define "redynamo.config" -}}
{{- $secrets := list "requirepass" "cluster-secret" "cluster-secret-previous" "user" }}
{{- $own := list "port" "tls-port" "standalone-port" "standalone-tls-port" "cluster-port" "metrics-port" "metrics-tls" "dir" "cluster-announce-hostname" }}
{{- range $name, $value := .Values.config }}
{{- if not (kindIs "string" $value) }}
{{- fail (printf "config.%s must be in quotes, or be given with --set-string: YAML turns no into false, and rounds large numbers" $name) }}
{{- else if has $name $secrets }}
{{- fail (printf "config.%s would be visible in the pods' arguments: put it into secrets.conf of an existingSecret" $name) }}
{{- else if has $name $own }}
{{- fail (printf "config.%s is set by the chart. For TLS, use tls.existingSecret" $name) }}
{{- end }}
- --{{ $name }}
- {{ quote $value }}
{{- end }}
{{- end -}}

{{/* A pod that is deleted before it has left takes its replicas with it. */}}
{{- define "redynamo.checkScaleDown" -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "redynamo.name" .) | dig "spec" "replicas" 0 | int }}
{{- $wanted := int .Values.replicas }}
{{- if and (lt $wanted $running) (ne $wanted (int .Values.confirmScaleDownTo)) }}
{{- fail (printf "The cluster has %d nodes, and replicas is %d. Send DYNCLUSTER LEAVE to the last pods, wait until they have left, and then add --set confirmScaleDownTo=%d" $running $wanted $wanted) }}
{{- end }}
{{- end -}}
