package kubectl

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// A usage summarizes CPU usage in millicores, or memory usage in bytes. A nil field is
// unknown.
type usage struct {
	// Now is the value at the end of the period.
	Now     *int64 `json:"now"`
	Mean    *int64 `json:"mean"`
	P95     *int64 `json:"p95"`
	Highest *int64 `json:"highest"`

	// graph is a sparkline of the period.
	graph string
}

// An entity is a node, a pod or a container, with its usage.
type entity struct {
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	// Gone is set for a node that has left the cluster.
	Gone   bool  `json:"gone,omitempty"`
	CPU    usage `json:"cpu"`
	Memory usage `json:"memory"`
}

// A series maps the start of each step, in Unix seconds, to its value.
type series map[int64]int64

// A pair holds the CPU and memory series of an entity, and the number of slots in each of
// their means. A step without a count has the weight 1.
type pair struct{ cpu, memory, cpuCounts, memoryCounts series }

// add adds the points of a node, or of one of a pod's containers.
func (p pair) add(points []client.Point) {
	for _, point := range points {
		if point.CPU != nil {
			p.cpu[point.Timestamp] += *point.CPU
			p.cpuCounts[point.Timestamp] = point.CPUCount
		}
		if point.Memory != nil {
			p.memory[point.Timestamp] += *point.Memory
			p.memoryCounts[point.Timestamp] = point.MemoryCount
		}
	}
}

// A key identifies an entity in a response.
type key struct{ namespace, name string }

// collect returns the series of a response's nodes and pods. A pod's series is the sum of
// its containers, as in kubectl top. Only released aggregators leave that sum to the client.
func collect(resp *client.Response) map[key]pair {
	all := make(map[key]pair, len(resp.Nodes)+len(resp.Pods))
	for _, n := range resp.Nodes {
		all[key{"", n.Name}] = newPair(n.Metrics)
	}
	for _, p := range resp.Pods {
		sum := newPair(p.Metrics)
		for _, c := range p.Containers {
			sum.add(c.Metrics)
		}
		all[key{p.Namespace, p.Name}] = sum
	}
	return all
}

// containers returns the series of the containers of a response's only pod.
func containers(resp *client.Response) map[key]pair {
	all := map[key]pair{}
	for _, p := range resp.Pods {
		for _, c := range p.Containers {
			all[key{"", c.Name}] = newPair(c.Metrics)
		}
	}
	return all
}

func newPair(points []client.Point) pair {
	p := pair{series{}, series{}, series{}, series{}}
	p.add(points)
	return p
}

// entities combines current and past usage for the period from begin to end. split extracts
// the entities from a response.
func entities(newest *client.Response, past history, begin, end time.Time, cells int, split func(*client.Response) map[key]pair) []entity {
	now, mean := split(newest), split(past.mean)
	highest := mean
	if past.highest != past.mean {
		highest = split(past.highest)
	}
	for k := range now {
		if _, ok := mean[k]; !ok {
			mean[k] = pair{} // it has just started, or its history is missing
		}
	}
	all := make([]entity, 0, len(mean))
	for k, p := range mean {
		all = append(all, entity{
			Namespace: k.namespace, Name: k.name,
			CPU:    summarize(now[k].cpu, p.cpu, p.cpuCounts, highest[k].cpu, begin, end, cells),
			Memory: summarize(now[k].memory, p.memory, p.memoryCounts, highest[k].memory, begin, end, cells),
		})
	}
	return all
}

func summarize(now, mean, counts, highest series, begin, end time.Time, cells int) usage {
	u := usage{graph: graph(mean, begin, end, cells)}
	var newest int64
	for at, value := range now {
		if at >= newest {
			newest, u.Now = at, &value
		}
	}
	if len(mean) == 0 {
		return u
	}
	steps := slices.SortedFunc(maps.Keys(mean), func(a, b int64) int { return cmp.Compare(mean[a], mean[b]) })
	weight := func(at int64) float64 { return float64(max(1, counts[at])) }
	var sum, slots float64
	for _, at := range steps {
		sum, slots = sum+float64(mean[at])*weight(at), slots+weight(at)
	}
	average := int64(math.Round(sum / slots))
	// Nearest-rank percentile: the lowest value that 95 % of the slots do not exceed.
	var p95 int64
	for i, below := 0, 0.0; below < 0.95*slots; i++ {
		p95, below = mean[steps[i]], below+weight(steps[i])
	}
	u.Mean, u.P95 = &average, &p95
	if len(highest) == 0 { // the highest mean is not the highest value
		return u
	}
	most := mean[steps[len(steps)-1]]
	for _, value := range highest {
		most = max(most, value)
	}
	u.Highest = &most
	return u
}

// bars are the sparkline's levels, from zero to the series' maximum.
var bars = []rune("▁▂▃▄▅▆▇█")

// graph draws a sparkline of the given width, scaled from 0 to its maximum. Cells without
// data are blank.
func graph(s series, begin, end time.Time, cells int) string {
	sums, counts := make([]float64, cells), make([]float64, cells)
	span := float64(end.Unix() - begin.Unix())
	for at, value := range s {
		cell := int(float64(at-begin.Unix()) / span * float64(cells))
		cell = min(max(cell, 0), cells-1) // the first step may begin before, and the last end after
		sums[cell] += float64(value)
		counts[cell]++
	}
	var highest float64
	for i := range sums {
		if counts[i] > 0 {
			sums[i] /= counts[i]
			highest = max(highest, sums[i])
		}
	}
	var b strings.Builder
	for i, value := range sums {
		switch {
		case counts[i] == 0:
			b.WriteRune(' ')
		case highest == 0:
			b.WriteRune(bars[0])
		default:
			b.WriteRune(bars[int(math.Round(value/highest*float64(len(bars)-1)))])
		}
	}
	return b.String()
}
