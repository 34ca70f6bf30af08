# Aggregators evaluate the built-in alerts and the rule files in the ConfigMap rollcall-rules,
# and send messages to the URLs in the Secret rollcall-notify. See docs/alerts.md.
#
# Aggregators connect to the receivers, and keep state in two more ConfigMaps.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
- state.yaml

patches:
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --alerts
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --notify-file=/etc/rollcall/notify
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --alert-rules=/etc/rollcall/rules
# The volumes are optional, so that a missing Secret does not stop aggregators from serving metrics.
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: rollcall-aggregator
    spec:
      template:
        spec:
          containers:
          - name: aggregator
            volumeMounts:
            - name: notify
              mountPath: /etc/rollcall/notify
              readOnly: true
            - name: rules
              mountPath: /etc/rollcall/rules
              readOnly: true
          volumes:
          - name: notify
            secret:
              secretName: rollcall-notify
              optional: true
          - name: rules
            configMap:
              name: rollcall-rules
              optional: true
