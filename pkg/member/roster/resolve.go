package roster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

// resolveTimeout limits one DNS lookup. The next round of joins follows within seconds.
const resolveTimeout = 5 * time.Second

// resolve returns the distinct addresses of the targets, except this member's own. If
// some targets cannot be resolved, it returns the other addresses with the error.
func (j *joiner) resolve(ctx context.Context, targets []string) ([]netip.AddrPort, error) {
	var found []netip.AddrPort
	var errs []error
	own := map[netip.AddrPort]bool{
		j.cfg.self(): true,
		netip.AddrPortFrom(j.cfg.Bind, uint16(j.cfg.Port)): true,
	}
	for _, target := range targets {
		host, port, err := splitTarget(target, j.cfg.Port)
		if err == nil {
			var addrs []netip.Addr
			addrs, err = j.cfg.lookup(ctx, host)
			for _, addr := range addrs {
				if a := netip.AddrPortFrom(addr.Unmap(), port); !own[a] && !slices.Contains(found, a) {
					found = append(found, a)
				}
			}
		}
		if err != nil {
			j.metrics.joins.WithLabelValues("unresolved").Inc()
			errs = append(errs, err)
		}
	}
	return found, errors.Join(errs...)
}

// Aggregators returns the addresses in Join, which may include this member's. It needs no running roster. If some names
// cannot be resolved, it returns the other addresses with the error.
func (c *Config) Aggregators(ctx context.Context) ([]netip.Addr, error) {
	var found []netip.Addr
	var errs []error
	for _, target := range c.Join {
		host, _, err := splitTarget(target, c.Port)
		if err != nil {
			return nil, err
		}
		addrs, err := c.lookup(ctx, host)
		found = append(found, addrs...)
		errs = append(errs, err)
	}
	return found, errors.Join(errs...)
}

func (c *Config) lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	if addr, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{addr}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	if c.Resolve != nil {
		return c.Resolve(ctx, host)
	}
	// memberlist's own lookup would join every address that it finds, in order.
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// splitTarget parses a host name or an address, with an optional port.
func splitTarget(target string, port int) (host string, _ uint16, _ error) {
	if _, err := netip.ParseAddr(target); err == nil {
		return target, uint16(port), nil
	}
	host, text, err := net.SplitHostPort(target)
	if err != nil {
		host, text = target, strconv.Itoa(port)
	}
	p, err := strconv.ParseUint(text, 10, 16)
	if _, ipErr := netip.ParseAddr(host); err != nil || p == 0 || ipErr != nil && !identity.ValidName(strings.TrimSuffix(host, ".")) {
		return "", 0, fmt.Errorf("join %q: not a host or host:port", target)
	}
	return host, uint16(p), nil
}

func without(addrs []netip.AddrPort, known map[netip.AddrPort]bool) []netip.AddrPort {
	return slices.DeleteFunc(addrs, func(a netip.AddrPort) bool { return known[a] })
}

func only(addrs []netip.AddrPort, known map[netip.AddrPort]bool) []netip.AddrPort {
	return slices.DeleteFunc(addrs, func(a netip.AddrPort) bool { return !known[a] })
}
