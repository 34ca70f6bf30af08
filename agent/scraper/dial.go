package scraper

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// nextAddressAfter is how long one address of a name may take to accept a connection, if there is a further one.
const nextAddressAfter = 2 * time.Second

// dialerOf returns the function that connects to a target.
func (s *Scraper) dialerOf(of *settings) dialFunc {
	if !of.target.Remote {
		return s.cfg.Dial
	}
	return remoteDialer{cfg: &s.cfg, domain: of.pool.Domain}.dial
}

// A remoteDialer connects only to addresses that [targets.CheckRemoteAddress] accepts. It resolves names itself, so
// that they cannot change between the check and the connection.
type remoteDialer struct {
	cfg    *Config
	domain string // see [targets.Pool.Domain]
}

func (d remoteDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := d.resolve(ctx, host)
	if err != nil {
		return nil, err
	}
	err = fmt.Errorf("%.253s has no address", host)
	for i, ip := range ips {
		timeout := nextAddressAfter
		if i == len(ips)-1 {
			timeout = targets.MaxTimeout
		}
		var conn net.Conn
		conn, err = d.dialIP(ctx, network, ip.Unmap(), port, timeout)
		if err == nil {
			return conn, nil
		}
	}
	return nil, err
}

func (d remoteDialer) resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}
	// Such a name was written for a Prometheus in the monitor's namespace.
	if d.domain != "" && !strings.Contains(host, ".") {
		if ips, err := d.cfg.Lookup(ctx, "ip", host+"."+d.domain); err == nil {
			return ips, nil
		}
	}
	return d.cfg.Lookup(ctx, "ip", host)
}

func (d remoteDialer) dialIP(ctx context.Context, network string, ip netip.Addr, port string, timeout time.Duration) (net.Conn, error) {
	if err := targets.CheckRemoteAddress(ip); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return d.cfg.Dial(ctx, network, net.JoinHostPort(ip.String(), port))
}
