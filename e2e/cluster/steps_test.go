package main

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/build"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// A step is one of several subtests that share a cluster.
type step struct {
	name string
	run  func(*fleet)
}

// subtest runs a part of the test as a subtest, to which e reports meanwhile. No other goroutine may use e.
// It returns false if run has ended the subtest with a fatal error.
func (e *env) subtest(name string, run func()) (finished bool) {
	parent := e.T
	defer func() { e.T = parent }()
	parent.Run(name, func(t *testing.T) {
		e.T = t
		run()
		finished = true
	})
	return finished
}

// together runs steps that mostly wait, all at once. Parallel subtests would run only as many at a time as
// there are cores.
func (f *fleet) together(steps ...step) {
	var running sync.WaitGroup
	for _, s := range steps {
		running.Go(func() {
			f.Run(s.name, func(t *testing.T) { s.run(&fleet{&env{T: t, c: f.c}, f.service}) })
		})
	}
	running.Wait()
}

// inTurn runs steps on a new cluster, which has images of Rollcall with these tags. If the step
// "deploy" fails, the test ends. After any other failure it goes on, if the cluster can be repaired.
func inTurn(t *testing.T, tags []string, steps []step) {
	c := startCluster(t, cluster.Config{Nodes: 3, Images: build.Choice{Tags: tags}}, rollcall, "shop", board)
	f := &fleet{env: &env{T: t, c: c}}
	for i, s := range steps {
		passed := t.Run(s.name, func(t *testing.T) { s.run(&fleet{&env{T: t, c: c}, f.service}) })
		switch {
		case s.name == "deploy" && !passed:
			return
		case s.name == "deploy":
			f.service = f.address()
		case !passed && f.service != "" && i < len(steps)-1:
			f.repair()
			f.complete("all nodes respond after a failed step", time.Now())
		}
	}
}

// repair ends the faults that a failed step may have left, and waits until all nodes are ready.
// It ends the test if they are not.
func (e *env) repair() {
	e.Helper()
	ctx, cancel := context.WithTimeout(e.Context(), patience)
	defer cancel()
	err := e.c.StartAPIServer(ctx)
	for _, n := range e.c.Nodes {
		err = errors.Join(err, n.HealNetwork(ctx), n.StartKubelet(ctx))
	}
	if err != nil {
		e.Fatalf("repair the cluster after a failed step: %v", err)
	}
	e.believed(e.c.Nodes...)
}
