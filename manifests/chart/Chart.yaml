apiVersion: v2
name: rollcall
description: Node and pod metrics, with history, straight from every kubelet
type: application
version: 0.7.0
# The default tag of the images.
appVersion: v0.7.0
kubeVersion: ">=1.30.0-0"
home: https://github.com/rollcall-metrics/rollcall
sources:
- https://github.com/rollcall-metrics/rollcall
keywords: [metrics, monitoring, kubelet, metrics-server, autoscaling]
annotations:
  artifacthub.io/license: Apache-2.0
