package holder

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/changelog"
	"github.com/rollcall-metrics/rollcall/agent/clusterlog"
	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/agent/series"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// Capabilities are those of an agent that serves [Holder.Handler].
	Capabilities = peer.Capabilities | roster.CanHold | roster.CanRecord | roster.CanServeSeries | roster.CanServeScraped | roster.CanAbridge
	// DefaultBudget is the default disk space for copies, in bytes. After a scale-down from 100
	// nodes to 5, each remaining node needs room for the history of 20 nodes.
	DefaultBudget = 256 << 20
	// syncWait limits how long Close waits for the sync of the cluster log.
	syncWait = 5 * time.Second
)

// A Config describes the agent and its collaborators.
type Config struct {
	Node string
	// Resolution is the sampling interval. Retention is how long the ring keeps samples.
	Resolution, Retention time.Duration
	// StopTimeout limits [Holder.AwaitRelease]. Zero means [DefaultStopTimeout].
	StopTimeout time.Duration
	// Dir is the agent's data directory. FS is its file system; nil means that of the machine.
	Dir string
	FS  vfs.FS
	// SyncWrites syncs each write of the node's own changes and series, and of the cluster log.
	SyncWrites bool
	// Budget is the disk space for copies, in bytes.
	Budget int64
	// SeriesBudget is the disk space for the own node's labelled series, in bytes.
	SeriesBudget int64
	// Sources names the sources of labelled series that the agent reads.
	Sources []labelled.Source
	Ring    *ring.Ring
	// KubeletFailure reports kubelet failures. It may be nil.
	KubeletFailure peer.KubeletFailure
	ID             *identity.Source
	// Lookup finds a member in the roster.
	Lookup func(role identity.Role, name string) (roster.Departure, roster.State)
	// Dial connects to another agent. nil means TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// A Holder stores, fetches and serves copies. It is safe for concurrent use.
type Holder struct {
	cfg     Config
	log     *slog.Logger
	reg     prometheus.Registerer
	metrics metrics
	store   *filestore.Store
	// own has the blocks of the own node's change log, and ownSeries those of its labelled series.
	own, ownSeries *filestore.Store
	changes        *changelog.Store
	series         *series.Store
	cluster        *clusterlog.Store
	scraper        Scraper                                    // nil if the agent does not scrape
	remoteWrite    func(delegation.Request) delegation.Report // nil if remote write is off

	// transfers and follows have an element for each running transfer and each followed node.
	transfers, follows chan struct{}
	// changed wakes Run after a change of the tasks.
	changed chan struct{}
	streams streams

	// managed is set once there is a sign that aggregators place copies.
	managed  atomic.Bool
	stopping atomic.Bool
	released chan struct{}
	release  func() // closes released once

	mu        sync.Mutex
	tasks     map[string]*task     // by node
	failures  map[string]string    // by node: why the last transfer failed
	followed  map[string]bool      // see [copies.Copy.Followed]
	keptUntil map[string]time.Time // by node
}

// New opens the copies, the change log, the series and the cluster log in the data directory. The caller must
// call [Holder.Close].
func New(cfg Config, log *slog.Logger, reg prometheus.Registerer) *Holder {
	if cfg.FS == nil {
		cfg.FS = vfs.Default
	}
	if cfg.Dial == nil {
		// The read timeout detects a dead source, so keep-alive probes are not needed.
		cfg.Dial = (&net.Dialer{KeepAlive: -1}).DialContext
	}
	sealers := map[string]filestore.Sealer{changelog.Kind: changelog.Seal, filestore.KindSeries: series.Seal}
	own := filestore.Start(filestore.Config{
		Dir: cfg.FS.PathJoin(cfg.Dir, "changes"), FS: cfg.FS, Node: cfg.Node, Ring: cfg.Ring, Retention: cfg.Retention,
		Budget: changelog.Budget(cfg.Ring.MaxDisk()), Kind: changelog.Kind, Sealers: sealers, SyncWrites: cfg.SyncWrites,
	}, log)
	ownSeries := filestore.Start(filestore.Config{
		Dir: cfg.FS.PathJoin(cfg.Dir, "series"), FS: cfg.FS, Node: cfg.Node, Ring: cfg.Ring, Retention: cfg.Retention,
		Budget: cfg.SeriesBudget, Kind: filestore.KindSeries, Sealers: sealers, SyncWrites: cfg.SyncWrites,
	}, log)
	h := &Holder{
		cfg: cfg, log: log, reg: reg, own: own, ownSeries: ownSeries,
		store: filestore.Open(filestore.Config{
			Dir: cfg.FS.PathJoin(cfg.Dir, "copies"), FS: cfg.FS, Node: cfg.Node, Ring: cfg.Ring, Retention: cfg.Retention,
			Budget: cfg.Budget, Own: []*filestore.Store{own, ownSeries}, Sealers: sealers,
		}, log),
		transfers: make(chan struct{}, maxTransfers), follows: make(chan struct{}, maxFollowed),
		changed: make(chan struct{}, 1), released: make(chan struct{}),
		tasks: map[string]*task{}, failures: map[string]string{}, followed: map[string]bool{}, keptUntil: map[string]time.Time{},
	}
	h.changes = changelog.New(changelog.Config{Node: cfg.Node, Retention: cfg.Retention, Sampled: cfg.Ring.Periods, Own: own, Copies: h.store}, log, reg)
	h.series = series.New(series.Config{Node: cfg.Node, Retention: cfg.Retention, Sampled: cfg.Ring.Periods, Own: ownSeries, Copies: h.store}, log, reg)
	h.cluster = clusterlog.Open(clusterlog.Config{
		FS: cfg.FS, Dir: cfg.FS.PathJoin(cfg.Dir, "cluster"), Budget: clusterlog.Budget(cfg.Ring.MaxDisk()), Retention: cfg.Retention,
		SyncWrites: cfg.SyncWrites,
	})
	h.release = sync.OnceFunc(func() { close(h.released) })
	h.metrics = newMetrics(h, reg)
	return h
}

// History returns the history of the agent's own node: its ring and a restored copy.
func (h *Holder) History() peer.Ring {
	own, _ := h.store.History(h.cfg.Node)
	return peer.Restored{Ring: own, Sampled: h.cfg.Ring}
}

// Oldest returns the start of [Holder.History] in Unix seconds, or 0 if it is empty.
func (h *Holder) Oldest() int64 {
	own, _ := h.store.History(h.cfg.Node)
	return own.Periods().Bounds().From
}

// Changes returns the change logs of the agent's own node and of its copies.
func (h *Holder) Changes() *changelog.Store { return h.changes }

// Series returns the labelled series of the agent's own node and of its copies.
func (h *Holder) Series() *series.Store { return h.series }

// SetRemoteWrite makes the peer API report on remote write. It must be called before [Holder.Handler].
func (h *Holder) SetRemoteWrite(exchange func(delegation.Request) delegation.Report) {
	h.remoteWrite = exchange
}

// Handler returns the peer API, which must be served with [identity.Source.MemberConfig]. debug
// serves the debug pages. Handler registers metrics, so it can be called only once.
func (h *Holder) Handler(debug http.Handler) http.Handler {
	own, _ := h.store.History(h.cfg.Node)
	forAggregators := http.NewServeMux()
	forAggregators.HandleFunc("GET "+copies.Path, h.serveReport)
	forAggregators.HandleFunc("POST "+copies.Path, h.serveOrders)
	forAggregators.HandleFunc("GET "+copies.ClusterPath, h.readCluster)
	forAggregators.HandleFunc("POST "+copies.ClusterPath, h.writeCluster)
	forAggregators.HandleFunc("POST "+copies.ClusterDeletePath, h.deleteCluster)
	var confirm func(targets.Update) targets.Reply
	if h.scraper != nil {
		confirm = h.scraper.Apply
		scraping := h.scraper.Handler()
		forAggregators.Handle(targets.Path, scraping)
		forAggregators.Handle(targets.CatalogPath, scraping)
	}
	forAggregators.Handle("/", peer.Handler(peer.Config{
		Node: h.cfg.Node, Resolution: h.cfg.Resolution, Retention: h.cfg.Retention, KubeletFailure: h.cfg.KubeletFailure, ReportGaps: true,
		Periods:     own.Periods,
		Copy:        func(node string) (peer.Copy, bool) { return h.store.History(node) },
		Changes:     h.changes,
		Series:      h.series.Reader,
		Report:      h.Report,
		Confirm:     confirm,
		RemoteWrite: h.remoteWrite,
	}, h.History(), debug, h.log, h.reg))

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch client := identity.ClientOf(r.TLS); {
		case client.Role == identity.Aggregator:
			forAggregators.ServeHTTP(w, r)
		case client.Role == identity.Agent && r.Method == http.MethodPost && r.URL.Path == blocksPath:
			h.give(w, r, client.Name)
		case client == h.cfg.ID.Self() && r.Method == http.MethodGet && r.URL.Path == heldPath:
			h.serveHeld(w)
		case client == h.cfg.ID.Self() && r.Method == http.MethodGet && r.URL.Path == copies.ClusterPath:
			h.readCluster(w, r)
		case client == h.cfg.ID.Self() && r.Method == http.MethodGet && r.URL.Path == targets.UpdatePath:
			h.serveTargets(w)
		default:
			h.cfg.ID.Report(&identity.Refusal{Reason: identity.WrongRole, Err: fmt.Errorf("%s is not an aggregator", client)}, r.RemoteAddr)
			w.Header().Set("Connection", "close")
			http.Error(w, "aggregators only", http.StatusForbidden)
		}
	})
}

