package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/agent/holder"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/e2e/bench/kubelets"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A disk is the data directory of an agent that is not running.
type disk struct {
	node   string
	ring   *ring.Ring
	copies *filestore.Store
}

// withDisk opens the data directory of a node, calls use, and closes it.
func (c *cluster) withDisk(node string, use func(disk) error) error {
	dir, log := c.dataDir(node), slog.New(slog.DiscardHandler)
	r := ring.Open(ring.Config{Dir: dir, Node: node, Resolution: resolution, Retention: retention, DiskTimeout: time.Minute}, log, prometheus.NewRegistry())
	s := filestore.Open(filestore.Config{Dir: filepath.Join(dir, "copies"), Node: node, Ring: r, Budget: holder.DefaultBudget, Retention: retention}, log)
	err := use(disk{node, r, s})
	return errors.Join(err, s.Close(), r.Close())
}

// writeGenerations writes the last day of the i-th node and its predecessors. Each had its own
// pods, and the values do not depend on how many there were. The node gets one copy of each
// predecessor, and the aggregator later orders the others.
func (c *cluster) writeGenerations(ctx context.Context, i int, node string) error {
	files, err := c.ca.Issue(identity.Peer{Role: identity.Aggregator, Name: "former-" + node})
	if err != nil {
		return err
	}
	signer, err := identity.Load(files, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		return err
	}
	t := c.historyEnd.Add(-retention)
	next := kubelets.Scrapes(i, c.residents[i*c.pods:(i+1)*c.pods], c.recording, t.Unix())
	live := func(d disk, suffix string) error {
		for end := t.Add(c.lifetime); t.Before(end); t = t.Add(resolution) {
			scrape := next(t.Unix())
			for j := range scrape.Groups[1:] {
				pod := &scrape.Groups[1+j].Pod
				*pod = model.PodRef{Namespace: pod.Namespace, Name: pod.Name + suffix, UID: pod.UID + suffix}
			}
			if err := errors.Join(ctx.Err(), d.ring.Append(t.Unix(), scrape)); err != nil {
				return err
			}
		}
		return nil
	}
	return c.withDisk(node, func(own disk) error {
		for g := range c.generations() - 1 {
			suffix := fmt.Sprint("-", g)
			err := c.withDisk(node+suffix, func(departed disk) error {
				if err := live(departed, suffix); err != nil {
					return err
				}
				return own.fetch(ctx, departed, signer)
			})
			if err != nil {
				return err
			}
		}
		return live(own, "")
	})
}

// fetch stores a copy of another node's history, as a holder does.
func (d disk) fetch(ctx context.Context, from disk, signer *identity.Source) error {
	grant, err := copies.NewGrant(signer, from.node, d.node)
	if err != nil {
		return err
	}
	if err := d.copies.Hold(from.node, grant); err != nil {
		return err
	}
	r, w := io.Pipe()
	want := d.copies.Want(from.node)
	var g errgroup.Group
	g.Go(func() error { return w.CloseWithError(from.copies.Send(ctx, w, from.node, want, false)) })
	err = d.copies.Receive(ctx, from.node, r, nil)
	return errors.Join(err, r.Close(), g.Wait())
}
