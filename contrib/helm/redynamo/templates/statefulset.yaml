{{- include "redynamo.checkScaleDown" . }}
{{- $name := include "redynamo.name" . }}
{{- $tls := .Values.tls.existingSecret }}
{{- $scheme := ternary "" ", scheme: HTTPS" (empty $tls) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # The first pod cannot become ready alone. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  # Time for a restarted node to get the writes that it has missed.
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {{ $name }}
    spec:
      terminationGracePeriodSeconds: 300
      {{- include "redynamo.pod" . | nindent 6 }}
      {{- if .Values.onePodPerMachine }}
      # One pod on a machine. Any two pods may hold replicas of the same key,
      # which would lose its quorum with their machine.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: {{ $name }}
      {{- end }}
      containers:
        - name: redynamo
          image: {{ include "redynamo.image" . }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
          args:
            - --include
            - /run/secrets/redynamo/secrets.conf
            {{- if $tls }}
            {{- range list "--port 0" "--standalone-port 0" "--tls-port 6379" "--standalone-tls-port 7101" "--cluster-port 16379"
                "--metrics-tls yes" "--tls-auth-clients no" "--tls-auto-reload-interval 60"
                "--tls-cert-file /run/secrets/redynamo-tls/tls.crt" "--tls-key-file /run/secrets/redynamo-tls/tls.key" }}
            {{- splitList " " . | toYaml | nindent 12 }}
            {{- end }}
            {{- else }}
            - --standalone-port
            - "7101"
            {{- end }}
            - --metrics-port
            - "9121"
            # By this name the others recognize a pod that comes back
            # with another address and an empty volume.
            - --cluster-announce-hostname
            - $(POD).{{ $name }}-nodes.$(NAMESPACE).svc
            - --seed
            {{- range until (int (min 3 .Values.replicas)) }}
            - {{ $name }}-{{ . }}.{{ $name }}-nodes.$(NAMESPACE).svc:16379
            {{- end }}
            {{- with include "redynamo.config" . }}
            {{- trim . | nindent 12 }}
            {{- end }}
          ports:
            - {name: standalone, containerPort: 7101}
            - {name: redis, containerPort: 6379}
            - {name: cluster, containerPort: 16379}
            - {name: metrics, containerPort: 9121}
          # A node with much data may take minutes to open it.
          startupProbe:
            httpGet: {path: /health, port: metrics{{ $scheme }}}
            periodSeconds: 2
            failureThreshold: 900
          # Not /ready: a node that lacks a quorum gains nothing from a restart.
          livenessProbe:
            httpGet: {path: /health, port: metrics{{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: metrics{{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
          # The Service goes on sending new connections for a moment.
          lifecycle:
            preStop:
              exec: {command: [sleep, "3"]}
          # doc/operate/sizing.md says what a node needs.
          resources: {{- toYaml .Values.resources | nindent 12 }}
          {{- include "redynamo.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/redynamo}
            - {name: secrets, mountPath: /run/secrets/redynamo, readOnly: true}
            {{- if $tls }}
            - {name: tls, mountPath: /run/secrets/redynamo-tls, readOnly: true}
            {{- end }}
      volumes:
        - name: secrets
          secret: {secretName: {{ include "redynamo.secret" . }}, defaultMode: 0440}
        {{- if $tls }}
        - name: tls
          secret: {secretName: {{ $tls }}, defaultMode: 0440}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "redynamo.claim" .Values.storage | nindent 8 }}
