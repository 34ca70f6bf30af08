# Agents send their samples to a store by Prometheus remote write: see docs/long-history.md. The
# Secret rollcall-remote-write has the URL and, optionally, credentials and limits for
# backfill. Without the Secret, agents send nothing, and report that.
#
# There is no egress policy for the store. It would block all other egress, including that
# to the kubelet and gossip.
#
# The store can be Mimir, Thanos or VictoriaMetrics, for example. Each node opens up to two
# connections to it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target:
    group: apps
    kind: DaemonSet
    name: rollcall-agent
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/envFrom
      value:
      - secretRef:
          name: rollcall-remote-write
          optional: true
    # The kubelet keeps only a mounted Secret, which it needs to restart a container while the API server is down.
    - op: add
      path: /spec/template/spec/containers/0/volumeMounts/-
      value:
        name: rollcall-remote-write
        mountPath: /var/run/rollcall-remote-write
        readOnly: true
    - op: add
      path: /spec/template/spec/volumes/-
      value:
        name: rollcall-remote-write
        secret:
          secretName: rollcall-remote-write
          optional: true
