package holder

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/value"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/agent/series"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// A successor is an agent that has opened the data directory of a released agent.
type successor struct {
	*Holder
	t       *testing.T
	handler http.Handler
}

// succeed opens a node's recorded data directory, after deleting some of its subdirectories.
func succeed(t *testing.T, v released.Version, node string, deleted ...string) *successor {
	t.Helper()
	const retention = 24 * time.Hour
	dir := filepath.Join(v.Unpack(t), node)
	for _, name := range deleted {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	reg := prometheus.NewRegistry()
	r := ring.Open(ring.Config{Dir: dir, Node: node, Resolution: slot, Retention: retention}, quiet, reg)
	t.Cleanup(func() { _ = r.Close() })
	h := New(Config{
		Node: node, Resolution: slot, Retention: retention, Dir: dir, Ring: r, Budget: DefaultBudget, SeriesBudget: series.DefaultBudget,
	}, quiet, reg)
	t.Cleanup(func() { _ = h.Close() })
	return &successor{h, t, h.Handler(nil)}
}

// repeat sends a recorded request as an aggregator, checks the status, and returns the response.
func (s *successor) repeat(c *released.Call) []byte {
	s.t.Helper()
	client := identity.Peer{Role: identity.Aggregator, Name: "aggregator"}
	r := httptest.NewRequest(c.Method, c.URL, bytes.NewReader(c.Body))
	r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{URIs: []*url.URL{client.URI()}}}}
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	if w.Code != c.Status {
		s.t.Fatalf("%s: status %d, want %d: %.300s", c.URL, w.Code, c.Status, w.Body)
	}
	return w.Body.Bytes()
}

// expectResponses repeats the queries that match, and compares their responses with the recorded ones.
func (s *successor) expectResponses(queries []released.Call, match func(*released.Call) bool) {
	s.t.Helper()
	queries = slices.DeleteFunc(slices.Clone(queries), func(c released.Call) bool { return !match(&c) })
	if len(queries) == 0 {
		s.t.Fatal("no recorded query matches")
	}
	for _, c := range queries {
		// The release calls these only on agents that announce them.
		if isWithdrawn := strings.HasPrefix(c.URL, "/peer/v1/aggregate") || c.URL == "/peer/v1/bundle"; isWithdrawn {
			c.Status = http.StatusNotFound
			s.repeat(&c)
			continue
		}
		if difference := c.Differs(s.t, s.repeat(&c)); difference != "" {
			s.t.Errorf("%s, for %s: %s", c.URL, c.Cause, difference)
		}
	}
}

func readsCopy(c *released.Call) bool {
	return strings.Contains(c.URL, copies.NodeParam+"="+released.Departed)
}

// atRecording runs a test for each release that has copies, at the time when its agents were killed.
func atRecording(t *testing.T, test func(*testing.T, released.Version, released.Traffic)) {
	atRecordingSince(t, released.FirstWithCopies, test)
}

// atRecordingSince is like atRecording for a release and the later ones.
func atRecordingSince(t *testing.T, first released.Version, test func(*testing.T, released.Version, released.Traffic)) {
	released.Since(t, first, func(t *testing.T, v released.Version) {
		traffic := v.Traffic(t)
		synctest.Test(t, func(t *testing.T) {
			released.SleepUntil(traffic.Time)
			test(t, v, traffic)
		})
	})
}

// With the ring, change log, labelled series and copies of a released agent, today's agent responds
// to the release's queries as that agent did.
func TestReleasedDataDirectory(t *testing.T) {
	atRecording(t, func(t *testing.T, v released.Version, traffic released.Traffic) {
		for _, node := range released.Histories {
			succeed(t, v, node).expectResponses(traffic.Queries, func(c *released.Call) bool { return c.Agent == node })
		}
	})
}

// The updates of a released aggregator rebuild the change log.
func TestReleasedUpdates(t *testing.T) {
	atRecording(t, func(t *testing.T, v released.Version, traffic released.Traffic) {
		node := released.Histories[0]
		s := succeed(t, v, node, "changes")
		for _, c := range traffic.Updates {
			s.repeat(&c)
		}
		s.expectResponses(traffic.Queries, func(c *released.Call) bool {
			return c.Agent == node && strings.HasPrefix(c.URL, states.QueryPath) && !readsCopy(c)
		})
	})
}

