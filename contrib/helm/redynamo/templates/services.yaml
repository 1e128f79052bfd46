{{- $name := include "redynamo.name" . -}}
# For applications: one address, which leads to the nodes that are ready.
# Port 7101 is for programs written for one Redis, 6379 for sharded data.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
spec:
  selector:
    app.kubernetes.io/name: {{ $name }}
  ports:
    - {name: standalone, port: 7101, targetPort: standalone}
    - {name: redis, port: 6379, targetPort: redis}
---
# Gives each pod its DNS name. A node is ready only when it has met others,
# so the names must resolve before that.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels:
    app.kubernetes.io/name: {{ $name }}-nodes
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
