# Agents send all their sources to the store in the Secret rollcall-remote-write, with the labels that
# the dashboards of kube-prometheus-stack select. One aggregator sends states, alerts and recorded
# series. See docs/long-history.md.
#
# It includes remote-write. For all dashboards, also add node-host, kubelet-metrics and scrape.
# In place of both sql and this component, use long-history-sql.
#
# Aggregators connect to the store, and keep their position in one more ConfigMap.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

components:
- ../remote-write

resources:
- state.yaml

patches:
- target:
    group: apps
    kind: DaemonSet
    name: rollcall-agent
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --remote-write-sources=proc,host,cadvisor,kubelet,scrape
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --kube-prometheus-labels
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --export
    - op: add
      path: /spec/template/spec/containers/0/envFrom
      value:
      - secretRef:
          name: rollcall-remote-write
          optional: true
# The kubelet keeps only a mounted Secret, which it needs to restart a container while the API server is down.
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
            - name: rollcall-remote-write
              mountPath: /var/run/rollcall-remote-write
              readOnly: true
          volumes:
          - name: rollcall-remote-write
            secret:
              secretName: rollcall-remote-write
              optional: true
