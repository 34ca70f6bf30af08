package simulated

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/agent/holder"
	agentwrite "github.com/rollcall-metrics/rollcall/agent/remotewrite"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/agent/scraper"
	"github.com/rollcall-metrics/rollcall/agent/series"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
	"github.com/rollcall-metrics/rollcall/pkg/testing/memnet"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	resolution = 15 * time.Second
	retention  = 24 * time.Hour
)

// A node is a kubelet and, beside it, an agent: a real one, but for what asks for
// its flags.
type node struct {
	*standIn
	fleet          *fleet
	name           string
	uid            types.UID // of its Node, as are created and cores
	created, cores int64
	at             netip.AddrPort
	// asks is whom the agent asks; the stand-in, if a test does not say otherwise.
	asks sampler.Kubelet
	disk vfs.FS
	// powerLosses counts the restarts that have taken unsynced writes.
	powerLosses int
	// full is set while the disk has no space.
	full atomic.Bool
	// answers, if not nil, answers aggregators instead of the agent.
	answers atomic.Pointer[http.Handler]
	// delay is how long an answer to an aggregator takes, in nanoseconds.
	delay atomic.Int64
	// every is the agent's resolution, from its next start on.
	every time.Duration
	// retention, if not 0, replaces the agent's retention from its next start on.
	retention time.Duration
	// seriesBudget, if not 0, replaces the disk space for its series, in bytes.
	seriesBudget int64
	// lacks are the capabilities that the agent does not announce, from its next start on.
	lacks roster.Capabilities
	// isOldWriter makes the agent neither report on its remote write nor accept jobs, from its next start on.
	isOldWriter bool
	// sources are the agent's sources of labelled series, from its next start on.
	sources []collect.Source
	// sourceError, if not nil, is the error of each source.
	sourceError atomic.Pointer[error]

	*agent // nil: it does not run
}

// An agent is one run of an agent.
type agent struct {
	began    time.Time
	ring     *ring.Ring
	sampler  *sampler.Sampler
	handler  http.Handler
	metrics  *prometheus.Registry
	listener *memnet.Listener
	server   *http.Server
	holder   *holder.Holder // nil if the agent lacks roster.CanHold
	link     *link
	stop     context.CancelFunc
	// stopSampling returns when the sampler and the collector have stopped.
	stopSampling func()
	// flush ends remote write with a flush.
	flush   func()
	running sync.WaitGroup
}

// start starts the node's agent. A slot without a sample is sampled at once.
func (n *node) start() {
	reg := prometheus.NewRegistry()
	a := &agent{began: time.Now(), listener: memnet.Listen(n.at), link: n.fleet.network.link(n.at.Addr())}
	id, disk := n.fleet.identity(identity.Agent, n.name), newFillable(n.disk, &n.full)
	ctx, stop := context.WithCancel(n.fleet.t.Context())
	retention := cmp.Or(n.retention, n.fleet.retention, retention)
	a.ring = ring.Open(ring.Config{Dir: "ring", FS: disk, Resolution: n.every, Retention: retention, Boot: fmt.Sprint(n.powerLosses)}, silent, reg)
	s := sampler.New(sampler.Config{Node: n.name, Resolution: n.every}, n.asks, a.ring, silent, reg)
	var handler http.Handler
	var scrapes *scraper.Scraper
	var sender *agentwrite.Sender
	secure := id.MemberConfig()
	if n.lacks.Has(roster.CanHold) {
		n.lacks |= roster.CanRecord | roster.CanServeSeries | roster.CanServeScraped
		secure = id.ServerConfig(identity.Aggregator)
		handler = peer.Handler(peer.Config{Node: n.name, Resolution: n.every, Retention: retention, KubeletFailure: s.KubeletFailure, ReportGaps: true}, a.ring, http.NotFoundHandler(), silent, reg)
	} else {
		a.holder = holder.New(holder.Config{
			Node: n.name, Resolution: n.every, Retention: retention, FS: disk, Budget: cmp.Or(n.fleet.budget, holder.DefaultBudget),
			SeriesBudget: cmp.Or(n.seriesBudget, series.DefaultBudget), Sources: n.sourceNames(), Ring: a.ring, KubeletFailure: s.KubeletFailure, ID: id, Lookup: a.link.lookup, Dial: a.link.dial,
			StopTimeout: n.fleet.stopTimeout,
		}, silent, reg)
		scrapes = n.newScraper(a, scraper.Env{FS: disk}, reg)
		sender = n.newRemoteWrite(a)
		handler = a.holder.Handler(http.NotFoundHandler())
		a.running.Go(func() { a.holder.Run(ctx) })
	}
	a.sampler, a.handler, a.metrics = s, handler, reg
	a.server = &http.Server{ErrorLog: nothing, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(time.Duration(n.delay.Load()))
		if h := n.answers.Load(); h != nil {
			// The server notices a closed connection only once the body has been read.
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(body))
			(*h).ServeHTTP(w, r)
			return
		}
		if n.ahead() != 0 {
			n.shifted(handler, w, r)
			return
		}
		handler.ServeHTTP(n.fleet.throttled(w, r), r)
	})}
	sampling, cancel := context.WithCancel(ctx)
	sampled, sources := make(chan struct{}), n.sources
	a.stop, a.stopSampling = stop, func() {
		cancel()
		<-sampled
	}
	a.running.Go(func() {
		defer close(sampled)
		var collecting sync.WaitGroup
		if sources != nil {
			collecting.Go(func() {
				collect.New(collect.Config{Node: n.name}, sources, a.holder.Series(), silent, reg).Run(sampling)
			})
		}
		if scrapes != nil {
			collecting.Go(func() { scrapes.Run(sampling) })
		}
		n.sample(sampling, s)
		collecting.Wait()
	})
	a.running.Go(func() { _ = a.server.Serve(tls.NewListener(a.listener, secure)) })
	a.startRemoteWrite(ctx, sender)
	n.agent = a
	n.fleet.network.enter(roster.Member{Name: n.name, Role: identity.Agent, Addr: n.at.Addr(), PeerPort: n.at.Port(), Start: a.began.Add(n.ahead()), Capabilities: n.capabilities()}, a.listener)
	synctest.Wait() // what it does at once is done
}

