package simulated

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

// moveChanges starts the expiry, the delivery and the handover of a recorder's logs.
func (a *aggregator) moveChanges(ctx context.Context, running *sync.WaitGroup, recorder *changelog.Recorder, agents changelog.Agents, reg prometheus.Registerer) {
	age := func() time.Duration { return retention }
	sender := changelog.NewSender(changelog.SenderConfig{Recorder: recorder, Agents: agents, Members: a.watch, Retention: age}, changelog.NewMetrics(recorder, reg), silent)

	issued, err := a.fleet.authority.IssueInMemory(identity.Peer{Role: identity.Aggregator, Name: "aggregator"})
	if err != nil {
		a.fleet.t.Fatal(err)
	}
	all := slices.Clone(a.fleet.all)
	handover := changelog.NewHandover(changelog.HandoverConfig{
		Recorder: recorder,
		Peers: func() (peers []roster.Member, _ error) {
			for i, other := range all {
				if other != a && other.handover.Load() != nil {
					peers = append(peers, roster.Member{Name: strconv.Itoa(i), PeerPort: 1})
				}
			}
			return peers, nil
		},
		Get: func(ctx context.Context, m roster.Member, path string) (*http.Response, error) {
			i, _ := strconv.Atoi(m.Name)
			other := all[i].handover.Load()
			if other == nil {
				return nil, errors.New("connection refused")
			}
			w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil)
			r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{issued.Leaf}}
			other.ServeHTTP(w, r)
			return w.Result(), nil
		},
	}, silent)
	a.handover.Store(handover)
	running.Go(func() { recorder.Run(ctx, age) })
	running.Go(func() { handover.Run(ctx) })
	running.Go(func() { sender.Run(ctx) })
}
