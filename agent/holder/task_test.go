package holder

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

// One connection outlasts the server's write timeout, the end of a block and a renewal.
func TestFollow(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a, b := f.start("a").fill(time.Hour, 0), f.start("b")
		b.mustHold("a", "a")
		b.expect("a", a.periods(), true)
		a.live(10 * time.Minute)
		b.mustHold("a")
		a.live(10 * time.Minute)
		a.sample(time.Now())
		b.expect("a", a.periods(), true)
		if f.dials != 1 {
			t.Errorf("%d connections, want 1", f.dials)
		}
	})
}

func TestFollowingEndsWithTheGrant(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a, renewed, former := f.start("a").fill(time.Minute, 0), f.start("renewed"), f.start("former")
		renewed.mustHold("a", "a")
		former.mustHold("a", "a")
		a.live(copies.FetchFor - time.Minute)
		former.expect("a", a.periods(), true)
		renewed.mustHold("a")
		a.live(3 * time.Minute)
		renewed.expect("a", a.periods(), true)
		if c := former.copyOf("a"); c.Following || c.Followed || c.Periods.Contains(a.periods()) || !strings.Contains(c.Error, "expired") {
			t.Errorf("following %t, periods %v, error %q", c.Following, c.Periods, c.Error)
		}
	})
}

// A new order ends the stream, and the next one may have to wait for long transfers.
func TestWaitingCopyDoesNotFollow(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a, b := f.start("a").fill(time.Hour, 0), f.start("b")
		b.mustHold("a", "a")
		before := a.periods()
		for range maxTransfers {
			b.transfers <- struct{}{}
		}
		b.mustHold("a", "a")
		b.expect("a", before, true)
		a.live(slot)
		if c := b.copyOf("a"); c.Following || c.Followed {
			t.Errorf("following %t and followed %t without a stream", c.Following, c.Followed)
		}
		<-b.transfers
		a.live(slot)
		b.expect("a", a.periods(), true)
	})
}

// A slowConn waits before each write, so that a server can respond to a part of a request.
type slowConn struct{ net.Conn }

func (c slowConn) Write(b []byte) (int, error) {
	time.Sleep(time.Millisecond)
	return c.Conn.Write(b)
}

// The source refuses the request, and closes the connection, before the holder has sent its list of blocks.
func TestEarlyRefusalIsReported(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a, b := f.start("a").fill(20*time.Hour, 0), f.start("b") // The list spans several TLS records.
		b.cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := f.dial(ctx, network, address)
			return slowConn{c}, err
		}
		b.mustHold("a", "a")
		a.live(copies.FetchFor + 2*time.Minute)
		if c := b.copyOf("a"); !strings.Contains(c.Error, "expired") {
			t.Errorf("error %q, want that the grant has expired", c.Error)
		}
	})
}

// In TLS 1.3, the source rejects a certificate after the holder has finished its handshake.
func TestRejectedCertificateIsReported(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		f.start("a").fill(time.Hour, 0)
		b := f.start("b")
		b.cfg.ID = f.stranger(b.cfg.ID.Self())
		b.cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := f.dial(ctx, network, address)
			return slowConn{c}, err
		}
		b.mustHold("a", "a")
		time.Sleep(time.Second)
		if c := b.copyOf("a"); !strings.Contains(c.Error, "remote error: tls: bad certificate") {
			t.Errorf("error %q, want that the certificate was rejected", c.Error)
		}
	})
}

func TestSourceThatNeverReads(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a, b := f.start("a"), f.start("b")
		b.cfg.Dial = func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go func() { _ = tls.Server(server, a.cfg.ID.MemberConfig()).Handshake() }() // The holder reports a failure.
			return client, nil
		}
		b.mustHold("a", "a")
		time.Sleep(stallTimeout - time.Second)
		if c := b.copyOf("a"); c.Error != "" {
			t.Fatalf("error %q before the timeout", c.Error)
		}
		time.Sleep(time.Second)
		if c := b.copyOf("a"); !strings.Contains(c.Error, "timeout") {
			t.Errorf("error %q, want a timeout", c.Error)
		}
	})
}

// A deafConn discards what it receives while deaf is set, as a broken network does.
type deafConn struct {
	net.Conn
	deaf *atomic.Bool
}

func (c deafConn) Read(b []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(b); err != nil || !c.deaf.Load() {
			return n, err
		}
	}
}

