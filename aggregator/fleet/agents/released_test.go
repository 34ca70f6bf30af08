package agents

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Agents of the released version, which are recordings here, are asked so that they
// answer, and what they answer is understood as it was then.
func TestReleasedAgents(t *testing.T) { released.Each(t, testReleasedAgents) }

func testReleasedAgents(t *testing.T, version released.Version) {
	f := newFleet(t)
	agent := &releasedAgent{exchanges: version.Exchanges(t)}
	config := f.agentTLS(released.Node)
	f.listen(func(c net.Conn) { agent.serve(tls.Server(c, config)) })
	at, _ := f.Lookup(identity.Agent, node)
	f.put(released.Node, net.TCPAddrFromAddrPort(agentOf(at.Member).At), roster.Alive)
	client := f.client(Config{})
	api := apiv1.New(apiv1.Config{Resolution: released.Resolution * time.Second, Timeout: time.Minute}, released.Aggregator(client.Select))

	said := slices.Clone(agent.exchanges)
	for i := range said {
		e := &said[i]
		if e.Latest != nil {
			t.Run(fmt.Sprintf("latest %+v", *e.Latest), func(t *testing.T) {
				got, err := client.Latest(t.Context(), released.Node, *e.Latest, nil)
				if e.Request = agent.heard(); !released.Recording() {
					checkLatest(t, got, err, e)
				}
			})
			continue
		}
		t.Run(e.URL, func(t *testing.T) {
			w := httptest.NewRecorder()
			api.ServeHTTP(w, httptest.NewRequest(http.MethodGet, e.URL, nil))
			if released.Recording() {
				e.Request, e.ClientResponse = agent.heard(), w.Body.Bytes()
			} else if m := released.Missing(t, e.ClientResponse, w.Body.Bytes()); m != "" {
				t.Errorf("the answer is not what it was: %s\n%.500s", m, w.Body)
			}
		})
	}
	released.Record(t, "peer.json", said)
}

// checkLatest compares with what the agent has sent.
func checkLatest(t *testing.T, got Latest, err error, e *released.Exchange) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	_, body := e.Answered(t)
	sent, err := released.ReadFrames(body)
	if err != nil {
		t.Fatal(err)
	}
	var pods []PodName
	for _, p := range sent.Pods {
		pods = append(pods, PodName{p[0], p[1]})
	}
	if !reflect.DeepEqual(got.Chunks, sent.Chunks) || !reflect.DeepEqual(got.Pods, pods) || len(got.Chunks) < 3 ||
		got.Resolution != 15*time.Second || got.Retention != time.Hour || got.Unlisted != sent.Unlisted {
		t.Errorf("got %+v, sent was %+v", got, sent)
	}
}

// A releasedAgent answers what one was asked when it was recorded, and refuses
// everything else, as it refuses parameters that it does not know.
type releasedAgent struct {
	exchanges []released.Exchange

	mu  sync.Mutex
	log bytes.Buffer
}

// heard returns what the agent was asked since the last call.
func (a *releasedAgent) heard() []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	defer a.log.Reset()
	return bytes.Clone(a.log.Bytes())
}

func (a *releasedAgent) serve(c net.Conn) {
	var request bytes.Buffer
	in := bufio.NewReader(io.TeeReader(c, &request))
	for {
		r, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		a.mu.Lock()
		_, _ = request.WriteTo(&a.log) // to memory
		a.mu.Unlock()
		if _, err := c.Write(a.answer(r)); err != nil {
			return
		}
	}
}

func (a *releasedAgent) answer(r *http.Request) []byte {
	for _, e := range a.exchanges {
		asked, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(e.Request)))
		if err == nil && asked.Method == r.Method && sameQuestion(asked.URL, r.URL) && e.Answer != nil {
			return e.Answer
		}
	}
	const why = "no released agent was asked like this"
	return fmt.Appendf(nil, "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s", len(why), why)
}

func sameQuestion(a, b *url.URL) bool {
	return a.Path == b.Path && reflect.DeepEqual(a.Query(), b.Query())
}

// Agents of the released version have neither volumes nor metrics of model.Extended. Whoever
// asks for them gets the rest, and that is no fault.
func TestReleasedAgentsWithoutLater(t *testing.T) {
	f := newFleet(t)
	agent := &releasedAgent{exchanges: released.First.Exchanges(t)}
	config := f.agentTLS(released.Node)
	f.listen(func(c net.Conn) { agent.serve(tls.Server(c, config)) })
	at, _ := f.Lookup(identity.Agent, node)
	f.put(released.Node, net.TCPAddrFromAddrPort(agentOf(at.Member).At), roster.Alive)
	client := f.client(Config{})

	compared := 0
	for _, e := range agent.exchanges {
		asked, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(e.Request)))
		if err != nil || asked.URL.Path != wire.ChunksPath {
			continue
		}
		q, err := wire.ParseQuery(asked.URL.Query())
		if err != nil {
			t.Fatal(err)
		}
		want, err := client.Select(t.Context(), released.Node, q, nil)
		if err != nil {
			t.Fatal(err)
		}
		q.Metrics |= model.Extended
		if got, err := client.Select(t.Context(), released.Node, q, nil); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s with later metrics: %+v, %v; want %+v", asked.URL, got, err, want)
		}
		compared += len(want.Chunks)
	}
	if compared == 0 {
		t.Error("there was nothing to compare")
	}

	for _, q := range []model.Query{
		{Pods: true, Metrics: model.MetricsOf(model.NetworkRxErrors, model.Measured), To: released.Begin},
		{Pods: true, Volumes: true, Metrics: model.MetricsOf(model.FSUsed), To: released.Begin},
	} {
		if got, err := client.Select(t.Context(), released.Node, q, nil); err != nil || got.Chunks != nil {
			t.Errorf("%+v: %+v, %v; want nothing", q, got, err)
		}
	}
	volumes := labelledtest.OfSummary("kubelet_volume_stats_used_bytes", released.Begin*1000)
	_, err := client.Series(t.Context(), released.Node, &eval.Request{Operations: []eval.Operation{volumes}}, nil, nil,
		func(_ int, records [][]byte) error { return fmt.Errorf("groups %x", records) })
	if err != nil {
		t.Error(err)
	}
}
