// Package alerts presents rules and alerts to a caller: in the formats of Prometheus' API, and as
// problems. It also replays rules over the caller's history. Package prometheus has the routes.
//
//	source.go     the caller's rights, the warnings, and the Alertmanagers
//	alerts.go     the current alerts, also as problems
//	rules.go      the rules and their groups
//	history.go    past alerts
//	silences.go   silences
//	replay.go     the replay of rules
//	charts.go     the chart of an alert; charts.yaml has the charts of the built-in alerts
package alerts
