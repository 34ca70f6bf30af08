package remotewrite

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

var testConfig = remotewrite.Config{
	URL: "http://store/api/v1/push", Backfill: remotewrite.Backfill{Initial: "1d"}, Labels: remotewrite.Pairs{Values: map[string]string{"cluster": "test"}},
	Sources: "proc,host,cadvisor,kubelet",
}

// setup holds the arguments of New.
type setup struct {
	cfg   remotewrite.Config
	agent Agent
	size  int // of a request
}

// start starts a sender, whose setup may be changed before. The returned function ends it.
func (n *node) start(dir string, to http.RoundTripper, log io.Writer, change ...func(*setup)) (s *Sender, stop func()) {
	with := setup{
		cfg: testConfig, agent: Agent{Node: "node-1", Resolution: slotSeconds * time.Second, Dir: dir},
		size: 1 << 10, // so that there are several requests for a few pods
	}
	for _, f := range change {
		f(&with)
	}
	with.agent.adjust = func(o *remotewrite.Options) { o.Transport, o.MaxRequest = to, with.size }
	s = New(with.cfg, with.agent, n.ring, slog.New(slog.NewTextHandler(log, nil)), prometheus.NewRegistry())
	return s, runSender(n.t, s)
}

// progress returns the progress of the summary.
func (s *Sender) progress() remotewrite.Progress { return s.data().(status).Progress }

// live lets time pass in which the node is sampled.
func (n *node) live(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		n.sample()
		time.Sleep(slotSeconds * time.Second)
	}
	synctest.Wait()
}

// What a store missed, before it was known and while it was away, is sent, also by an
// agent that was restarted.
func TestNothingIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store, dir := newNode(t, 2*time.Hour), remotewritetest.NewStore(), t.TempDir()
		var log bytes.Buffer
		n.sample()
		_, stop := n.start(dir, store, &log)
		n.live(5 * time.Minute)
		store.Check(t, n.want)
		if log.Len() > 0 {
			t.Errorf("it logs %s", &log)
		}

		store.SetFault(func(*http.Request) (*http.Response, error) { return nil, remotewritetest.ErrDown })
		n.live(10 * time.Minute)
		stop()
		n.live(20 * time.Minute)
		if lines := strings.Count(log.String(), "\n"); lines != 1 || !strings.Contains(log.String(), "level=WARN msg=failing") {
			t.Errorf("it logs %s", &log)
		}
		log.Reset()
		s, stop := n.start(dir, store, &log)
		defer stop()
		n.live(time.Minute)
		if p := s.data().(status).Problems; len(p) != 1 || !strings.Contains(p[0], "the store cannot be reached: connection refused") {
			t.Errorf("problems %q", p)
		}
		before := len(store.Requests)
		store.SetFault(nil)
		n.live(3 * time.Minute)
		store.Check(t, n.want)
		if lines := strings.Count(log.String(), "\n"); lines != 2 || !strings.Contains(log.String(), "msg=recovered") {
			t.Errorf("it logs %s", &log)
		}
		if n := len(store.Requests) - before; n > 40 {
			t.Errorf("%d requests for half an hour", n)
		}
		if p := s.data().(status); len(p.Problems) > 0 || p.Refused > 0 || !p.SentUntil.Equal(*p.Newest) {
			t.Errorf("status %+v", p)
		}
	})
}

// The next agent of a node goes on where the old one was, which sends nothing as long as
// that one is there, and again when it is gone.
func TestNextAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, 2*time.Hour), remotewritetest.NewStore()
		n.sample()
		var relieved atomic.Bool
		old, stopOld := n.start(t.TempDir(), store, io.Discard, func(s *setup) { s.agent.Relieved = relieved.Load })
		defer stopOld()
		n.live(10 * time.Minute)
		before := len(store.Requests)

		relieved.Store(true)
		agent := Agent{Node: "node-1", Resolution: slotSeconds * time.Second, Dir: t.TempDir(), adjust: old.agent.adjust}
		next := New(testConfig, agent, n.ring, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		if err := next.Resume(old.Mark()); err != nil {
			t.Error(err)
		}
		stop := runSender(t, next)
		n.live(5 * time.Minute)
		store.Check(t, n.want)
		if n := len(store.Requests) - before; n == 0 || n > 100 {
			t.Errorf("%d requests for five minutes, %d for the ten before", n, before)
		}
		stop()
		n.live(time.Minute)
		relieved.Store(false)
		n.live(5 * time.Minute)
		store.Refused = 0 // what it had already
		store.Check(t, n.want)
	})
}

