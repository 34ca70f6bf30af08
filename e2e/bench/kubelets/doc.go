// Package kubelets has stand-in kubelets for benchmarks. metrics-server reads their
// /metrics/resource and agents read their /stats/summary. Both list the same pods. A kubelet can
// also replay recordings of /metrics and /metrics/cadvisor.
package kubelets
