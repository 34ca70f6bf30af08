package kubelet

import (
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A kind is the type of a field's value, and determines how it is decoded.
type kind uint8

const (
	numberField kind = iota // an unsigned integer: a metric of the entity
	timeField               // RFC 3339: one of its times
	textField               // a string: one of its names
	objectField             // has further fields
	nodeObject              // the node's object
	podList
	containerList // of a pod
	interfaceList // of a node's or pod's network
	volumeList    // of a pod
	unused        // skipped; listed because expected members are read faster
)

// The times and the texts of an entity, by slot.
const (
	startedAt, cpuAt, memoryAt, numTimes       = 0, 1, 2, 3
	namespaceText, nameText, uidText, numTexts = 0, 1, 2, 3
)

// A field is a known member of an object in the document. Other members are skipped.
type field struct {
	path  string // in its entity, "cpu.psi.some.total": for notes
	kind  kind
	slot  int    // of a time or text; the model.Metric of a number
	limit uint64 // the largest valid value of a number

	name   string // the last part of path
	quoted string // the name as kubelets write it, with the colon
	fixed  bool   // null leaves the value unchanged
	fields []*field
}

// The tables below are k8s.io/kubelet's stats/v1alpha1.Summary in the kubelet's
// order, in which members are expected.
var (
	documentFields = tree([]field{{path: "node", kind: nodeObject}, {path: "pods", kind: podList}})

	nodeFields = tree(skipped("", "nodeName", "systemContainers"), statsFields, networkFields,
		filesystemFields("fs", filesystem{
			used: model.RootFS, capacity: model.FSCapacity, available: model.FSAvailable,
			inodes: model.FSInodes, inodesFree: model.FSInodesFree,
		}),
		filesystemFields("runtime.imageFs", filesystem{used: model.ImageFS, capacity: model.ImageFSCapacity, available: model.ImageFSAvailable}),
		skipped("", "runtime.containerFs", "rlimit"), swapFields)

	podFields = tree([]field{
		{path: "podRef.name", kind: textField, slot: nameText},
		{path: "podRef.namespace", kind: textField, slot: namespaceText},
		{path: "podRef.uid", kind: textField, slot: uidText},
	}, statsFields[:1], []field{
		{path: "containers", kind: containerList},
	}, statsFields[1:], networkFields, []field{{path: "volume", kind: volumeList}},
		filesystemFields("ephemeral-storage", filesystem{used: model.Ephemeral}), skipped("", "process_stats"), swapFields)

	containerFields = tree([]field{
		{path: "name", kind: textField, slot: nameText},
	}, statsFields, filesystemFields("rootfs", filesystem{used: model.RootFS}),
		filesystemFields("logs", filesystem{used: model.Logs}), swapFields)

	interfaceFields = tree([]field{
		{path: "name", kind: textField, slot: nameText},
		{path: "rxBytes", slot: int(model.NetworkRx), limit: anyNumber},
		{path: "rxErrors", slot: int(model.NetworkRxErrors), limit: anyNumber},
		{path: "txBytes", slot: int(model.NetworkTx), limit: anyNumber},
		{path: "txErrors", slot: int(model.NetworkTxErrors), limit: anyNumber},
	})

	volumeFields = tree(filesystemFields("", filesystem{
		used: model.FSUsed, capacity: model.FSCapacity, available: model.FSAvailable,
		inodes: model.FSInodes, inodesFree: model.FSInodesFree, inodesUsed: model.FSInodesUsed,
	}), skipped("", "name"), []field{
		{path: "pvcRef.name", kind: textField, slot: nameText},
		{path: "pvcRef.namespace", kind: textField, slot: namespaceText},
	})
)

// statsFields are common to nodes, pods and containers.
var statsFields = slices.Concat([]field{
	{path: "startTime", kind: timeField, slot: startedAt},
	{path: "cpu.time", kind: timeField, slot: cpuAt},
	{path: "cpu.usageNanoCores", slot: int(model.CPU), limit: maxNanoCores},
	{path: "cpu.usageCoreNanoSeconds", slot: int(model.CPUTotal), limit: anyNumber},
}, psiFields("cpu", model.PSICPUSome), []field{
	{path: "memory.time", kind: timeField, slot: memoryAt},
	{path: "memory.availableBytes", kind: unused},
	{path: "memory.usageBytes", slot: int(model.Usage), limit: maxBytes},
	{path: "memory.workingSetBytes", slot: int(model.WorkingSet), limit: maxBytes},
	{path: "memory.rssBytes", slot: int(model.RSS), limit: maxBytes},
	{path: "memory.pageFaults", kind: unused},
	{path: "memory.majorPageFaults", kind: unused},
}, psiFields("memory", model.PSIMemorySome), skipped("io.", "time"), psiFields("io", model.PSIIOSome))

// networkFields are those of nodes and pods.
var networkFields = []field{
	{path: "network.time", kind: unused},
	{path: "network.name", kind: unused},
	{path: "network.rxBytes", slot: int(model.NetworkRx), limit: anyNumber},
	{path: "network.rxErrors", slot: int(model.NetworkRxErrors), limit: anyNumber},
	{path: "network.txBytes", slot: int(model.NetworkTx), limit: anyNumber},
	{path: "network.txErrors", slot: int(model.NetworkTxErrors), limit: anyNumber},
	{path: "network.interfaces", kind: interfaceList},
}

var swapFields = append(skipped("swap.", "time", "swapAvailableBytes"),
	field{path: "swap.swapUsageBytes", slot: int(model.Swap), limit: maxBytes})

// psiFields returns the fields for the pressure on a resource. some is the metric for "some tasks
// stalled", and some+1 that for "all tasks stalled".
func psiFields(resource string, some model.Metric) []field {
	member := func(which string, m model.Metric) []field {
		path := resource + ".psi." + which + "."
		return append([]field{{path: path + "total", slot: int(m), limit: anyNumber}}, skipped(path, "avg10", "avg60", "avg300")...)
	}
	return append(member("full", some+1), member("some", some)...)
}

// A filesystem maps a filesystem's values to metrics. 0 means no metric. Containers and pods have
// no capacity of their own: the kubelet repeats the node's for each.
type filesystem struct{ used, capacity, available, inodes, inodesFree, inodesUsed model.Metric }

// filesystemFields returns the fields of the filesystem object at path.
func filesystemFields(path string, fs filesystem) []field {
	if path != "" {
		path += "."
	}
	fields := skipped(path, "time")
	for _, f := range []struct {
		name   string
		metric model.Metric
	}{
		{"availableBytes", fs.available},
		{"capacityBytes", fs.capacity},
		{"usedBytes", fs.used},
		{"inodesFree", fs.inodesFree},
		{"inodes", fs.inodes},
		{"inodesUsed", fs.inodesUsed},
	} {
		if f.metric == 0 {
			fields = append(fields, skipped(path, f.name)...)
		} else {
			fields = append(fields, field{path: path + f.name, slot: int(f.metric), limit: maxBytes})
		}
	}
	return fields
}

func skipped(prefix string, names ...string) []field {
	fields := make([]field, len(names))
	for i, name := range names {
		fields[i] = field{path: prefix + name, kind: unused}
	}
	return fields
}

// tree builds an object from tables of fields. Dotted paths become nested objects.
func tree(tables ...[]field) *field {
	root := &field{kind: objectField}
	for _, leaf := range slices.Concat(tables...) {
		parent := root
		for i := range len(leaf.path) {
			if leaf.path[i] == '.' {
				parent = parent.child(field{path: leaf.path[:i], kind: objectField})
			}
		}
		parent.child(leaf)
	}
	return root
}

// child returns the member that f describes, and adds it if it is new.
func (parent *field) child(f field) *field {
	for _, known := range parent.fields {
		if known.path == f.path {
			return known
		}
	}
	f.name = f.path[strings.LastIndexByte(f.path, '.')+1:]
	f.quoted = `"` + f.name + `":`
	switch f.name {
	case "node", "podRef", "full", "some", "total":
		f.fixed = true // not pointers in k8s.io/kubelet
	}
	parent.fields = append(parent.fields, &f)
	return &f
}

// find returns the member with this name, and the index of the member that is expected next. As in
// encoding/json, names match in any case.
func (parent *field) find(name []byte, guess int) (found *field, next int) {
	for i, f := range parent.fields {
		if strings.EqualFold(string(name), f.name) {
			return f, i + 1
		}
	}
	return nil, guess
}
