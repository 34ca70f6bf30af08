// Package secure serves the aggregator's authenticated port, 8443 by default.
//
// The [Server] is a Kubernetes API server that delegates authentication and authorization to
// the cluster. It accepts bearer tokens, client certificates, and requests that the cluster's
// API server forwards. Two things can be mounted on it, each without the other:
//
//   - An [API] is a Kubernetes API group, such as metrics.k8s.io. Each request is authorized
//     before it reaches the group.
//   - A [History] is Rollcall's own routes, such as /api/v1 and PromQL. A caller sees the
//     nodes and pods that RBAC allows it to list in the group metrics.k8s.io, whether or not
//     that group is served.
//
// Reviews are cached for a minute and rate-limited. docs/reference/limits.md states the limits.
package secure
