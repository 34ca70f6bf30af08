package apiv1

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// MaxWorkloadLimit is the maximum of the parameter limit for workloads. It is high because each page reads all nodes.
const MaxWorkloadLimit = 10_000

// maxUnpagedContainers limits a list of workloads without the parameter limit. Its encoding takes about 1 kB for each.
const maxUnpagedContainers = 50_000

// A workloadSort is a value of the parameter sort. The zero value sorts by name.
type workloadSort string

const (
	byCPU          workloadSort = "cpu"
	byMemory       workloadSort = "memory"
	byUnusedCPU    workloadSort = "unusedCpu"
	byUnusedMemory workloadSort = "unusedMemory"
)

// valueOf returns the highest P95 of a workload's containers, or the sum of their unused requests.
func (s workloadSort) valueOf(w *Workload) (value uint64) {
	var none uint64
	for i := range w.Containers {
		switch c := &w.Containers[i]; s {
		case byCPU:
			value = max(value, *cmp.Or(c.P95.CPU, &none))
		case byMemory:
			value = max(value, *cmp.Or(c.P95.Memory, &none))
		case byUnusedCPU:
			value += c.Unused.CPU
		case byUnusedMemory:
			value += c.Unused.Memory
		}
	}
	return value
}

// itemOf returns a workload's place in the order. Equal values are ordered as by [Workload.Compare].
func (s workloadSort) itemOf(w *Workload) item {
	return item{Key: query.Key{Namespace: w.Namespace, Name: w.Name + "\x00" + w.Kind}, Value: s.valueOf(w)}
}

// parseWorkloadOrder parses the parameters sort and limit, and removes them from v. The limit is 0 if neither is given.
func parseWorkloadOrder(v url.Values) (sort workloadSort, limit int, err error) {
	for _, name := range []string{"sort", "limit"} {
		if len(v[name]) > 1 {
			return "", 0, query.Errorf(query.Invalid, "parameter %q is given %d times", name, len(v[name]))
		}
	}
	if v.Has("sort") {
		sort = workloadSort(v.Get("sort"))
		limit = defaultLimit
		if !slices.Contains([]workloadSort{byCPU, byMemory, byUnusedCPU, byUnusedMemory}, sort) {
			return "", 0, invalidParameter("sort", "%q is none of %s, %s, %s and %s", sort, byCPU, byMemory, byUnusedCPU, byUnusedMemory)
		}
	}
	if v.Has("limit") {
		limit, err = strconv.Atoi(v.Get("limit"))
		if err != nil || limit < 1 || limit > MaxWorkloadLimit {
			return "", 0, invalidParameter("limit", "%q is not a number from 1 to %d", v.Get("limit"), MaxWorkloadLimit)
		}
	}
	v.Del("sort")
	v.Del("limit")
	return sort, limit, nil
}

// chooseWorkloads reduces a result to the workloads of the requested page. A request for all workloads gets all, or an error.
func (p *workloadParams) chooseWorkloads(a *WorkloadResult) (pageSummary, error) {
	c := &p.choice
	if c.limit == 0 {
		return pageSummary{total: len(a.Workloads)}, checkUnpaged(a.Workloads)
	}
	type candidate struct {
		item
		workload *Workload
	}
	var all []candidate
	for i := range a.Workloads {
		w := &a.Workloads[i]
		place := p.sort.itemOf(w)
		isLater := c.isFirstPage() || compareItems(place, c.after) > 0
		if isLater && strings.Contains(w.Namespace+"/"+w.Name, c.text) {
			all = append(all, candidate{place, w})
		}
	}
	slices.SortFunc(all, func(x, y candidate) int { return compareItems(x.item, y.item) })
	page := pageSummary{total: len(all)}
	if len(all) > c.limit {
		all = all[:c.limit]
		page.end = all[c.limit-1].item
	}
	a.Workloads = make([]Workload, len(all))
	for i, chosen := range all {
		a.Workloads[i] = *chosen.workload
	}
	return page, nil
}

func checkUnpaged(all []Workload) error {
	containers := 0
	for i := range all {
		containers += len(all[i].Containers)
	}
	if containers > maxUnpagedContainers {
		const reason = "it is required for more than %d containers: request pages with limit and continue, or one namespace at a time"
		return invalidParameter("limit", reason, maxUnpagedContainers)
	}
	return nil
}

// nextToken returns the parameter continue for the page that follows, or "" after the last page.
func (p *workloadParams) nextToken(page pageSummary) string {
	if page.end == (item{}) {
		return ""
	}
	return token{Request: p.request, After: page.end, From: max(0, p.from), To: p.to}.encode()
}
