package secure

import (
	"crypto/tls"
	"net/http"
	"testing"
	"time"
)

func TestTrustFollowsTheConfigMap(t *testing.T) {
	c := newCluster(t)
	s := run(t, c, nil)
	defer s.stop()
	s.install(t)
	statusFor := func(cert *tls.Certificate) int {
		code, _ := s.ask(t, podsPath, cert, "X-Remote-User: autoscaler")
		return code
	}
	next := newCA(t)
	changed := c.trust()
	changed.Data["requestheader-client-ca-file"] = next.pem()
	changed.Data["requestheader-allowed-names"] = "no JSON"
	changed.Data["client-ca-file"] = "no PEM"
	c.changes <- changed
	for began := time.Now(); statusFor(next.client(t, "front-proxy-client")) != http.StatusOK; {
		if time.Since(began) > time.Minute {
			t.Fatal("the new CA is not trusted")
		}
	}
	for name, q := range map[string]struct {
		cert *tls.Certificate
		want int
	}{
		"the replaced CA":              {c.proxy.client(t, "front-proxy-client"), http.StatusUnauthorized},
		"a name that was not allowed":  {next.client(t, "kubelet"), http.StatusUnauthorized},
		"the last valid CA of clients": {c.clients.client(t, "autoscaler"), http.StatusOK},
	} {
		if got := statusFor(q.cert); got != q.want {
			t.Errorf("%s: got %d, want %d", name, got, q.want)
		}
	}
}
