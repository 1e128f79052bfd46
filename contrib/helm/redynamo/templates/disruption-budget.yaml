{{- $name := include "redynamo.name" . -}}
# Quorums of 2 out of 3 replicas allow one node to be away, however many there are.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  {{- include "redynamo.metadata" (list . nil nil) }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
