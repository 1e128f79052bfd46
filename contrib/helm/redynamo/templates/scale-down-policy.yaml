{{- if .Values.scaleDownPolicy }}
{{- $name := include "redynamo.name" . }}
{{- $policy := print $name "." .Release.Namespace }}
# A rollback runs no template, and Argo CD lets none see the cluster. So the API server itself
# refuses fewer replicas, unless the change names the generation that it replaces.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
  {{- include "redynamo.metadata" (list . nil nil) }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [statefulsets, statefulsets/scale], resourceNames: [{{ $name }}]}
  variables:
    - {name: isScale, expression: "request.kind.kind == 'Scale'"}
    - {name: isLower, expression: "object.?spec.?replicas.orValue(0) < oldObject.?spec.?replicas.orValue(0)"}
  validations:
    # kubectl scale and autoscalers send a Scale, which has no annotation to confirm it, and omits a 0.
    - expression: "!variables.isLower || !variables.isScale"
      message: >-
        This would delete nodes with their data. Send DYNCLUSTER LEAVE to the last pods, and wait until they have left.
        Then run helm upgrade with confirmScaleDownTo, or without Helm lower replicas with kubectl edit.
    - expression: >-
        !variables.isLower || variables.isScale ||
        object.metadata.?annotations[?'redynamo/scale-down-at'].orValue('') == string(oldObject.metadata.generation)
      messageExpression: >-
        'This would delete nodes with their data. Send DYNCLUSTER LEAVE to the last pods, and wait until they have left.
        Then run helm upgrade with confirmScaleDownTo, or without Helm first: kubectl annotate --overwrite statefulset
        {{ $name }} redynamo/scale-down-at=' + string(oldObject.metadata.generation)
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
  {{- include "redynamo.metadata" (list . nil nil) }}
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
{{- end }}
