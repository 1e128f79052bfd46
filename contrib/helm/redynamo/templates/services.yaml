{{- $name := include "redynamo.name" . -}}
{{- $service := .Values.service -}}
{{- if and $service.sharded (eq (int $service.port) 6379) }}{{ fail "service.port cannot be 6379 while service.sharded uses that port" }}{{ end -}}
# For applications: one address, which leads to the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{- include "redynamo.metadata" (list . $service.labels $service.annotations) }}
spec:
  {{- omit $service "port" "nodePort" "sharded" "labels" "annotations" | toYaml | nindent 2 }}
  selector:
    app.kubernetes.io/name: {{ $name }}
  ports:
    - {name: standalone, port: {{ int $service.port }}, targetPort: standalone{{ with $service.nodePort }}, nodePort: {{ int . }}{{ end }}}
    {{- if $service.sharded }}
    - {name: redis, port: 6379, targetPort: redis}
    {{- end }}
---
# Gives each pod its DNS name. A node is ready only when it has met others,
# so the names must resolve before that.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  {{- include "redynamo.metadata" (list . (dict "app.kubernetes.io/name" (print $name "-nodes")) nil) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: {{ $name }}
  ports:
    - {name: standalone, port: 7101, targetPort: standalone}
    - {name: redis, port: 6379, targetPort: redis}
    - {name: cluster, port: 16379, targetPort: cluster}
    - {name: metrics, port: 9121, targetPort: metrics}