// Run carries out orders until ctx is done.
func (h *Holder) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	save := make(chan struct{}, 1)
	running.Go(func() { h.persist(ctx, save) })
	running.Go(func() { h.cluster.Run(ctx) })
	for {
		select {
		case <-ctx.Done():
			return
		case <-h.changed:
		}
		h.mu.Lock()
		for _, t := range h.tasks {
			if t.cancel == nil {
				working, cancel := context.WithCancel(ctx)
				t.cancel = cancel
				running.Go(func() {
					defer cancel()
					h.work(working, t)
				})
			}
		}
		h.mu.Unlock()
		signal(save)
	}
}

// Close closes the copies, the change log and the series, and syncs the cluster log. Call it after Run has returned
// and the server has stopped.
func (h *Holder) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), syncWait)
	defer cancel()
	var syncing sync.WaitGroup
	defer syncing.Wait()
	syncing.Go(func() { h.cluster.Sync(ctx) })
	closed := make(chan error, 2) // a hanging disk delays all three
	go func() { closed <- h.own.Close() }()
	go func() {
		h.stopSeries(context.Background())
		closed <- h.ownSeries.Close()
	}()
	return errors.Join(h.store.Close(), <-closed, <-closed)
}

// signal puts a token into a channel of capacity 1, unless there is one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
