package obs

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"
)

// minKeepAlive and maxKeepAlive bound the idle time before a connection is
// probed.
const minKeepAlive, maxKeepAlive = time.Minute, 2 * time.Minute

// KeepAlive returns a TCP keep-alive configuration with a random idle time.
//
// Without that jitter, 5000 connections that were used together would be probed
// together. That is more packets than the kernel queues for a virtual interface
// (net.core.netdev_max_backlog, 1000). The same probes would be dropped each
// time, until the kernel closed their connections.
func KeepAlive() net.KeepAliveConfig {
	idle := minKeepAlive + rand.N(maxKeepAlive-minKeepAlive)
	return net.KeepAliveConfig{Enable: true, Idle: idle.Round(time.Second)}
}

// Listen listens on addr, a TCP "host:port" from the named flag ("--listen").
// Port 0 selects a free port. All connections share one [KeepAlive]
// configuration. The caller must close the listener or pass it to [Serve].
//
// An error is one line with the flag, the address, the cause and a remedy. It
// wraps the system's error.
func Listen(ctx context.Context, flagName, addr string) (net.Listener, error) {
	lc := net.ListenConfig{KeepAliveConfig: KeepAlive()}
	l, err := lc.Listen(ctx, "tcp", addr)
	if err == nil {
		return l, nil
	}
	// A net.OpError would repeat the address.
	if op := (*net.OpError)(nil); errors.As(err, &op) {
		err = op.Err
	}
	return nil, fmt.Errorf("%s %s: %w%s", dashed(flagName), addr, err, remedy(err))
}

// remedy returns the usual fix for an error from Listen, or "".
func remedy(err error) string {
	var (
		badAddr *net.AddrError
		dns     *net.DNSError
	)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return "; another process has this port (ss -ltnp shows which): stop it, or choose another port"
	case errors.Is(err, syscall.EACCES):
		return "; ports below 1024 need CAP_NET_BIND_SERVICE: choose a higher one"
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return "; this host does not have that address: choose one of its own, or leave the host out for all of them"
	case errors.As(err, &badAddr):
		return "; want host:port, like 127.0.0.1:8000 or :8000"
	case errors.As(err, &dns):
		return "; want an IP address of this host, or a name or port that it can look up"
	}
	return ""
}

// RequireLoopback returns an error that names the flag if addr, a "host:port",
// is reachable from other hosts. The debug listeners have no authentication, so
// only loopback is safe for them. The permission for kubectl port-forward then
// controls access.
func RequireLoopback(flagName, addr string) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		if a, ok := errors.AsType[*net.AddrError](err); ok {
			err = errors.New(a.Err) // without the address, which would be repeated
		}
		return fmt.Errorf("%s %s: %w; want host:port, like 127.0.0.1:9811", dashed(flagName), addr, err)
	}
	if host == "localhost" {
		return nil
	}
	// Other names are rejected without a lookup, because DNS could return any
	// address.
	if ip, err := netip.ParseAddr(host); err == nil && ip.Unmap().IsLoopback() {
		return nil
	}
	return fmt.Errorf("%s %s: not a loopback address, and this listener has no authentication; want 127.0.0.1, [::1] or localhost", dashed(flagName), addr)
}

// dashed returns a flag's name with exactly two leading dashes.
func dashed(flagName string) string { return "--" + strings.TrimLeft(flagName, "-") }
