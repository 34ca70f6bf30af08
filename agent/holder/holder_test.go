package holder

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/sum"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

func TestAgentsNeedAGrant(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		expired := f.grant("a", "b")
		time.Sleep(copies.FetchFor + time.Second)
		a, b, valid := f.start("a").fill(time.Minute, 0), f.identity(identity.Agent, "b"), f.grant("a", "b")
		byAgent, err := copies.NewGrant(b, "a", "b")
		f.must(err)
		for name, tt := range map[string]struct {
			node  string
			grant copies.Grant
			body  string
			want  int
		}{
			"valid":              {"a", valid, "{}", 200},
			"invalid body":       {"a", valid, "[", 400},
			"invalid name":       {"..", valid, "{}", 400},
			"no copy":            {"c", f.grant("c", "b"), "{}", 404},
			"none":               {"a", "", "{}", 403},
			"expired":            {"a", expired, "{}", 403},
			"for another holder": {"a", f.grant("a", "c"), "{}", 403},
			"for another node":   {"a", f.grant("c", "b"), "{}", 403},
			"signed by an agent": {"a", byAgent, "{}", 403},
		} {
			if status, _ := a.request(b, http.MethodPost, blocksPath+"?node="+tt.node, tt.grant, []byte(tt.body)); status != tt.want {
				t.Errorf("%s: status %d, want %d", name, status, tt.want)
			}
		}
		for _, path := range []string{wire.ChunksPath, wire.LatestPath, sum.Path, wire.DebugPath, copies.Path, heldPath} {
			for _, method := range []string{http.MethodGet, http.MethodPost} {
				for _, id := range []*identity.Source{b, a.cfg.ID} {
					if status, _ := a.request(id, method, path, valid, nil); (status != 403) != (id == a.cfg.ID && method+path == "GET"+heldPath) {
						t.Errorf("%s %s by %s: status %d", method, path, id.Self(), status)
					}
				}
			}
		}
	})
}

func TestSourceIsVerified(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		b := f.start("b")
		f.start("other").fill(time.Minute, 0)
		f.change(func() { f.members["a"] = f.members["other"] })
		b.mustHold("a", "a")
		if c := b.copyOf("a"); len(c.Periods) > 0 || !strings.Contains(c.Error, string(identity.WrongName)) {
			t.Errorf("periods %v, error %q", c.Periods, c.Error)
		}
	})
}

// A result is a response of the peer API, without the agent's clock.
type result struct {
	Node       string
	Resolution uint32
	Periods    period.Set
	Items      []wire.Item
	Gaps       string
	Error      string
}

func (a *agent) query(target string) (got result) {
	a.f.t.Helper()
	status, body := a.request(a.f.aggregator, http.MethodGet, target, "", nil)
	if status != http.StatusOK {
		a.f.t.Fatalf("%s: status %d: %s", target, status, body)
	}
	r, err := wire.NewReader(bytes.NewReader(body), -1)
	a.f.must(err)
	var listed bool
	if got.Periods, listed = r.Header.PeriodSet(); !listed {
		a.f.t.Errorf("%s: the header has no periods", target)
	}
	for {
		item, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		a.f.must(err)
		got.Items = append(got.Items, item)
	}
	for _, gap := range r.End.GetGaps() {
		got.Gaps += fmt.Sprintln(gap.GetFrom(), gap.GetTo())
	}
	got.Node, got.Resolution, got.Error = r.Header.GetNode(), r.Header.GetResolution(), r.End.GetError()
	return got
}

func lastHour() string {
	return "?" + wire.Values(model.Query{Pods: true, From: time.Now().Add(-time.Hour).Unix(), To: time.Now().Unix()}).Encode()
}

func TestCopyServesLikeTheRing(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a, b := f.startOn("a", vfs.NewMem(), 5*time.Second).fill(time.Hour, 40*time.Minute).fill(20*time.Minute, 0), f.start("b")
		target := wire.ChunksPath + lastHour()
		if got := b.query(target + "&node=a"); got.Node != "a" || got.Periods != nil || got.Error == "" {
			t.Errorf("without a copy: %+v", got)
		}
		b.mustHold("a", "a")
		want := a.query(target)
		if got := b.query(target + "&node=a"); !reflect.DeepEqual(got, want) || want.Gaps == "" || len(want.Items) == 0 {
			t.Errorf("got %+v, want %+v", got, want)
		}
		for _, target := range []string{target + "&node=a&node=b", target + "&node=", wire.LatestPath + "?to=0&since=0&node=a"} {
			if status, _ := b.request(f.aggregator, http.MethodGet, target, "", nil); status != http.StatusBadRequest {
				t.Errorf("%s: status %d, want 400", target, status)
			}
		}
	})
}

func TestRestoredHistoryIsServed(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a, b := f.start("a").fill(time.Hour, 40*time.Minute).fill(20*time.Minute, 0), f.start("b")
		b.mustHold("a", "a")
		target := wire.ChunksPath + lastHour()
		want := a.query(target)
		a.stop()
		a = f.start("a")
		a.query(target)
		a.mustHold("a", "b")
		if got := a.query(target); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
		// The pod is listed, but the newest values do not come from the copy.
		got := a.query(wire.LatestPath + "?" + wire.Latest{To: time.Now().Unix()}.Values().Encode())
		if !reflect.DeepEqual(got.Items, []wire.Item{{Namespace: "shop", Pod: "a"}}) {
			t.Errorf("newest values: %+v", got.Items)
		}
	})
}
