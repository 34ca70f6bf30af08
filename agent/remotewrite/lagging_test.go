package remotewrite

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
)

// A drainedNode has scraped series and cAdvisor's, and sends them to a store that is as strict as Prometheus in 1.0.
type drainedNode struct {
	*node
	series *labelledtest.Memory
	store  *remotewritetest.Store
	dir    string
	// late is the age of the sample of a target that sets timestamps, in seconds. That series is absent if it is 0.
	late     int64
	cartGone bool
	relieved bool
}

func newDrainedNode(t *testing.T) *drainedNode {
	n := &drainedNode{node: newNode(t, 0), series: &labelledtest.Memory{}, store: remotewritetest.NewStore(), dir: t.TempDir()}
	n.scrape = func(slot int64) *model.Scrape {
		s := scrapeOf(slot)
		if n.cartGone {
			noCart(s)
		}
		return s
	}
	return n
}

func (n *drainedNode) sender(url string) *Sender {
	cfg := testConfig
	cfg.URL = cmp.Or(url, cfg.URL)
	cfg.Sources = ""
	return New(cfg, Agent{
		Node: "node-1", Resolution: slotSeconds * time.Second, Dir: n.dir, Relieved: func() bool { return n.relieved },
		Sources: []labelled.Source{labelled.Cadvisor, labelled.Scrape}, Series: n.series,
		adjust: func(o *remotewrite.Options) { o.Transport, o.MaxRequest = n.store, 200 },
	}, n.ring, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
}

const throttledPeriods = "container_cpu_cfs_throttled_periods_total"

// collect reads all that is due in this slot.
func (n *drainedNode) collect() {
	n.sample()
	at := time.Now().Unix()
	var scraped []labelled.Sample
	for i := range 10 {
		scraped = append(scraped, labelledtest.Sample(fmt.Sprint("metric_", i), float64(at), "job", "web"))
	}
	if n.late > 0 {
		scraped = append(scraped, labelled.Sample{Labels: labels.FromStrings("__name__", "late", "job", "web"), T: (at - n.late) * 1000, V: 1})
	}
	n.series.Append(labelledtest.Batch(labelled.Scrape, at, labelled.ScrapeSlot, scraped...))
	if at%60 != 0 {
		return
	}
	var measured []labelled.Sample
	for _, pod := range []string{"pay", "cart"} {
		s := labelledtest.Sample(throttledPeriods, float64(at), "namespace", "shop", "pod", pod)
		s.T = (at - 10) * 1000
		if pod == "pay" {
			s.T = at * 1000
		}
		if pod == "pay" || !n.cartGone {
			measured = append(measured, s)
		}
	}
	n.series.Append(labelledtest.Batch(labelled.Cadvisor, at, time.Minute, measured...))
}

// run runs a sender for some slots. The last slot is collected, but not sent.
func (n *drainedNode) run(s *Sender, slots int) {
	stop := runSender(n.t, s)
	for range slots {
		time.Sleep(slotSeconds * time.Second)
		n.collect()
	}
	stop()
}

func (n *drainedNode) flush(s *Sender) {
	n.t.Helper()
	if err := s.Flush(n.t.Context()); err != nil {
		n.t.Fatal(err)
	}
}

// stored returns all samples of the node.
func (n *drainedNode) stored() remotewritetest.Points {
	want := maps.Clone(n.want)
	for _, s := range n.series.Series {
		all := []string{`cluster="test"`}
		s.Labels.Range(func(l labels.Label) { all = append(all, fmt.Sprintf("%s=%q", l.Name, l.Value)) })
		slices.Sort(all)
		for _, p := range s.Points {
			want.Set(strings.Join(all, ","), p.T, p.V)
		}
	}
	return want
}

// written returns the number of samples that the store has confirmed to some senders.
func written(senders ...*Sender) (samples int) {
	for _, s := range senders {
		p := s.data().(status)
		samples += p.Written
		for _, source := range p.Sources {
			samples += source.Written
		}
	}
	return samples
}

// After a flush the store has every sample. So it does after the next flush, of the same agent or of a restarted
// one, although samples have been added to the time of the first. None is sent twice.
func TestFlush(t *testing.T) {
	for name, restarts := range map[string]bool{"awaits its release": false, "restarts": true} {
		for _, slots := range []int{1, 4, 20} {
			t.Run(fmt.Sprint(name, " for ", slots, " slots"), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := newDrainedNode(t)
					senders := []*Sender{n.sender("")}
					n.run(senders[0], 21)
					n.flush(senders[0])
					n.store.Check(t, n.stored())

					if restarts {
						senders = append(senders, n.sender(""))
					}
					s := senders[len(senders)-1]
					n.late = 100
					n.run(s, slots)
					n.flush(s)
					n.store.Check(t, n.stored())
					if got, want := written(senders...), n.store.Got.Count(); got != want {
						t.Errorf("%d samples were sent, want %d", got, want)
					}
				})
			})
		}
	}
}

// What a flush could not deliver is sent after the restart.
func TestFlushIsInterrupted(t *testing.T) {
	for accepted := range 5 {
		synctest.Test(t, func(t *testing.T) {
			n := newDrainedNode(t)
			s := n.sender("")
			n.run(s, 21)
			var requests atomic.Int64
			n.store.SetFault(func(r *http.Request) (*http.Response, error) {
				if requests.Add(1) <= int64(accepted) {
					return n.store.Take(r)
				}
				<-r.Context().Done()
				return nil, r.Context().Err()
			})
			ctx, cancel := context.WithTimeout(t.Context(), 6*time.Second)
			defer cancel()
			began := time.Now()
			err := s.Flush(ctx)
			wasBlocked := requests.Load() > int64(accepted)
			if wasBlocked != (err != nil) || time.Since(began) > 10*time.Second {
				t.Errorf("after %d requests, the flush returns %v in %v", accepted, err, time.Since(began))
			}

			n.store.SetFault(nil)
			s = n.sender("")
			n.run(s, 20)
			n.flush(s)
			n.store.Check(t, n.stored())
		})
	}
}

// A pod that has gone since cAdvisor was read gets one stale marker. The pods that still run get none.
func TestFlushEndsDrainedPods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newDrainedNode(t)
		origin := n.slot
		s := n.sender("")
		n.run(s, 21)
		n.cartGone = true
		for range 2 {
			n.run(s, 1)
			n.flush(s)
		}
		got := markers(n.store.Got, origin)
		for series := range n.store.Got {
			var want []int64
			if strings.Contains(series, `pod="cart"`) {
				want = []int64{22 * slotSeconds * 1000}
			}
			if !slices.Equal(got[series], want) {
				t.Errorf("%s has markers at %v ms, want %v", series, got[series], want)
			}
		}

		s = n.sender("")
		n.run(s, 20)
		if n.store.Refused > 0 {
			t.Errorf("%d requests were refused after a restart", n.store.Refused)
		}
	})
}

// The successor sends the last minutes, from the mark that it has received.
func TestRelievedAgentDoesNotFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newDrainedNode(t)
		s := n.sender("")
		n.run(s, 21)
		n.relieved = true
		before := len(n.store.Requests)
		n.flush(s)
		if sent := len(n.store.Requests) - before; sent > 0 {
			t.Errorf("%d requests", sent)
		}
	})
}

// A new store also gets the samples that the previous store got early.
func TestFlushToAnotherStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newDrainedNode(t)
		s := n.sender("")
		n.run(s, 21)
		n.flush(s)

		n.store = remotewritetest.NewStore()
		s = n.sender("http://other/push")
		n.run(s, 8)
		n.flush(s)
		n.store.Check(t, n.stored())
	})
}
