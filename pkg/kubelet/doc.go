// Package kubelet reads the Summary API of a kubelet into model samples.
//
// A [Client] sends GET /stats/summary over TLS, in one of two forms: [Light] (CPU, memory and swap
// only) or [Full]. It limits the duration and size of the response, decodes it into the types
// of k8s.io/kubelet, and converts those into a [model.Scrape]. An invalid value may cost its pod, but
// never the node or another pod. [Decode] decodes a body without a request.
//
// [New] connects to the kubelet of the same node, [NewRemote] to that of another node, and
// [NewProxied] goes through the API server.
//
// Every failure is an [*Error]. Its [Kind] serves as a metric label, and its text suggests a fix.
//
// The agent's only required permission is the verb get on the resource nodes/stats.
// [Client.ReadMetrics] streams the kubelet's Prometheus endpoints, and needs nodes/metrics.
package kubelet
