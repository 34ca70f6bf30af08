package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// A fleet is a roster as a test wants it.
type members struct {
	alive      []roster.Member
	dead, left []roster.Departure
}

func (m members) Members() []roster.Member     { return m.alive }
func (m members) Departed() []roster.Departure { return m.dead }
func (m members) Left() []roster.Departure     { return m.left }

// In a bubble of synctest, all times follow from this one.
func ago(d time.Duration) time.Time { return time.Now().Add(-d) }

func member(name string, role identity.Role, i byte) roster.Member {
	m := roster.Member{Name: name, Role: role, Addr: netip.AddrFrom4([4]byte{10, 0, 0, i}), Version: "v1.2.3", Start: ago(time.Hour)}
	if role == identity.Agent {
		m.PeerPort = 9810
	}
	return m
}

// healthy are the pages of a node on which nothing is wrong.
func healthy() Pages {
	slot := ago(12 * time.Second).Unix()
	return Pages{
		Node: "node-1", Resolution: 15 * time.Second,
		Summary: func() sampler.Status {
			return sampler.Status{Slot: slot, Since: ago(time.Hour), Response: kubelet.Response{
				Form: kubelet.Light, Status: 200, At: ago(10 * time.Second), Took: 34 * time.Millisecond,
				Body: []byte(`{"node":{"nodeName":"node-1","cpu":{"usageNanoCores":250000000}},"pods":[]}`),
			}}
		},
		Ring: func() ring.Status {
			end := slot - slot%900
			return ring.Status{
				State: "disk", Dir: "/var/lib/rollcall", Oldest: end - 900, Newest: slot, DiskBytes: 12897484,
				Blocks: []ring.BlockInfo{{Seq: 1, Start: end - 900, First: end - 900, Last: end - 15, Resolution: 15, Slots: 60, Groups: 56, Bytes: 81920}},
				Open:   &ring.BlockInfo{Seq: 2, Start: end, First: end, Last: slot, Resolution: 15, Slots: 59, Groups: 56, Bytes: 71000},
			}
		},
		Roster: func() Roster {
			return members{alive: []roster.Member{
				member("node-1", identity.Agent, 1), member("node-2", identity.Agent, 2), member("rollcall-aggregator-0", identity.Aggregator, 3),
			}}
		},
		Config: map[string]string{"--node-name": "node-1", "--namespaces": "", "--max-disk": "128MiB"},
	}
}

func fails(err *kubelet.Error, a kubelet.Response) func(*Pages) {
	return func(p *Pages) {
		a.At = ago(10 * time.Second)
		p.Summary = func() sampler.Status {
			return sampler.Status{Slot: ago(12 * time.Second).Unix(), Since: ago(675 * time.Second), Failures: 45, Err: err, Response: a}
		}
	}
}

func ringIs(change func(*ring.Status)) func(*Pages) {
	return func(p *Pages) {
		s := p.Ring()
		change(&s)
		p.Ring = func() ring.Status { return s }
	}
}

func rosterIs(m func() members) func(*Pages) {
	return func(p *Pages) { p.Roster = func() Roster { return m() } }
}

var forbidden = &kubelet.Error{Kind: kubelet.Forbidden, Status: 403, Err: errors.New(
	`it answers "Forbidden (user=system:serviceaccount:rollcall:rollcall-agent, verb=get, resource=nodes, subresource(s)=[stats])": grant this user the verb get on the resource nodes/stats`)}