// The blocks that a released agent sent rebuild the copy of its node.
func TestReleasedTransfers(t *testing.T) {
	atRecording(t, func(t *testing.T, v released.Version, traffic released.Traffic) {
		s := succeed(t, v, released.Histories[0], "copies")
		if err := s.store.Hold(released.Departed, "grant"); err != nil {
			t.Fatal(err)
		}
		for _, c := range traffic.Transfers {
			if err := s.store.Receive(t.Context(), released.Departed, bytes.NewReader(c.Response), nil); err != nil {
				t.Fatal(err)
			}
		}
		s.expectResponses(traffic.Queries, readsCopy)
	})
}

// The copy that TestReleasedDataDirectory queries has blocks of format 2.
func TestReleasedPackedCopies(t *testing.T) {
	const packedBit = 0x80 // of a table's first byte
	atRecordingSince(t, released.FirstWithPacks, func(t *testing.T, v released.Version, _ released.Traffic) {
		s := succeed(t, v, released.Histories[0])
		packed := 0
		for _, id := range s.store.Blocks(released.Departed, "samples") {
			var first [1]byte
			err := s.store.Read(released.Departed, id, func(table io.ReaderAt, _ int64) error {
				_, err := table.ReadAt(first[:], 0)
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			if first[0]&packedBit != 0 {
				packed++
			}
		}
		if packed == 0 {
			t.Error("the copy has no block of format 2")
		}
	})
}

// The markers of a release name their target and their reason, in an agent's own series and in a copy.
func TestReleasedMarkers(t *testing.T) {
	atRecordingSince(t, released.FirstWithPacks, func(t *testing.T, v released.Version, traffic released.Traffic) {
		s := succeed(t, v, released.Histories[0])
		for _, node := range []string{released.Histories[0], released.Departed} {
			// The response was discarded for a while in a closed block, and again since a time in the open one.
			if runs := s.markedRuns(node, "discarded-"+node, traffic.Time); len(runs) != 2 {
				t.Errorf("the pod on %s has markers during %v, want two periods", node, runs)
			}
		}
	})
}

// markedRuns returns the periods in which a pod had a marker, up to a time in Unix seconds. It checks the marker's labels.
func (s *successor) markedRuns(node, pod string, until int64) (runs period.Set) {
	s.t.Helper()
	selector := model.Matchers{model.Equal(model.NameLabel, targets.MarkerMetric), model.Equal(model.PodLabel, pod)}
	for marker, err := range s.Series().Reader(node).Select(s.t.Context(), 0, until*1000, selector) {
		if err != nil {
			s.t.Fatal(err)
		}
		outline, why := targets.ParseMarker(marker.Labels)
		if outline.Fixed != targets.FixedAll || why == "" {
			s.t.Errorf("the marker %v has the outline %v and the reason %q", marker.Labels, outline, why)
		}
		for _, p := range marker.Points {
			if !value.IsStaleNaN(p.V) {
				scrapedAt := p.T / 1000
				runs = runs.Union(period.Set{{From: scrapedAt, To: scrapedAt + int64(p.V)}})
			}
		}
	}
	return runs
}

// An agent serves the file of the cluster log that a released agent stored. The writes of a released aggregator rebuild it.
func TestReleasedClusterLog(t *testing.T) {
	released.Since(t, released.FirstWithScraping, func(t *testing.T, v released.Version) {
		recorded := v.ClusterLog(t)
		synctest.Test(t, func(t *testing.T) {
			released.SleepUntil(recorded.Time)
			stored := succeed(t, v, recorded.Read.Agent)
			rebuilt := succeed(t, v, recorded.Read.Agent, "cluster")
			for _, c := range recorded.Writes {
				rebuilt.repeat(&c)
			}
			for name, s := range map[string]*successor{"stored": stored, "rebuilt": rebuilt} {
				if got := s.repeat(&recorded.Read); !bytes.Equal(got, recorded.Read.Response) {
					t.Errorf("the %s file differs: it has %d bytes, and had %d", name, len(got), len(recorded.Read.Response))
				}
			}
		})
	})
}

// The orders that a released agent saved lose no field when they are read and saved again.
func TestReleasedOrders(t *testing.T) {
	released.Since(t, released.FirstWithCopies, func(t *testing.T, v released.Version) {
		saved, err := os.ReadFile(filepath.Join(v.Unpack(t), released.Histories[0], ordersFile))
		if err != nil {
			t.Fatal(err)
		}
		var orders []copies.Hold
		if err := json.Unmarshal(saved, &orders); err != nil || len(orders) == 0 {
			t.Fatalf("got %d orders, %v", len(orders), err)
		}
		written, err := json.Marshal(orders)
		if err != nil {
			t.Fatal(err)
		}
		if m := released.Missing(t, saved, written); m != "" {
			t.Error(m)
		}
	})
}
