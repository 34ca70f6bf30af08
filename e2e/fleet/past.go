package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	seriesstore "github.com/rollcall-metrics/rollcall/agent/series"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// fullEvery is the interval at which agents request network and storage, in slots.
const fullEvery = 4

// A disk is the data directory of an agent that has not started. It is in memory, because a ring
// syncs each slot.
type disk struct {
	node   *node
	fs     vfs.FS
	ring   *ring.Ring
	copies *filestore.Store
	// ownSeries has the blocks of the labelled series.
	ownSeries *filestore.Store
}

// writePast writes the story's history into the data directories. The node that has died gets none:
// other nodes get copies of its history.
func (f *Fleet) writePast(ctx context.Context) (err error) {
	for _, n := range f.nodes {
		if _, err := os.Stat(n.cfg.DataDir); err == nil {
			return fmt.Errorf("--story writes its own history, but %s exists; delete it, or choose another --data", n.cfg.DataDir)
		}
	}
	var living, dead []disk
	var g errgroup.Group
	for _, n := range f.nodes {
		d := openDisk(n)
		if n.removed.Load() == 0 {
			living = append(living, d)
		} else {
			dead = append(dead, d)
		}
		g.Go(func() error { return d.write(ctx, f) })
	}
	err = g.Wait()
	for _, from := range dead {
		for _, holder := range living[:min(f.cfg.Copies, len(living))] {
			if err == nil {
				err = holder.fetch(ctx, from, f.aggregators[0].cfg.Identity)
			}
		}
		err = errors.Join(err, from.close())
	}
	for _, d := range living {
		if err = errors.Join(err, d.close()); err == nil {
			_, err = vfs.Clone(d.fs, vfs.Default, d.node.cfg.DataDir, d.node.cfg.DataDir)
		}
	}
	return errors.Join(err, f.seedRegister(dead))
}

// seedRegister writes the register that aggregators would have kept since the story began.
func (f *Fleet) seedRegister(dead []disk) error {
	var departed []*register.Node
	for _, d := range dead {
		n, is := d.node, d.node.role.Object(f.story.Begin).Node
		departed = append(departed, &register.Node{
			Name: n.name, Address: n.addr.String(), Periods: period.Of(n.past(f.story.Begin)), Retention: int64(n.cfg.Duration.Seconds()), Copied: true,
			Machine: &register.Machine{
				Zone: n.facts.Zone, System: "Linux", Kernel: is.Kernel, OS: is.OS, Arch: is.Arch, Runtime: is.Runtime, Kubelet: is.Kubelet,
				Capacity: amounts(is.Capacity), Allocatable: amounts(is.Allocatable),
			},
		})
	}
	return register.Seed(context.Background(), &f.register, f.story.Begin, departed)
}

// past returns the slots of a story's node until its agent takes over, or until it dies.
func (n *node) past(begin int64) period.Period {
	p := period.Period{From: max(begin, n.role.Created+storySlot), To: n.replayFrom}
	if n.role.Died != 0 {
		p.To = n.role.Died + storySlot
	}
	return p
}

func openDisk(n *node) disk {
	d, c := disk{node: n, fs: vfs.NewMem()}, &n.cfg
	d.ring = ring.Open(ring.Config{Dir: c.DataDir, FS: d.fs, Node: n.name, Resolution: c.Resolution, Retention: c.Duration, DiskTimeout: time.Minute}, n.log, prometheus.NewRegistry())
	d.ownSeries = filestore.Open(filestore.Config{
		Dir: filepath.Join(c.DataDir, "series"), FS: d.fs, Node: n.name, Ring: d.ring, Budget: seriesstore.DefaultBudget, Retention: c.Duration, Kind: filestore.KindSeries,
	}, n.log)
	d.copies = filestore.Open(filestore.Config{
		Dir: filepath.Join(c.DataDir, "copies"), FS: d.fs, Node: n.name, Ring: d.ring, Budget: c.MaxCopiesDisk, Retention: c.Duration, Own: []*filestore.Store{d.ownSeries},
	}, n.log)
	return d
}

func (d disk) close() error {
	return errors.Join(d.copies.Close(), d.ownSeries.Close(), d.ring.Close())
}

// write appends the node's past.
func (d disk) write(ctx context.Context, f *Fleet) error {
	n, past := d.node, d.node.past(f.story.Begin)
	for slot := past.From; slot < past.To; slot += storySlot {
		full := slot/storySlot%fullEvery == 0
		if err := errors.Join(ctx.Err(), d.ring.Append(slot, n.role.Scrape(slot, full))); err != nil {
			return fmt.Errorf("%s: write slot %d: %w", n.name, slot, err)
		}
		n.kubelet.MarkServed(slot, full)
		f.replayed.Add(1)
	}
	if n.role.Died == 0 {
		// The agent reads its sources as soon as it takes over, so that interval is its own.
		past.To = model.SlotOf(time.Unix(past.To, 0), storyInterval)
	}
	return d.writeSeries(ctx, past)
}

// fetch stores a copy of another node's history, as a holder does with an aggregator's grant.
func (d disk) fetch(ctx context.Context, from disk, aggregator identity.Files) error {
	signer, err := identity.Load(aggregator, d.node.log, prometheus.NewRegistry())
	if err != nil {
		return err
	}
	name := from.node.name
	grant, err := copies.NewGrant(signer, name, d.node.name)
	if err != nil {
		return err
	}
	if err := d.copies.Hold(name, grant); err != nil {
		return fmt.Errorf("%s: hold a copy of %s: %w", d.node.name, name, err)
	}
	r, w := io.Pipe()
	want := d.copies.Want(name)
	var g errgroup.Group
	g.Go(func() error { return w.CloseWithError(from.copies.Send(ctx, w, name, want, false)) })
	err = d.copies.Receive(ctx, name, r, nil)
	return errors.Join(err, r.Close(), g.Wait())
}