func TestDebugGolden(t *testing.T) {
	cases := []struct {
		name, page string
		change     func(*Pages)
	}{
		{"overview", "", nil},
		{"overview, faults", "", func(p *Pages) {
			fails(forbidden, kubelet.Response{Status: 403})(p)
			rosterIs(func() members { return members{alive: []roster.Member{member("node-1", identity.Agent, 1)}} })(p)
		}},
		{"summary", "summary", nil},
		{"summary, not asked yet", "summary", func(p *Pages) { p.Summary = func() sampler.Status { return sampler.Status{} } }},
		{"summary, forbidden", "summary", fails(forbidden, kubelet.Response{Status: 403, Body: []byte("Forbidden (user=<system>)")})},
		{"summary, parts left out", "summary", func(p *Pages) {
			s := p.Summary()
			s.Response.Skipped = []string{`pod shop/<b>: memory: "availableBytes" underflows`}
			p.Summary = func() sampler.Status { return s }
		}},
		{"summary, pods left out", "summary", func(p *Pages) {
			s := p.Summary()
			s.Response.Skipped = []string{`pod shop/cart: pod skipped: memory.workingSetBytes is a string`}
			s.Response.LacksPods = true
			p.Summary = func() sampler.Status { return s }
		}},
		{"ring", "ring", nil},
		{"ring, empty", "ring", ringIs(func(s *ring.Status) { *s = ring.Status{State: "disk", Dir: s.Dir, Blocks: []ring.BlockInfo{}} })},
		{"ring, gaps", "ring", ringIs(func(s *ring.Status) {
			s.Open.Gaps = []ring.Gap{{From: s.Open.Start + 30, To: s.Open.Start + 60, Why: "kubelet timeout: before an answer"}}
			s.Blocks[0].Start -= 7200
		})},
		{"ring, no samples", "ring", ringIs(func(s *ring.Status) { s.Newest -= 600; s.Open.Last = s.Newest })},
		{"ring, in memory", "ring", ringIs(func(s *ring.Status) {
			s.State, s.Error, s.Unstored = "memory", "open the ring in /var/lib/rollcall: no space left on device", 7
			s.Fault = ring.NoSpace
			s.Blocks = []ring.BlockInfo{}
		})},
		{"roster", "roster", nil},
		{"roster, alone", "roster", rosterIs(func() members { return members{alive: []roster.Member{member("node-1", identity.Agent, 1)}} })},
		{"roster, aggregator gone", "roster", rosterIs(func() members {
			return members{
				alive: []roster.Member{member("node-1", identity.Agent, 1)},
				dead: []roster.Departure{
					{Member: member("node-2", identity.Agent, 2), At: ago(time.Minute)},
					{Member: member("rollcall-aggregator-0", identity.Aggregator, 3), At: ago(2 * time.Minute)},
				},
				left: []roster.Departure{{Member: member("rollcall-aggregator-1", identity.Aggregator, 4), At: ago(time.Hour)}},
			}
		})},
		{"config", "config", nil},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pages := healthy()
				if c.change != nil {
					c.change(&pages)
				}
				got := ask(t, pages, c.page)
				var answer struct{ Problems []string }
				if err := json.Unmarshal([]byte(got), &answer); err != nil || answer.Problems == nil {
					t.Errorf("%v, problems %v", err, answer.Problems)
				}
				golden.Compare(t, strings.NewReplacer(",", "", " ", "_").Replace("debug "+c.name+".json"), got)
			})
		})
	}
}

func ask(t *testing.T, p Pages, page string) string {
	t.Helper()
	w := httptest.NewRecorder()
	Debug(p).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/debug/"+page, nil))
	if w.Code != http.StatusOK {
		t.Errorf("%d: %s", w.Code, w.Body)
	}
	return w.Body.String()
}

func TestSummaryVerdict(t *testing.T) {
	ok := kubelet.Response{Status: 200}
	for name, c := range map[string]struct {
		err    error
		answer kubelet.Response
		want   string // what the verdict has, in this order, split by |
	}{
		"unreachable":   {&kubelet.Error{Kind: kubelet.Unreachable, Err: errors.New("nothing listens")}, kubelet.Response{}, "cannot be reached since 1999-12-31T23:59:00Z, 1 slot in a row: nothing listens."},
		"timeout":       {&kubelet.Error{Kind: kubelet.Timeout, Err: errors.New("before an answer")}, kubelet.Response{}, "does not respond in time"},
		"no token":      {&kubelet.Error{Kind: kubelet.Unauthorized, Err: errors.New("read the token")}, kubelet.Response{}, "no credentials|read the token|mounted"},
		"unauthorized":  {&kubelet.Error{Kind: kubelet.Unauthorized, Status: 401, Err: errors.New("x")}, kubelet.Response{Status: 401}, "(401)"},
		"fails":         {&kubelet.Error{Kind: kubelet.Failed, Status: 500, Err: errors.New("x")}, kubelet.Response{Status: 500}, "fails (500)"},
		"light works":   {fmt.Errorf("%w: %w", sampler.ErrLightOnly, &kubelet.Error{Kind: kubelet.Timeout, Err: errors.New("x")}), ok, "Only CPU and memory|the full form fails|x"},
		"malformed":     {&kubelet.Error{Kind: kubelet.Malformed, Status: 200, Err: errors.New("x")}, ok, "is not a summary|x|body below"},
		"truncated":     {&kubelet.Error{Kind: kubelet.Truncated, Status: 200, Err: errors.New("x")}, ok, "is truncated"},
		"too large":     {&kubelet.Error{Kind: kubelet.TooLarge, Status: 200, Err: errors.New("x")}, ok, "too large"},
		"an unknown":    {&kubelet.Error{Kind: kubelet.Canceled, Err: errors.New("x")}, ok, "does not respond"},
		"nothing in it": {errors.New("no measurement"), ok, "is unusable|no measurement"},
	} {
		t.Run(name, func(t *testing.T) {
			now := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
			c.answer.At = now
			got := summaryProblems(sampler.Status{Slot: 1, Err: c.err, Failures: 1, Since: now.Add(-time.Minute), Response: c.answer}, now, 0)
			if len(got) != 1 {
				t.Fatalf("verdict %q", got)
			}
			rest := got[0]
			for part := range strings.SplitSeq(c.want, "|") {
				var found bool
				if _, rest, found = strings.Cut(rest, part); !found {
					t.Errorf("%q lacks %q", got[0], part)
				}
			}
		})
	}
	now := time.Now()
	s := sampler.Status{Slot: 1, Response: kubelet.Response{At: now.Add(-2 * time.Minute)}}
	if got := summaryProblems(s, now, 15*time.Second); len(got) != 1 || !strings.Contains(got[0], "has not queried the kubelet for 2 min") {
		t.Errorf("a sampler that is stuck: %q", got)
	}
}
