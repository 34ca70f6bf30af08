package targets

import (
	"errors"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

// ErrOff means that an agent does not scrape.
var ErrOff = errors.New("the agent of the pod's node runs without --scrape")

// The routes of the peer API, which use JSON. An agent that does not scrape responds with status 404.
const (
	// Path takes a POST of an [Update], and returns a [Reply]. A GET returns a list of [Status].
	Path = "/peer/v1/targets"
	// CatalogPath returns the list of [Metric] whose [Catalog.Hash] is in the parameter [HashParam].
	CatalogPath = "/peer/v1/targets/catalog"
	HashParam   = "hash"
	// UpdatePath returns a [Handover]. Only the node's next agent may request it.
	UpdatePath = "/peer/v1/targets/update"
)

const (
	// MaxBody limits a request or a response, in bytes.
	MaxBody = 16 << 20
	// MaxOpenSeries limits [Handover.Open], in bytes. The labels of a node have at most 22 MiB before they are encoded.
	MaxOpenSeries = 32 << 20
	// MaxHandover limits a [Handover], in bytes.
	MaxHandover = MaxBody + MaxOpenSeries
	// ConfirmEvery is the longest time between two updates from an aggregator.
	ConfirmEvery = time.Minute
)

// An Update sets or confirms the targets of a node.
type Update struct {
	// Hash identifies the list. List is nil if the agent probably has it.
	Hash string `json:"hash"`
	List *List  `json:"list,omitempty"`
	// Serial is the highest resource version that the aggregator has seen. An agent prefers the list with the higher one.
	// It is 0 if the aggregator's objects of some kind may be outdated.
	Serial uint64 `json:"serial,omitempty"`
	// Age is the time since an aggregator drafted the update, if it is sent later or an agent passes it on.
	Age time.Duration `json:"age,omitempty"`
	// Assigns is set by the aggregators that assign remote targets. Those up to ddd9cfb do not.
	Assigns bool `json:"assigns,omitempty"`
	// AssignedFor is the time for which all remote targets of the list have been assigned to the node.
	AssignedFor time.Duration `json:"assignedFor,omitempty"`
	// WatchedFor is the time since the aggregator first listed the Pods. Aggregators up to 9bb9f453 leave it 0.
	WatchedFor time.Duration `json:"watchedFor,omitempty"`
	// Replaced has, by ID, the targets that have just left the list and whose pods get a successor.
	Replaced map[string]Succession `json:"replaced,omitempty"`
	// Credentials has an element for each pool that needs one. Agents keep them, and the token, only in memory.
	Credentials map[string]Credentials `json:"credentials,omitempty"`
	Token       Token                  `json:"token,omitzero"`
}

// A Succession describes how long the series of a removed target last, so that sums do not dip in a rollout.
type Succession struct {
	// Within is the time until the next scrape of the successor.
	Within time.Duration `json:"within"`
	// Awaited is set if the successor does not exist yet, and will run on the same node. Within then limits the wait for its
	// target, and the series last until the first scrape of that target.
	Awaited bool `json:"awaited,omitempty"`
}

// A Handover is the state that an agent passes to the node's next one.
type Handover struct {
	Update
	Open []OpenSeries `json:"open,omitempty"`
}

// OpenSeries lists the series of a target that have no stale marker yet.
type OpenSeries struct {
	// ID, URL and Labels are the target's.
	ID     string          `json:"id"`
	URL    string          `json:"url"`
	Labels labels.Labels   `json:"labels"`
	Series []labels.Labels `json:"series"`
	// End is set for a remote target that has left the list. Another agent has continued its series by then, if any does.
	End time.Time `json:"end,omitzero"`
}

// Credentials authenticate the agent to the targets of a pool.
type Credentials struct {
	// Authorization is the value of that header.
	Authorization string `json:"authorization,omitempty"`
	// Cert and Key are in PEM.
	Cert string `json:"cert,omitempty"`
	Key  string `json:"key,omitempty"`
}

// A Token belongs to a service account that may only get /metrics.
type Token struct {
	Value string `json:"value,omitempty"`
	// Lifetime is the time that remains. It is relative, because the clocks of nodes may be wrong.
	Lifetime time.Duration `json:"lifetime,omitempty"`
}

// A Reply is the response to an [Update].
type Reply struct {
	// NeedsList is set if the update had no list, and the agent has another.
	NeedsList bool `json:"needsList,omitempty"`
	// Outdated is set if the agent has kept a list with a higher serial.
	Outdated bool `json:"outdated,omitempty"`
	// Catalogs has the distinct catalogs of the targets that are scraped.
	Catalogs []Catalog `json:"catalogs,omitempty"`
	// Abridged is set if the reply lacks its catalogs; see [Reply.Abridge].
	Abridged bool `json:"abridged,omitempty"`
	Sightings
}

// A Catalog identifies the metrics of a target. Replicas usually have the same.
type Catalog struct {
	// Namespace and Job are the values of the target's labels.
	Namespace string `json:"namespace,omitempty"`
	Job       string `json:"job,omitempty"`
	// Workload is the [WorkloadOf] its label pod. Agents of ddd9cfb leave it empty.
	Workload string `json:"workload,omitempty"`
	// Trusted is set if the target may have series of other namespaces.
	Trusted bool `json:"trusted,omitempty"`
	// Hash is empty if the target has no metrics.
	Hash string `json:"hash,omitempty"`
}

// A Metric describes the series with one name.
type Metric struct {
	Name string `json:"name"`
	// Family is the name in the line TYPE, if that differs.
	Family string `json:"family,omitempty"`
	Type   string `json:"type,omitempty"`
	Help   string `json:"help,omitempty"`
}

// The values of [Status.Health], as in Prometheus.
const (
	HealthUp      = "up"
	HealthDown    = "down"
	HealthUnknown = "unknown"
)

// A Status describes the last scrape of a target.
type Status struct {
	// ID is the result of [Target.ID].
	ID     string `json:"id"`
	Health string `json:"health"`
	// Error is why the target is down, or why it is not scraped.
	Error    string        `json:"error,omitempty"`
	Scraped  time.Time     `json:"scraped,omitzero"`
	Duration time.Duration `json:"duration,omitempty"`
	Series   int           `json:"series,omitempty"`
	// Largest has the metrics with the most series, in descending order. If the response was not read to its end,
	// they are those up to that point.
	Largest []Count `json:"largest,omitempty"`
	// Notes describe the samples that were not stored although the target is up.
	Notes []string `json:"notes,omitempty"`
	// Limits is zero for agents of ddd9cfb.
	Limits SeriesLimits `json:"limits,omitzero"`
}

// SeriesLimits has the limits that apply to a target on its node, in series.
type SeriesLimits struct {
	// Namespace is the most that its namespace may have, if other namespaces leave room.
	Namespace int `json:"namespace"`
	// Node is the limit with the least room of those that it shares with other namespaces. NodeSeries is its usage.
	Node       int `json:"node"`
	NodeSeries int `json:"nodeSeries"`
}

// A Count is the number of a metric's series.
type Count struct {
	Metric string `json:"metric"`
	Series int    `json:"series"`
}
