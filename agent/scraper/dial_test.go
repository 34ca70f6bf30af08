package scraper

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestRemoteAddressesAreCheckedAfterResolving(t *testing.T) {
	names := map[string]string{
		"db.example": "192.0.2.1", "blackbox.monitoring.svc": "192.0.2.2", "blackbox": "192.0.2.3", "vm": "192.0.2.4",
		"localhost": "127.0.0.1 ::1", "mapped.example": "::ffff:127.0.0.1", "link.example": "169.254.1.1 fe80::1%eth0",
		"any.example": "0.0.0.0 ::", "mixed.example": "127.0.0.1 192.0.2.5 2001:db8::1",
	}
	for host, want := range map[string]string{
		"192.0.2.9": "192.0.2.9:80", "db.example": "192.0.2.1:80", "blackbox": "192.0.2.2:80", "vm": "192.0.2.4:80",
		"mixed.example": "192.0.2.5:80 [2001:db8::1]:80",
		"127.0.0.2":     "", "[::1]": "", "localhost": "", "mapped.example": "", "link.example": "", "any.example": "",
	} {
		var dialed []string
		cfg := Config{
			Dial: func(_ context.Context, _, address string) (net.Conn, error) {
				dialed = append(dialed, address)
				return nil, errors.New("connection refused")
			},
			Lookup: func(_ context.Context, _, name string) (ips []netip.Addr, _ error) {
				if names[name] == "" {
					return nil, errors.New("no such host")
				}
				for ip := range strings.FieldsSeq(names[name]) {
					ips = append(ips, netip.MustParseAddr(ip))
				}
				return ips, nil
			},
		}
		s := &Scraper{cfg: cfg}
		of := &settings{labeler: labeler{target: &targets.Target{Remote: true}, pool: &targets.Pool{Domain: "monitoring.svc"}}}
		_, err := s.dialerOf(of)(t.Context(), "tcp", host+":80")
		isRefused := strings.Contains(fmt.Sprint(err), "loopback")
		if strings.Join(dialed, " ") != want || isRefused != (want == "") {
			t.Errorf("%s: dialed %q with %v, want %q", host, dialed, err, want)
		}
	}
}
