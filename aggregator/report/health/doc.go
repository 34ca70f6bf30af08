// Package health serves /api/v1/health: the current state of each workload, the worst first.
//
// The states, the problems and the order come from memory and from the rules' round. Only the traffic of the listed workloads
// may need queries.
//
//	health.go      the order; total, critical, warning, unready, impending
//	inventory.go   a workload's problems, readiness, pods, restarts, lastRestart, images, schedule and autoscalers
//	rollouts.go    lastRollout, undo, rolloutsSince
//
// Package problem gathers the facts and reports unchecked. The traffic comes from current.go in aggregator/requests.
package health
