// Package kubemodel is a model of Kubernetes. It writes the objects that a real cluster would have, and knows what
// really runs, which may differ from them. It uses no code of Rollcall.
//
//	cluster.go      the clock, and the components that can stop
//	api.go          the writing of objects
//	node.go         the life of nodes, evictions, and the removal of orphaned pods
//	scheduler.go    the choice of a pod's node
//	admission.go    the refusal of pods
//	kubelet.go      starts, probes, restarts and back-off
//	pod.go          the objects of pods
//	metrics.go      the metrics that containers serve
//	workload.go     what all kinds of workloads share, and what people do to them
//	deployment.go, replicaset.go, statefulset.go, daemonset.go, cronjob.go, job.go    the controllers
//
// Each pod has one container. Nodes have unlimited room. Nothing is safe for concurrent use.
package kubemodel
