package kubectl

import (
	"math"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A usage summarizes CPU usage in millicores, or memory usage in bytes. A nil field is
// unknown.
type usage struct {
	// Now is the value at the end of the period.
	Now     *int64 `json:"now"`
	Mean    *int64 `json:"mean"`
	P95     *int64 `json:"p95"`
	Highest *int64 `json:"highest"`
	// HighestAtMost is set if the usage may have exceeded Highest.
	HighestAtMost *int64 `json:"highestAtMost,omitempty"`
	// HighestAt is in Unix seconds.
	HighestAt int64 `json:"highestAt,omitempty"`
	// Change is the highest value minus the lowest. It counts time in which the entity did not exist as 0.
	Change *int64 `json:"change"`
	// Allocatable is what a node offers to pods. Percent is the share of it that Now is.
	Allocatable uint64 `json:"allocatable,omitempty"`
	Percent     *int64 `json:"percent,omitempty"`

	// graph is a sparkline of the period.
	graph string
}

// An entity is a node, a namespace, a workload, a pod or a container, with its usage.
type entity struct {
	Namespace string `json:"namespace,omitempty"`
	// Kind is set for a workload, and Pod for a container in a list of several pods.
	Kind state.Kind `json:"kind,omitempty"`
	Pod  string     `json:"pod,omitempty"`
	Name string     `json:"name"`
	Node string     `json:"node,omitempty"`
	// Gone is set for a node that has left the cluster.
	Gone bool `json:"gone,omitempty"`
	// LastSeen is the time of the last sample, in Unix seconds, if that is before the end of the period.
	LastSeen int64 `json:"lastSeen,omitempty"`
	// Pods counts those at the end of the period. Restarts and OOMKills count those in the period.
	Pods     int   `json:"pods,omitempty"`
	Restarts int   `json:"restarts,omitempty"`
	OOMKills int   `json:"oomKills,omitempty"`
	CPU      usage `json:"cpu"`
	Memory   usage `json:"memory"`
	// Readiness is nil if it is unknown.
	Readiness *health.Readiness `json:"readiness,omitempty"`
}

func newEntity(item top.Item) entity {
	e := entity{
		Namespace: item.Namespace, Kind: item.Kind, Name: item.Name, Node: item.Node,
		Pods: item.Pods, Restarts: item.Restarts, OOMKills: item.OOMKills, Readiness: item.Readiness,
		CPU: newUsage(item.CPU, item.Allocatable.CPU), Memory: newUsage(item.Memory, item.Allocatable.Memory),
	}
	if item.Container != "" {
		e.Pod, e.Name = item.Name, item.Container
	}
	if item.Gone {
		e.LastSeen = item.Last
	}
	return e
}

func newUsage(s *top.Stats, allocatable uint64) usage {
	if s == nil {
		return usage{Allocatable: allocatable}
	}
	round := func(v float64) *int64 { return new(int64(math.Round(v))) }
	u := usage{
		Mean: round(s.Mean), P95: round(s.P95), Highest: round(s.Peak), HighestAt: s.PeakAt, Change: round(s.Change),
		Allocatable: allocatable, graph: graph(s.Points),
	}
	if s.PeakAtMost > 0 {
		u.HighestAtMost = round(s.PeakAtMost)
	}
	if s.Last != nil {
		u.Now = round(*s.Last)
		if allocatable > 0 {
			u.Percent = round(100 * *s.Last / float64(allocatable))
		}
	}
	return u
}

// bars are the sparkline's levels, from zero to the series' maximum.
var bars = []rune("▁▂▃▄▅▆▇█")

// graph draws a sparkline with a cell for each point, scaled from 0 to their maximum. Cells without
// data are blank.
func graph(points []*float64) string {
	var highest float64
	for _, p := range points {
		if p != nil {
			highest = max(highest, *p)
		}
	}
	var b strings.Builder
	for _, p := range points {
		switch {
		case p == nil:
			b.WriteRune(' ')
		case *p <= 0:
			b.WriteRune(bars[0])
		default:
			b.WriteRune(bars[int(math.Round(*p/highest*float64(len(bars)-1)))])
		}
	}
	return b.String()
}