// Marks of others are of no use, and do no harm.
func TestUselessMark(t *testing.T) {
	var none *Sender
	if none.Mark() != "" || none.Resume("{}") != nil {
		t.Error("there is remote write where there is none")
	}
	s := New(testConfig, Agent{Node: "node-1", Resolution: time.Second, Dir: t.TempDir()}, nil, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if got := s.Mark(); got != "" {
		t.Errorf("at first it has the mark %s", got)
	}
	for text, ok := range map[string]bool{"": true, `{"store":"another","sent":1}`: true, "nonsense": false} {
		err := s.Resume(text)
		if mark, _ := s.file.Load(s.id); (err == nil) != ok || mark.Sent != 0 {
			t.Errorf("%q: mark %+v, %v", text, mark, err)
		}
	}
}

// Answers are lost, and the agent is killed: the store may get samples twice, but misses
// none.
func TestLostAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store, dir := newNode(t, time.Hour), remotewritetest.NewStore(), t.TempDir()
		n.sample()
		for i := range 30 {
			s, stop := n.start(dir, store, io.Discard)
			lost := 0
			store.SetFault(func(r *http.Request) (*http.Response, error) {
				resp, err := store.Take(r)
				if lost++; lost%3 == i%3 {
					return nil, remotewritetest.ErrDown
				}
				return resp, err
			})
			n.live(time.Duration(i%4) * 20 * time.Second)
			killed := s.file.path
			mark, err := os.ReadFile(killed)
			stop()
			if err == nil && i%2 == 0 { // as it was before the end
				if err := os.WriteFile(killed, mark, 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}
		store.SetFault(nil)
		_, stop := n.start(dir, store, io.Discard)
		defer stop()
		n.live(3 * time.Minute)
		store.Refused = 0
		store.Check(t, n.want)
	})
}

// Nodes send at moments that fill the slot, and none while it is sampled.
func TestMoments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes, slot = 6000, 15 * time.Second
		var perSecond [15]int
		for i := range nodes {
			agent := Agent{Node: fmt.Sprint("node-", i), Resolution: slot}
			wait := agent.offset()
			after := (wait - sampler.Phase(agent.Node, slot) + slot) % slot
			if wait < 0 || wait >= slot || after < slot/100 || after > slot*99/100 {
				t.Fatalf("it sends after %v, %v after it was sampled", wait, after)
			}
			perSecond[wait/time.Second%15]++
		}
		for second, n := range perSecond {
			if n < nodes/15*3/4 || n > nodes/15*5/4 {
				t.Errorf("%d nodes send in second %d", n, second)
			}
		}
	})
}

// With the defaults, a fleet of full nodes stays within Mimir's default limits and catches up.
// The test runs one agent against its share of the limits.
func TestBackfillRate(t *testing.T) {
	for nodes, catchUp := range map[int]time.Duration{1: 2 * time.Minute, 5: 7 * time.Minute} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) { testBackfillRate(t, nodes, catchUp) })
	}
}

func TestBackfillRate_Slow(t *testing.T) {
	testenv.Slow(t, "sends 45 minutes of a full node")
	testBackfillRate(t, 20, 31*time.Minute)
}

func testBackfillRate(t *testing.T, nodes int, catchUp time.Duration) {
	const mimirRate, mimirBurst = 10_000, 200_000
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, 20*time.Minute), remotewritetest.NewStore()
		sample := func() { // without the expected values, which are slow to compute
			for ; n.slot <= time.Now().Unix(); n.slot += slotSeconds {
				if err := n.ring.Append(n.slot, fullScrape(110, n.slot)); err != nil {
					t.Fatal(err)
				}
			}
		}
		sample()
		burst := mimirBurst / float64(nodes)
		tokens, least, last := burst, burst, time.Now()
		store.SetFault(func(r *http.Request) (*http.Response, error) {
			resp, err := store.Take(r)
			samples, _ := strconv.Atoi(resp.Header.Get("X-Prometheus-Remote-Write-Samples-Written"))
			tokens = math.Min(burst, tokens+time.Since(last).Seconds()*mimirRate/float64(nodes)) - float64(samples)
			least, last = min(least, tokens), time.Now()
			return resp, err
		})
		s, stop := n.start(t.TempDir(), store, io.Discard, func(s *setup) {
			s.cfg.Backfill = remotewrite.Backfill{}
			s.size = 0
			s.agent.Agents = func() int { return nodes }
		})
		for end := time.Now().Add(catchUp); time.Now().Before(end); time.Sleep(slotSeconds * time.Second) {
			sample()
		}
		stop()
		if behind := model.SlotOf(time.Now(), slotSeconds*time.Second) - s.progress().SentUntil.Unix(); least < 0 || behind > 2*slotSeconds {
			t.Errorf("%.0f samples were left of the burst, and the store is %d s behind", least, behind)
		}
	})
}

// Problems of the settings are in the log and the status.
func TestSettingsAreReported(t *testing.T) {
	t.Setenv("REMOTE_WRITE_URI", "http://me:s3cret@store")
	var cfg remotewrite.Config
	cfg.AddFlags(pflag.NewFlagSet("", pflag.ContinueOnError))
	var log bytes.Buffer
	s := New(cfg, Agent{Resolution: time.Second}, nil, slog.New(slog.NewTextHandler(&log, nil)), prometheus.NewRegistry())
	s.Run(t.Context()) // returns at once
	for _, text := range []string{fmt.Sprint(s.data()), log.String()} {
		if !strings.Contains(text, "(REMOTE_WRITE_URL) is empty") || !strings.Contains(text, "REMOTE_WRITE_URI") || strings.Contains(text, "s3cret") {
			t.Errorf("want both variables without the secret: %s", text)
		}
	}
}
