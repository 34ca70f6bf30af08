package main

import (
	"context"
	"net"
	"sync"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// A gate delays the clients of an aggregator's API while the fleet starts, as the readiness probe does
// in a cluster. Their connections wait in the kernel's backlog.
type gate struct {
	opened chan struct{}
	// open may be called more than once.
	open func()
}

func newGate() *gate {
	opened := make(chan struct{})
	return &gate{opened: opened, open: sync.OnceFunc(func() { close(opened) })}
}

// bind is an aggregator's Config.Bind.
func (g *gate) bind(ctx context.Context, flag, addr string) (net.Listener, error) {
	l, err := obs.Listen(ctx, flag, addr)
	if err != nil || flag != "--listen" {
		return l, err
	}
	return gatedListener{l, g}, nil
}

// A gatedListener accepts no connection until its gate is open.
type gatedListener struct {
	net.Listener
	gate *gate
}

func (l gatedListener) Accept() (net.Conn, error) {
	<-l.gate.opened
	return l.Listener.Accept()
}

// Close also opens the gate, so that a waiting Accept fails.
func (l gatedListener) Close() error {
	defer l.gate.open()
	return l.Listener.Close()
}
