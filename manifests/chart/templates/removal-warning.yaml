{{- include "rollcall.values" . -}}
{{- if and (include "rollcall.authenticatedPort" .) .Values.metricsApi.warnOnRemoval }}
# manifests/components/metrics-api-standby/removal-warning.yaml has the reasons.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: rollcall-metrics-api-removal
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
    - apiGroups: [apiregistration.k8s.io]
      apiVersions: [v1]
      operations: [DELETE]
      resources: [apiservices]
      resourceNames: [v1beta1.metrics.k8s.io]
    - apiGroups: [""]
      apiVersions: [v1]
      operations: [DELETE]
      resources: [services]
      resourceNames: [rollcall-metrics-api]
  validations:
  - expression: "false"
    message: >-
      if Rollcall served metrics.k8s.io, kubectl top and autoscalers stop now. To return to
      metrics-server, delete any APIService that still names rollcall-metrics-api, then apply the
      manifest of metrics-server or upgrade its Helm release again.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: rollcall-metrics-api-removal
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
spec:
  policyName: rollcall-metrics-api-removal
  validationActions: [Warn]
{{- end }}
