# Port 8443 serves your own certificate, from the Secret rollcall-serving-certificate of the type
# kubernetes.io/tls. See docs/certificates.md.
#
# It needs metrics-api-standby, or a component that includes it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --resource-cert-dir=/etc/rollcall/tls
# The volume is optional, so that a missing Secret does not stop metrics.k8s.io.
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
            - name: tls
              mountPath: /etc/rollcall/tls
              readOnly: true
          volumes:
          - name: tls
            secret:
              secretName: rollcall-serving-certificate
              optional: true
