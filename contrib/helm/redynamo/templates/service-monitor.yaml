{{- if .Values.serviceMonitor.enabled }}
{{- $name := include "redynamo.name" . }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  {{- include "redynamo.metadata" (list . .Values.serviceMonitor.labels nil) }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}-nodes
  endpoints:
    - port: metrics
      interval: {{ .Values.serviceMonitor.interval }}
      basicAuth:
        username: {name: {{ include "redynamo.secret" . }}, key: metrics-user}
        password: {name: {{ include "redynamo.secret" . }}, key: metrics-password}
      {{- with .Values.tls.existingSecret }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}.{{ $.Release.Namespace }}.svc
        ca:
          secret: {name: {{ . }}, key: ca.crt}
      {{- end }}
      relabelings:
        # The alert RedynamoNodeDown looks for the beginning of this name.
        - {action: replace, targetLabel: job, replacement: redynamo/{{ .Release.Namespace }}/{{ $name }}}
        # A pod's address changes with each restart.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_namespace, __meta_kubernetes_pod_name], separator: /}
{{- end }}
