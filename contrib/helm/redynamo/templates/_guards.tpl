{{/* Checks against the running cluster. Without access to it, as in helm template, they find nothing. */}}

{{/* Under another name the release would get new, empty nodes, and Helm would delete the old ones. */}}
{{- define "redynamo.checkName" -}}
{{- if .Release.IsUpgrade }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $notes := .metadata.annotations | default dict }}
{{- if and (eq (get $notes "meta.helm.sh/release-name") $.Release.Name) (eq (first .spec.template.spec.containers).name "redynamo")
  (eq (get $notes "redynamo/chart" | default $.Chart.Name) $.Chart.Name) (ne .metadata.name (include "redynamo.name" $))
  (not (lookup "apps/v1" "StatefulSet" $.Release.Namespace (include "redynamo.name" $))) }}
{{- fail (printf "The nodes of this release are named %s, and would lose their data under another name. Set fullnameOverride=%s" .metadata.name .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{/* A pod that is deleted before it has left takes its replicas with it. Helm keeps a value from one
upgrade to the next, so a confirmation counts only in the upgrade that sets it. Takes the root and
the running StatefulSet. */}}
{{- define "redynamo.checkScaleDown" -}}
{{- $values := (first .).Values }}
{{- $running := last . | dig "spec" "replicas" 0 | int }}
{{- $wanted := int $values.replicas }}
{{- $advice := printf "The cluster has %d nodes, and replicas is %d. Send DYNCLUSTER LEAVE to the last pods, wait until they have left, and then add --set confirmScaleDownTo=%d" $running $wanted $wanted }}
{{- if ge $wanted $running }}
{{- else if eq $wanted (last . | dig "metadata" "annotations" "redynamo/confirm-scale-down-to" "0" | int) }}
{{- fail (printf "%s. That value is left from an earlier upgrade, so first set it to 0 in an upgrade of its own" $advice) }}
{{- else if ne $wanted (int $values.confirmScaleDownTo) }}
{{- fail $advice }}
{{- end }}
{{- end -}}

{{/* An update begins with the last pod, and never looks at those before the one that it deletes. */}}
{{- define "redynamo.checkRollout" -}}
{{- $unready := "" }}
{{- range until (int .Values.replicas) }}
{{- $name := printf "%s-%d" (include "redynamo.name" $) . }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace $name }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list $pod }}
{{- $isReady = or $isReady (and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp)) }}
{{- end }}
{{- if not $isReady }}
{{- $unready = $name }}
{{- else if $unready }}
{{- fail (printf "The pod %s is not ready, and this upgrade would restart %s too. Try again when it is ready. If it needs the new values for that, add --set updateStrategy=OnDelete, and delete that pod" $unready $name) }}
{{- end }}
{{- end }}
{{- end -}}
