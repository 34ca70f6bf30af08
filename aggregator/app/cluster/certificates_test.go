package cluster

import (
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/pki/authority"
	"github.com/rollcall-metrics/rollcall/aggregator/pki/usercert"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
)

func TestCertificateForName(t *testing.T) {
	const (
		service  = "rollcall-metrics-api.rollcall.svc"
		fullName = service + ".cluster.local"
	)
	log := slog.New(slog.DiscardHandler)
	ca, err := identitytest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	member, err := ca.Issue(identity.Peer{Role: identity.Aggregator, Name: "a"})
	if err != nil {
		t.Fatal(err)
	}
	id, err := identity.Load(member, log, prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	user, err := ca.IssueServer(fullName)
	if err != nil {
		t.Fatal(err)
	}
	secret := t.TempDir()
	for name, path := range map[string]string{"tls.crt": user.Cert, "tls.key": user.Key} {
		if err := os.Symlink(path, filepath.Join(secret, name)); err != nil {
			t.Fatal(err)
		}
	}
	for name, tt := range map[string]struct {
		dir, serverName string
		isUsers         bool
		problems        int
	}{
		"no flag":                    {"", fullName, false, 0},
		"the API server":             {secret, service, false, 0},
		"the user's name":            {secret, fullName, true, 0},
		"an address":                 {secret, "", true, 0},
		"the API server, no Secret":  {t.TempDir(), service, false, 1},
		"the user's name, no Secret": {t.TempDir(), fullName, false, 1},
	} {
		t.Run(name, func(t *testing.T) {
			flags := &Config{service: "rollcall-metrics-api", namespace: "rollcall", certDir: tt.dir}
			c := &connection{flags: flags, env: app.Env{Identity: id, Log: log}}
			certs := c.newCertificates(new(app.Services))
			cert, err := certs.forName(tt.serverName)
			if err != nil {
				t.Fatal(err)
			}
			if isUsers := cert.Leaf.VerifyHostname(fullName) == nil; isUsers != tt.isUsers {
				t.Errorf("got the user's certificate: %v", isUsers)
			}
			if problems := certs.problems(); len(problems) != tt.problems {
				t.Errorf("problems %q", problems)
			}
		})
	}
}

func TestSeriesOfCertificates(t *testing.T) {
	missing := usercert.Open(t.TempDir(), "", slog.New(slog.DiscardHandler))
	for name, tt := range map[string]struct {
		deadlines authority.Deadlines
		user      *usercert.Dir
		want      map[string]float64
	}{
		"nothing is due": {},
		"no Secret":      {user: missing, want: map[string]float64{`{__name__="rollcall_certificate_unusable"}`: 1}},
		"both are due": {deadlines: authority.Deadlines{YearlyCA: time.Unix(1, 0), Anchor: time.Unix(2, 0)}, want: map[string]float64{
			`{__name__="rollcall_certificate_deadline_timestamp_seconds", certificate="ca"}`:     1,
			`{__name__="rollcall_certificate_deadline_timestamp_seconds", certificate="anchor"}`: 2,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			certs := certificates{deadlines: func() authority.Deadlines { return tt.deadlines }, user: tt.user}
			got := map[string]float64{}
			certs.supply(func(l labels.Labels, v float64) { got[l.String()] = v })
			if !maps.Equal(got, tt.want) {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}