func TestSilentSource(t *testing.T) {
	simulate(t, func(_ *testing.T, f *fleet) {
		a, b := f.start("a").fill(time.Hour, 0), f.start("b")
		var deaf atomic.Bool
		b.cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := f.dial(ctx, network, address)
			return deafConn{c, &deaf}, err
		}
		b.mustHold("a", "a")
		before := a.periods()
		deaf.Store(true)
		a.live((silentSlots + 1) * slot)
		b.expect("a", before, false)
		a.live(20 * time.Minute)
		deaf.Store(false)
		a.live(2 * slot)
		b.expect("a", a.periods(), true)
	})
}

func TestDeadHolder(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a, b := f.start("a").fill(time.Hour, 0), f.start("b")
		b.mustHold("a", "a")
		b.cfg.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
		f.change(func() { f.dead["b"] = true })
		a.live(4 * slot)
		if n := len(a.streams.followers()); n != 0 {
			t.Errorf("%d followers, want 0", n)
		}
	})
}

// The first source is gone, and the second has nothing.
func TestRepairAndRestore(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a, b, c := f.start("a").fill(time.Hour, 0), f.start("b"), f.start("c")
		f.start("empty")
		b.mustHold("a", "a")
		old := a.periods()
		a.stop()
		c.mustHold("a", "gone", "empty", "b")
		c.expect("a", old, false)

		time.Sleep(time.Minute)
		a = f.start("a")
		a.live(time.Minute)
		a.mustHold("a", "a", "c")
		a.expect("a", old, false)
		b.expect("a", old.Union(a.periods()), true)
		d := f.start("d")
		d.mustHold("a", "a")
		d.expect("a", old.Union(a.periods()), true)

		time.Sleep(giveUpAfter + time.Minute)
		if left := c.unfinished(); len(left) != 0 {
			t.Errorf("unfinished orders: %v", left)
		}
	})
}

func TestRepeatedOrderFetchesFromNewSource(t *testing.T) {
	simulate(t, func(_ *testing.T, f *fleet) {
		a, b, c := f.start("a").fill(time.Hour, time.Minute), f.start("b"), f.start("c")
		b.mustHold("a", "a")
		old := a.periods()
		a.stop()
		a = f.start("a").fill(slot, 0)
		c.mustHold("a", "a")
		c.mustHold("a", "a", "b")
		c.expect("a", old.Union(a.periods()), true)
	})
}

func TestOrdersSurviveRestart(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a, b := f.start("a").fill(time.Hour, 0), f.start("b")
		if _, err := b.disk.Stat("data/" + ordersFile); err == nil {
			t.Error("orders are saved before there are any")
		}
		b.mustHold("a", "a")
		grant := b.copyOf("a").Grant
		b.stop()
		a.live(time.Minute)
		b = f.startOn("b", b.disk, slot)
		b.expect("a", a.periods(), true)
		if b.copyOf("a").Grant != grant || !b.Managed() {
			t.Error("the grant or the order is lost")
		}
	})
}

func TestFollowedNodesAreLimited(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		h := f.start("holder")
		var orders copies.Orders
		for i := range maxFollowed + 1 {
			name := f.start(fmt.Sprint("node-", i)).fill(slot, 0).name
			orders.Hold = append(orders.Hold, copies.Hold{Node: name, From: []string{name}, Grant: f.grant(name, h.name)})
		}
		h.order(orders)
		following := 0
		for _, c := range h.Report().Copies {
			if c.Following {
				following++
			}
			if len(c.Periods) == 0 || c.Following != (c.Error == "") {
				t.Errorf("%s: periods %v, following %t, error %q", c.Node, c.Periods, c.Following, c.Error)
			}
		}
		if following != maxFollowed {
			t.Errorf("%d followed nodes, want %d", following, maxFollowed)
		}
	})
}

func TestInherit(t *testing.T) {
	simulate(t, func(_ *testing.T, f *fleet) {
		a, gone, old := f.start("a").fill(time.Hour, 0), f.start("gone").fill(time.Hour, 0), f.start("b")
		old.mustHold("gone", "gone")
		departed := gone.periods()
		gone.stop()
		time.Sleep(copies.FetchFor + time.Minute) // its grant is too old for any other holder
		old.mustHold("a", "a")
		next := f.start("b")
		f.must(next.Inherit(f.t.Context(), old.address))
		old.stop()
		a.live(time.Minute)
		next.expect("gone", departed, false)
		next.expect("a", a.periods(), true)
	})
}
