# Aggregators write samples to MariaDB or MySQL: see docs/sql.md. The Secret
# rollcall-database has the address and credentials. Aggregators do not start without it.
#
# There is no egress policy for the database. It would block all other egress, including
# that to the agents.
#
# Each aggregator opens one connection per slot.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/envFrom
      value:
      - secretRef:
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