// sample does what the sampler's Run does, by the node's clock.
func (n *node) sample(ctx context.Context, s *sampler.Sampler) {
	if n.ahead() == 0 {
		s.Run(ctx)
		return
	}
	for {
		slot := model.SlotOf(time.Now().Add(n.ahead()), resolution)
		_ = s.Sample(ctx, slot)
		next := time.Unix(slot, 0).Add(resolution + sampler.Phase(n.name, resolution) - n.ahead())
		select {
		case <-time.After(time.Until(next)):
		case <-ctx.Done():
			return
		}
	}
}

// shifted answers with the node's clock in the header.
func (n *node) shifted(handler http.Handler, w http.ResponseWriter, r *http.Request) {
	answer := httptest.NewRecorder()
	handler.ServeHTTP(answer, r)
	body := answer.Body.Bytes()
	if answer.Header().Get("Content-Type") != wire.ContentType {
		var report copies.Report
		if r.URL.Path == copies.Path && json.Unmarshal(body, &report) == nil {
			report.Time += n.ahead().Milliseconds()
			body, _ = json.Marshal(report)
		}
		w.WriteHeader(answer.Code)
		_, _ = w.Write(body)
		return
	}
	size, used := binary.Uvarint(body)
	var first wire.Frame
	if err := proto.Unmarshal(body[used:used+int(size)], &first); err != nil {
		panic(err) // of net/http: the node does not answer
	}
	first.GetHeader().Time = uint64(time.Now().Add(n.ahead()).UnixMilli())
	head, err := proto.Marshal(&first)
	if err != nil {
		panic(err)
	}
	maps.Copy(w.Header(), answer.Header())
	w.Header().Del("Content-Length")
	w.WriteHeader(answer.Code)
	_, _ = w.Write(binary.AppendUvarint(nil, uint64(len(head))))
	_, _ = w.Write(head)
	_, _ = w.Write(body[used+int(size):])
}

// ahead is by how much the node's clock is.
func (n *node) ahead() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Duration(n.skew) * time.Second
}

// kill ends the node's agent as a crash does.
func (n *node) kill() {
	if n.agent == nil {
		return
	}
	a := n.agent
	n.agent = nil
	n.fleet.network.leave(n.name)
	a.stop()
	_ = a.server.Close()
	a.running.Wait()
	if a.holder != nil {
		_ = a.holder.Close()
	}
	_ = a.ring.Abandon()
}

// terminate ends the node's agent as SIGTERM does. Several nodes may do so at the same time.
func (n *node) terminate() {
	ctx := n.fleet.t.Context()
	if n.holder != nil && n.holder.Managed() {
		n.fleet.network.announceStop(n.name)
		n.holder.AwaitRelease(ctx)
		n.stopSampling()
		n.flush()
		n.holder.Finish(ctx)
	}
	n.kill()
	n.fleet.network.depart(n.name, n.at.Addr(), roster.Left)
}

// restart kills the agent and starts it anew, with its ring as it was or without.
func (n *node) restart(keep bool) {
	n.kill()
	if !keep {
		n.disk = vfs.NewMem()
	}
	n.start()
}

// answering has the agent answer aggregators like that; nil: as it should.
func (n *node) answering(h http.HandlerFunc) {
	if h == nil {
		n.answers.Store(nil)
		return
	}
	n.answers.Store(new(http.Handler(h)))
}

// failing has the kubelet fail; nil: not any more.
func (n *node) failing(err error) { n.change(func() { n.fails = err }) }

var (
	silent  = slog.New(slog.DiscardHandler)
	nothing = log.New(io.Discard, "", 0)
)
