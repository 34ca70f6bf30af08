package scraper

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

const (
	// labelBytesPerSeries and textPerSeries are the averages that a budget allows; see [usage]. Real series have
	// about 300 and 10 bytes. A small budget has at least minText.
	labelBytesPerSeries, textPerSeries, minText = 450, 35, 512 << 10
	// In each churnWindow, a namespace may replace churnFactor times its budget of series. Each new series takes
	// disk space that all namespaces share.
	churnWindow, churnFactor = 15 * time.Minute, 4
	// A namespace may take parseShare of a core to parse and relabel, and parseBurst at once.
	parseShare, parseBurst = 0.1, 2 * time.Second
	// maxLabelBytes keeps all series within one block of the store.
	maxLabelBytes = 22 << 20
	// confinedTenths is the part of the node's budget up to which confined targets may grow. The rest is for trusted ones.
	confinedTenths = 9
	// maxSpareLines limits the cached lines that the budget of no series includes, in bytes. Further lines are relabelled at
	// each scrape.
	maxSpareLines = 12 << 20
)

// A usage measures some series.
type usage struct {
	series int
	// labelBytes is the memory of their labels. text is the size of each target's distinct names and values, which
	// every block of the store has.
	labelBytes, text int
}

func usageLimit(series int) usage {
	return usage{series, min(series*labelBytesPerSeries, maxLabelBytes), max(series*textPerSeries, minText)}
}

func (u usage) plus(o usage) usage {
	return usage{u.series + o.series, u.labelBytes + o.labelBytes, u.text + o.text}
}

func (u usage) times(n int) usage { return usage{u.series * n, u.labelBytes * n, u.text * n} }

func (u usage) tenths(n int) usage {
	return usage{u.series * n / 10, u.labelBytes * n / 10, u.text * n / 10}
}

// excess names the part of a limit that u exceeds, or returns "".
func (u usage) excess(limit usage) string {
	switch {
	case u.series > limit.series:
		return fmt.Sprintf("%d series", limit.series)
	case u.labelBytes > limit.labelBytes:
		return fmt.Sprintf("%d KiB of labels", limit.labelBytes>>10)
	case u.text > limit.text:
		return fmt.Sprintf("%d KiB of distinct names, label values and help texts", limit.text>>10)
	}
	return ""
}

// A limitError means that a target has exceeded a limit of its series.
type limitError string

func (e limitError) Error() string { return string(e) }

// A budget holds the usage of the node and of its confined namespaces. It is safe for concurrent use.
type budget struct {
	nodeLimit, namespaceLimit usage
	// spareLines counts towards [maxSpareLines].
	spareLines atomic.Int64

	mu         sync.Mutex
	node       usage
	namespaces map[string]*namespaceBudget
}

type namespaceBudget struct {
	name     string
	accounts int
	used     usage
	// ended has the series that have ended since the time window.
	ended  usage
	window time.Time
	// parsing limits the time spent on responses, in microseconds.
	parsing *rate.Limiter
}

// An account is the share of one target. It is not safe for concurrent use.
type account struct {
	budget    *budget
	namespace *namespaceBudget // nil unless the target is confined
	used      usage
}

// open returns an empty account. namespace is empty for a target that is not confined.
func (b *budget) open(namespace string) *account {
	if namespace == "" {
		return &account{budget: b}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.namespaces, func(_ string, n *namespaceBudget) bool {
		return n.accounts == 0 && time.Since(n.window) >= churnWindow
	})
	n := b.namespaces[namespace]
	if n == nil {
		perSecond := rate.Limit(parseShare * float64(time.Second.Microseconds()))
		n = &namespaceBudget{name: namespace, window: time.Now(), parsing: rate.NewLimiter(perSecond, int(parseBurst.Microseconds()))}
		b.namespaces[namespace] = n
	}
	n.accounts++
	return &account{budget: b, namespace: n}
}

// series returns the number of the node's series.
func (b *budget) series() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.node.series
}

// grow adds to the usage, or returns a [limitError].
func (a *account) grow(more usage) error {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	nodeLimit := b.nodeLimit
	if n := a.namespace; n != nil {
		nodeLimit = nodeLimit.tenths(confinedTenths)
		const remedy = "drop metrics with metricRelabelings, or raise --scrape-max-namespace-series"
		n.renewWindow()
		if limit := n.used.plus(more).excess(b.namespaceLimit); limit != "" {
			return limitError(fmt.Sprintf("the targets of the namespace %s on this node exceed %s; %s", n.name, limit, remedy))
		}
		if limit := n.ended.excess(b.namespaceLimit.times(churnFactor)); limit != "" {
			return limitError(fmt.Sprintf("the targets of the namespace %s on this node have replaced more than %s in %v; %s", n.name, limit, churnWindow, remedy))
		}
	}
	if limit := b.node.plus(more).excess(nodeLimit); limit != "" {
		return limitError(fmt.Sprintf("the targets on this node exceed %s; drop metrics with metricRelabelings, or raise --scrape-max-series", limit))
	}
	a.change(more)
	return nil
}

// shrinkTo lowers the usage. stored is set if the series that leave were stored, and so count as replaced.
func (a *account) shrinkTo(rest usage, stored bool) {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	freed := a.used.plus(rest.times(-1))
	a.change(freed.times(-1))
	if n := a.namespace; n != nil && stored {
		n.renewWindow()
		n.ended = n.ended.plus(freed)
	}
}

// change adds to the usage. The caller holds the budget's lock.
func (a *account) change(by usage) {
	a.used = a.used.plus(by)
	a.budget.node = a.budget.node.plus(by)
	if a.namespace != nil {
		a.namespace.used = a.namespace.used.plus(by)
	}
}

func (n *namespaceBudget) renewWindow() {
	if time.Since(n.window) >= churnWindow {
		n.window, n.ended = time.Now(), usage{}
	}
}

// close ends an account whose usage is zero.
func (a *account) close() {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	if a.namespace != nil {
		a.namespace.accounts--
	}
}

// spend accounts for some time of parsing, and returns how long the namespace must then wait to stay within its share.
func (a *account) spend(spent time.Duration) (wait time.Duration) {
	if a.namespace == nil {
		return 0
	}
	for first := true; first || spent > 0; first = false { // A reservation cannot exceed the burst.
		part := min(spent, parseBurst)
		wait = a.namespace.parsing.ReserveN(time.Now(), int(part.Microseconds())).Delay()
		spent -= part
	}
	return wait
}

// pace is like spend, and waits. It fails at once if the wait would outlast ctx.
func (a *account) pace(ctx context.Context, spent time.Duration) error {
	wait := a.spend(spent)
	if deadline, ok := ctx.Deadline(); ok && wait > 0 && wait > time.Until(deadline) {
		return fmt.Errorf("the targets of the namespace %s on this node take more than %.0f %% of a core to parse; return fewer lines, or use fewer metricRelabelings",
			a.namespace.name, parseShare*100)
	}
	if wait > 0 {
		sleep.For(ctx, wait)
	}
	return ctx.Err()
}
