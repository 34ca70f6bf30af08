// Package discovery keeps the targets of each node up to date, from the cluster's monitors, Services and pods.
//
// The watches only store objects and mark work. One goroutine then evaluates one pod at a time, and namespaces take
// turns. So the monitors of a tenant delay neither a watch nor, for long, the targets of other namespaces.
//
//	discovery.go  the objects
//	pods.go       the record of each pod
//	watches.go    the state of their watches
//	evaluate.go   from changed objects to the targets of pods
//	externals.go  the targets without a pod
//	hosts.go      the node whose list has each pod or address
//	assign.go     the node for those without an agent of their own
//	keys.go       the Secrets and ConfigMaps that monitors refer to
//	list.go       the list of a node
//	wanted.go     the targets that a node should have, including the refused ones
//	guesses.go    the targets that refused monitors would have
//	departures.go the pods and targets that have just gone
//	report.go     the state of each monitor, for users
package discovery
