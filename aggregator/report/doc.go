// Package report has no code. Its packages compute the responses of /api/v1, and have the names of the routes. The comment of a
// larger package lists the fields that each of its files computes.
//
//	route        package     nodes' part and checks, in pkg/report   handler and response, in pkg/apiv1
//	/capacity    capacity    capacity                                capacity.go, capacity_result.go
//	/event       event       events, which also has the response     events.go
//	/growth      growth      growth                                  growth.go
//	/health      health      problems, health                        health.go
//	/namespace   namespace   sum                                     namespaces.go
//	/pod         pod         workload                                pod.go, handler.go, render.go
//	/problem     problem     problems, which also has the response   problems.go
//	/top         top         top, which also has the response        top.go
//	/volume      volume      growth                                  volume.go
//	/workload    workload    workload, usage                         workloads.go, workload.go
//
// Two routes need no package here:
//
//	/node        render.go in pkg/apiv1 renders the samples that aggregator/fleet returns, as it does for /pod
//	/retention   retention.go in pkg/apiv1 renders what aggregator/copies/inventory reports
//
// In /health and /workload, the fields whose names begin with "traffic" come from aggregator/requests. Package
// pkg/report/health is not the route /health: it judges the readiness of single objects, for several routes and for alerts.
//
// Package alerts presents rules, alerts and silences, whose routes are in aggregator/api/prometheus. The packages current,
// podlog and trend are readers that several reports share.
package report
