package changelog

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// serveTo writes the response of an aggregator to a client with a role, or without a certificate.
func serveTo(w http.ResponseWriter, from *Recorder, role identity.Role) {
	r := httptest.NewRequest(http.MethodGet, HandoverPath, nil)
	if r.TLS = new(tls.ConnectionState); role != "" {
		r.TLS.PeerCertificates = []*x509.Certificate{{URIs: []*url.URL{identity.Peer{Role: role, Name: "client"}.URI()}}}
	}
	NewHandover(HandoverConfig{Recorder: from}, nil).ServeHTTP(w, r)
}

func request(from *Recorder, role identity.Role) *http.Response {
	w := httptest.NewRecorder()
	serveTo(w, from, role)
	return w.Result()
}

// newHandover returns a handover from one recorder to another.
func newHandover(to, from *Recorder) *Handover {
	return NewHandover(HandoverConfig{
		Recorder: to,
		Peers:    func() ([]roster.Member, error) { return []roster.Member{{Name: "old", PeerPort: 1}}, nil },
		Get: func(context.Context, roster.Member, string) (*http.Response, error) {
			return request(from, identity.Aggregator), nil
		},
	}, slog.New(slog.DiscardHandler))
}

// earlier returns a recorder that has run for 20 s.
func earlier(cfg Config) *Recorder {
	r := watching(cfg, pod("last", "dead", "Running", 1), pod("p", "a", "Pending", 2), pod("waiting", "", "Pending", 3))
	r.Replace(state.KindDeployment, []Change{resource(state.KindDeployment, "web", "1", 4)})
	time.Sleep(10 * time.Second)
	r.Record(deleted(pod("last", "", "", 5)))
	r.Record(pod("p", "a", "Running", 6))
	r.Record(resource(state.KindDeployment, "web", "2", 7))
	r.SetStatus(state.KindDeployment, Status{Failing: "timeout"})
	for i := range partSize + 1 {
		r.AddEvent(state.Event{UID: strconv.Itoa(i), Object: state.Ref{Kind: "Service", Name: strconv.Itoa(i)}})
	}
	time.Sleep(10 * time.Second)
	return r
}

func TestHandover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := earlier(Config{})
		r := watching(Config{}, pod("p", "a", "Running", 8)) // The old one has yet to see that waiting is gone.
		h := newHandover(r, old)
		go h.Run(t.Context())
		time.Sleep(2500 * time.Millisecond)
		if h.Ready() == nil {
			t.Error("ready before Deployments are listed")
		}
		r.Replace(state.KindDeployment, []Change{resource(state.KindDeployment, "web", "3", 9)})
		time.Sleep(time.Second)
		if err := h.Ready(); err != nil {
			t.Fatal(err)
		}
		next := watching(Config{}, pod("p", "a", "Running", 8))
		next.Replace(state.KindDeployment, []Change{resource(state.KindDeployment, "web", "3", 9)})
		newHandover(next, r).Run(t.Context())
		for _, r := range []*Recorder{r, next} {
			expect(t, "dead node", r.NodeLog("dead", nil), "[0,24) last: Running@0 end@10")
			expect(t, "live node", r.NodeLog("a", nil), "[0,24) p: Pending@0 Running@10")
			expect(t, "unscheduled", kindLog(r, state.KindPod), "[0,24) waiting: Pending@0 end@20")
			l, gaps := r.KindLog(state.KindDeployment, nil)
			expect(t, "Deployments", l, "[0,24) web: 1@0 2@10 3@22")
			if !strings.HasPrefix(showGaps(gaps), "[10,22) true") || len(gaps) != 1 {
				t.Errorf("the gaps are %s", showGaps(gaps))
			}
			if n := len(kindLog(r, state.KindEvent).Events); n != partSize+1 {
				t.Errorf("%d events", n)
			}
			checkSizes(t, r)
		}
	})
}

func TestHandoverBeforeTheFirstList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, r := earlier(Config{}), New(Config{})
		h := newHandover(r, old)
		go h.Run(t.Context())
		time.Sleep(readyWait)
		if err := h.Ready(); err != nil {
			t.Error(err)
		}
		time.Sleep(listWait)
		r.Replace(state.KindPod, nil)
		expect(t, "node", r.NodeLog("a", nil), "[0,141)[170,171) p: Pending@0 Running@10 end@170")
	})
}

func TestReadinessWaitsAfterALongList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, r := earlier(Config{}), New(Config{})
		h := newHandover(r, old)
		go h.Run(t.Context())
		time.Sleep(2 * readyWait)
		r.Replace(state.KindPod, nil)
		if h.Ready() == nil {
			t.Error("ready before the handover")
		}
		time.Sleep(readyWait)
		if err := h.Ready(); err != nil {
			t.Error(err)
		}
	})
}

func TestFailedHandoverClaimsNothing(t *testing.T) {
	type get func(context.Context, *Recorder) (*http.Response, error)
	body := func(change func(string) string) get {
		return func(_ context.Context, old *Recorder) (*http.Response, error) {
			resp := request(old, identity.Aggregator)
			b, err := io.ReadAll(resp.Body)
			resp.Body = io.NopCloser(strings.NewReader(change(string(b))))
			return resp, err
		}
	}
	whole := body(func(s string) string { return s })
	for name, c := range map[string]struct {
		cfg Config
		get get
		err string
	}{
		"off":              {Config{Off: true}, whole, ""},
		"fewer namespaces": {Config{Namespaces: []string{"shop"}}, whole, "--namespaces"},
		"truncated":        {Config{}, body(func(s string) string { return s[:strings.Index(s, `{"node":"dead"`)] }), "EOF"},
		"invalid":          {Config{}, body(func(s string) string { return strings.ReplaceAll(s, `"spec"`, `"other"`) }), "incomplete"},
		"release": {Config{}, func(context.Context, *Recorder) (*http.Response, error) {
			return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody}, nil
		}, ""},
		"hanging": {Config{}, func(ctx context.Context, _ *Recorder) (*http.Response, error) {
			<-ctx.Done()
			return nil, context.Cause(ctx)
		}, "sent nothing"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				old, r := earlier(c.cfg), watching(Config{})
				r.Replace(state.KindDeployment, nil)
				h := newHandover(r, old)
				h.cfg.Get = func(ctx context.Context, _ roster.Member, _ string) (*http.Response, error) { return c.get(ctx, old) }
				go h.Run(t.Context())
				time.Sleep(stallTimeout + time.Second)
				if err := h.Ready(); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Minute)
				expect(t, "dead node", r.NodeLog("dead", nil), "[20,87)")
				var p page
				if h.describe(&p); p.Handover.From != "" || (c.err == "") != (p.Problems == nil) || !strings.Contains(p.Handover.Err, c.err) {
					t.Errorf("the status is %+v, want the error %q", p.Handover, c.err)
				}
			})
		})
	}
}

func TestHandoverIsForAggregatorsOnly(t *testing.T) {
	for _, role := range []identity.Role{"", identity.Agent} {
		if resp := request(New(Config{}), role); resp.StatusCode != http.StatusForbidden {
			t.Errorf("role %q: %s", role, resp.Status)
		}
	}
}
