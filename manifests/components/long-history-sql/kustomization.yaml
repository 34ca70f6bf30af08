# The components long-history and sql together. Do not list those two, because each would replace the
# other's Secret in the aggregators' environment.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

components:
- ../long-history

patches:
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/envFrom/0
      value:
        secretRef:
          name: rollcall-database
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
            - name: rollcall-database
              mountPath: /var/run/rollcall-database
              readOnly: true
          volumes:
          - name: rollcall-database
            secret:
              secretName: rollcall-database
              optional: true
