// Package prometheus serves Prometheus' HTTP API from a [promql.Evaluator], so that Grafana and
// other clients can use an aggregator as their Prometheus. It parses parameters and encodes
// responses. Evaluation and its limits belong to the evaluator.
//
//	handler.go   routes and metrics
//	call.go      the body, the common parameters and the memory account of a request
//	query.go     /api/v1/query and query_range
//	syntax.go    /api/v1/format_query and parse_query
//	labels.go    /api/v1/series, labels, label values and metadata
//	status.go    /api/v1/status
//	targets.go   /api/v1/targets
//	alerts.go    /api/v1/rules, alerts, alerts/history, silences, alertmanagers and rules/replay
//	federate.go  /federate
//	read.go      remote read
//	write.go     JSON responses and error statuses
package prometheus
