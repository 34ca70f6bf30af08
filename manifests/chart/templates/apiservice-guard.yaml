{{- include "rollcall.values" . -}}
{{- range $key, $api := include "rollcall.apis" . | fromYaml }}
{{- if include "rollcall.guarded" (get $.Values $key) }}
{{- $service := printf "%s/rollcall-metrics-api" $.Release.Namespace }}
---
# Once it is loaded, this policy keeps the manifest from replacing another server's APIService. The API
# server loads policies once a second, and Argo CD waits two seconds between sync waves.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $api.guard }}
  labels:
    {{- include "rollcall.labels" (list $ "aggregator") | nindent 4 }}
  annotations:
    argocd.argoproj.io/sync-wave: "-100"
spec:
  failurePolicy: Fail
  # The defaults are written out, so that tools that compare objects see no drift.
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups: [apiregistration.k8s.io]
      apiVersions: [v1]
      operations: [UPDATE]
      resources: [apiservices]
      resourceNames:
      {{- range $api.versions }}
      - {{ . }}.{{ $api.group }}
      {{- end }}
      scope: "*"
  matchConditions:
  # takeOver and the switch in {{ $api.manual }} omit this annotation, so the guard allows them.
  - name: guarded
    expression: has(object.metadata.annotations) && 'rollcall-metrics/guarded' in object.metadata.annotations
  variables:
  - name: before
    expression: "has(oldObject.spec.service) ? oldObject.spec.service.namespace + '/' + oldObject.spec.service.name : 'no Service'"
  - name: after
    expression: "has(object.spec.service) ? object.spec.service.namespace + '/' + object.spec.service.name : 'no Service'"
  validations:
  - expression: variables.before == '{{ $service }}' || variables.after != '{{ $service }}'
    # After the default reason, Invalid, a forced kubectl apply would delete the object and create it again.
    reason: Forbidden
    messageExpression: >-
      'APIService ' + object.metadata.name + ' names ' + variables.before + ', and the chart does not replace it.
      Set {{ $key }}.apiService.create=false to run Rollcall beside it.
      To switch, see {{ $api.manual }}.'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $api.guard }}
  labels:
    {{- include "rollcall.labels" (list $ "aggregator") | nindent 4 }}
  annotations:
    argocd.argoproj.io/sync-wave: "-100"
spec:
  policyName: {{ $api.guard }}
  validationActions: [Deny]
{{- end }}
{{- end }}
