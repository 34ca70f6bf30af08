package identity

import (
	"crypto/x509"
	"net"
	"testing"
	"time"
)

// A client may use the anchor for other servers too, such as the issuer of its tokens.
func TestAnchorIsOnlyForServices(t *testing.T) {
	from, to := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	anchor, err := NewAnchor("anchor", from, to)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(anchor.Cert)
	for host, want := range map[string]bool{"api.rollcall.svc": true, "login.example.com": false, "10.0.0.1": false, "fd00::1": false} {
		setHost := func(c *x509.Certificate) {
			if ip := net.ParseIP(host); ip != nil {
				c.IPAddresses = []net.IP{ip}
				return
			}
			c.DNSNames = []string{host}
		}
		cert, err := anchor.Issue(Peer{Role: Aggregator, Name: "a"}, anchor.Cert.PublicKey, from, to, setHost)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := cert.Verify(x509.VerifyOptions{Roots: roots, DNSName: host}); (err == nil) != want {
			t.Errorf("%s: got the error %v, want acceptance: %t", host, err, want)
		}
	}
}
