{{/* The pod of a node. */}}
{{- define "redynamo.node" -}}
{{- $name := include "redynamo.name" . }}
{{- $tls := .Values.tls.existingSecret }}
{{- $app := include "redynamo.appSecret" . }}
{{- $scheme := ternary "" ", scheme: HTTPS" (empty $tls) -}}
metadata: {{- include "redynamo.podMetadata" (list . $name) | nindent 2 }}
spec:
  # So long preStop waits for the other nodes, at most.
  terminationGracePeriodSeconds: 86400
  {{- include "redynamo.pod" . | nindent 2 }}
  {{- include "redynamo.placement" . | trim | nindent 2 }}
  containers:
    - name: redynamo
      {{- include "redynamo.image" . | nindent 6 }}
      env:
        - name: POD
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        # Without it the cache would grow into the memory of the whole machine.
        - name: REDYNAMO_MEMORY_REQUEST
          valueFrom: {resourceFieldRef: {resource: requests.memory}}
      args:
        - --include
        - /run/secrets/redynamo/secrets.conf
        {{- if $app }}
        - --include
        - /run/secrets/redynamo-app/user.conf
        {{- end }}
        {{- if $tls }}
        {{- range list "--port 0" "--standalone-port 0" "--tls-port 6379" "--standalone-tls-port 7101" "--cluster-port 16379"
            "--metrics-tls yes" "--tls-auth-clients no" "--tls-auto-reload-interval 60"
            "--tls-cert-file /run/secrets/redynamo-tls/tls.crt" "--tls-key-file /run/secrets/redynamo-tls/tls.key" }}
        {{- splitList " " . | toYaml | nindent 8 }}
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
        {{- trim . | nindent 8 }}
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
        terminationGracePeriodSeconds: 30
      # Not /ready: a node that lacks a quorum gains nothing from a restart.
      livenessProbe:
        httpGet: {path: /health, port: metrics{{ $scheme }}}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
        # A node that hangs does not end by itself, and would be left for the pod's grace period.
        terminationGracePeriodSeconds: 30
      readinessProbe:
        httpGet: {path: /ready, port: metrics{{ $scheme }}}
        # Spaces the restarts of an update. Before 1.34, Kubernetes ignores minReadySeconds here.
        initialDelaySeconds: 10
        periodSeconds: 2
        timeoutSeconds: 2
      # Kubernetes deletes a pod for an update even while another is down. The node then keeps
      # running for as long as the quorum needs it. The sleep is for the Service, which goes on
      # sending new connections for a moment.
      lifecycle:
        preStop:
          exec:
            command:
              - sh
              - -c
              - |
                is_needed() {
                  found=$(printf '%s\n' 'include /run/secrets/redynamo/secrets.conf'
                    {{- if $tls }} 'tls-port 6379' 'port 0' 'tls-auth-clients no' 'tls-ca-cert-file /run/secrets/redynamo-tls/ca.crt'{{ end }} |
                    REDYNAMO_CONFIG=- redynamo-tools status --json{{ if $tls }} --sni {{ $name }}{{ end }})
                  ! echo "$found" | grep -q '"code": "no_quorum"' &&
                    echo "$found" | grep -Eq '"code": "(member_down|member_suspect|hints_pending)"'
                }
                while is_needed; do sleep 2; done
                sleep 3
      # doc/operate/sizing.md says what a node needs.
      resources: {{- toYaml .Values.resources | nindent 8 }}
      {{- include "redynamo.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/redynamo}
        - {name: secrets, mountPath: /run/secrets/redynamo, readOnly: true}
        {{- if $app }}
        - {name: app, mountPath: /run/secrets/redynamo-app, readOnly: true}
        {{- end }}
        {{- if $tls }}
        - {name: tls, mountPath: /run/secrets/redynamo-tls, readOnly: true}
        {{- end }}
  volumes:
    - name: secrets
      secret: {secretName: {{ include "redynamo.secret" . }}, defaultMode: 0440}
    {{- if $app }}
    - name: app
      secret: {secretName: {{ $app }}, defaultMode: 0440}
    {{- end }}
    {{- if $tls }}
    - name: tls
      secret: {secretName: {{ $tls }}, defaultMode: 0440}
    {{- end }}
{{- end -}}
