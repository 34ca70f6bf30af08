// Package alert evaluates alerting rules, and keeps the states of their alerts.
//
// Every aggregator runs a [Manager]. All of them evaluate the same rules at the same times, and so
// pass the same alerts to their [Notifier]. [Replay] runs the same state machine over stored history.
//
//	manager.go   the schedule, and the set of rules
//	evaluate.go  one evaluation of the rules that are due
//	series.go    the number of failing rules, and recordings.go the recording rules, for PromQL
//	record.go    the alerts for the history, and incomplete.go whether some may be missing
//	needs.go     the metrics that a rule needs, and analyze.go the limits on finding them
//	probe.go     the series that a namespace's rule cannot see, and hints.go what else may mislead a rule
//	inhibit.go   the alerts that an outage of the API server explains
//	twins.go     the choice between built-in alerts and those of kube-prometheus-stack
//	unload.go    the alerts of a rule that is no longer loaded
//	tracker.go   the state machine of one rule
//	hold.go      which alerts keep their state because data is missing
//	template.go  labels and annotations, and confine.go the limits of a namespace's templates
//	sync.go      the exchange of states through a store, and format.go their encoding
//	status.go    the view for callers, and page.go the debug page and the metrics
//	working.go   whether evaluation works, for heartbeats
//
// Package rule loads the rules, package notify delivers the alerts, and package history keeps their past.
package alert
