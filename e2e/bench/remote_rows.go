package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/e2e/bench/child"
	"github.com/rollcall-metrics/rollcall/e2e/bench/job"
	"github.com/rollcall-metrics/rollcall/e2e/bench/meter"
	"github.com/rollcall-metrics/rollcall/e2e/bench/report"
)

// remote measures remote write: of an agent that keeps up, and of one that has a day to send.
func (b *bench) remote(ctx context.Context) error {
	if b.cfg.Pace == 0 {
		b.Skip("remote", "skipped: --pace 0")
		return nil
	}
	return errors.Join(
		b.sending(ctx, "remote/", func(name string, flags ...string) (*agentProcess, error) {
			return b.startAgentIn(ctx, name, b.path(name), job.Resolution, nil, flags...)
		}),
		b.sending(ctx, "remote/history-", func(name string, flags ...string) (*agentProcess, error) {
			return b.startAgent(ctx, name+"-history", job.Resolution, nil, flags...)
		}))
}

// sending watches two agents, of which one sends to a store, and sets the rows with a prefix.
func (b *bench) sending(ctx context.Context, rows string, start func(name string, flags ...string) (*agentProcess, error)) (err error) {
	var requests atomic.Int64
	store := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err == nil {
			requests.Add(1)
		}
		w.Header().Set("X-Prometheus-Remote-Write-Samples-Written", "1")
		w.WriteHeader(http.StatusNoContent)
	}))
	store.TLS = &tls.Config{Certificates: []tls.Certificate{b.site.server}, MinVersion: tls.VersionTLS12}
	store.StartTLS()
	defer store.Close()

	var agents [2]*agentProcess
	if agents[0], err = start("silent"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, agents[0].end()) }()
	if agents[1], err = start("sending", "--remote-write-url", store.URL, "--remote-write-ca-file", b.site.authority.CA()); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, agents[1].end()) }()
	if err := child.Wait(ctx, 2*job.Resolution); err != nil { // for the first request, with its handshake
		return err
	}

	requests.Store(0)
	var cpu, resident [2]float64
	var g errgroup.Group
	for i, a := range agents {
		g.Go(func() (err error) {
			if cpu[i], err = a.CPUDuring(ctx, b.cfg.Pace); err != nil {
				return err
			}
			r, err := meter.ResidentOf(a.PID())
			resident[i] = r.All
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if requests.Load() < int64(b.cfg.Pace/job.Resolution)-1 {
		return fmt.Errorf("the store got only %d requests in %v", requests.Load(), b.cfg.Pace)
	}
	b.Set(rows+"cpu", cpu[1]-cpu[0], "%d requests in %v; an agent that sends nothing took %s meanwhile", requests.Load(), b.cfg.Pace, report.Number(cpu[0]))
	b.Set(rows+"resident", resident[1]-resident[0], "an agent that sends nothing has %.1f", resident[0])
	return nil
}
