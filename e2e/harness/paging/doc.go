// Package paging judges Rollcall's alerts and its list of problems by what ran in a model of Kubernetes.
//
// A seed draws a [Story]. While it runs, its [Record] notes each fault of the model. The caller adds the messages and the
// lists that Rollcall produces, and [Judge] checks each [Promise]. The package uses no code of Rollcall, and takes its
// delays from the manual.
//
//	story.go                the drawing and running of a story
//	scene.go                the steps of one event
//	ordinary.go             the events of ordinary life
//	failures.go             the failures of workloads, and what people do meanwhile
//	sources.go              failing requests whose target, proxy or collector falls silent
//	nodes.go                the events of nodes
//	troubles.go             the events of the API server, and of Rollcall itself
//	controlplane.go         the other events of the control plane, and the faults that they cause
//	receivers.go            selectors and severities
//	faults.go               the kinds of faults, with their alerts and problems
//	observe.go              which faults the model has, and whether they are overdue
//	observe_workloads.go    the same for workloads and their pods
//	outage.go               the same for workloads without a ready pod
//	flapping.go             the same for failures that recur
//	record.go               all that the judge reads
//	judge.go                the promises, and the report of a broken one
//	judge_messages.go       the promises at receivers
//	judge_lists.go          the promises in the list of problems
//
// A new event is an entry in one of the tables of events. A new kind of fault also needs an entry in faults.go, and a
// condition in the observer.
package paging
