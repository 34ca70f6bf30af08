package enrol

import (
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

func TestRestartWithoutEnrolment(t *testing.T) {
	expire := func(t *testing.T, p *place) {
		expired, err := p.ca.Issue(self, p.c.key.Public(), time.Now().Add(-time.Hour), time.Now().Add(-time.Minute))
		if err != nil {
			t.Fatal(err)
		}
		p.c.current = expired
		p.c.cache()
	}
	for name, tt := range map[string]struct {
		change  func(*testing.T, *place)
		node    string
		resumes bool
	}{
		"the same pod":           {func(*testing.T, *place) {}, self.Name, true},
		"another node":           {func(*testing.T, *place) {}, "node-2", false},
		"an expired certificate": {expire, self.Name, false},
		"a damaged file":         {func(t *testing.T, p *place) { p.write(t, cacheFile, "-----BEGIN") }, self.Name, false},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlace(t)
			if err := p.c.renewIfDue(t.Context()); err != nil {
				t.Fatal(err)
			}
			tt.change(t, p)
			p.sign = func(*x509.CertificateRequest) (*x509.Certificate, error) {
				return nil, errors.New("the API server is down")
			}

			p.start(t, identity.Peer{Role: identity.Agent, Name: tt.node}, p.c.cfg)
			if err := p.c.renewIfDue(t.Context()); err == nil {
				t.Error("the client has not requested a new certificate")
			}
			_, err := p.id.Certificate()
			if resumes := err == nil && p.admits(t, p.ca); resumes != tt.resumes {
				t.Errorf("the agent serves aggregators: %t, want %t", resumes, tt.resumes)
			}
		})
	}
}

func TestCacheIsPrivateAndOptional(t *testing.T) {
	p := newPlace(t)
	if err := p.c.renewIfDue(t.Context()); err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(filepath.Join(p.dir, cacheFile))
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file is %v, %v", info, err)
	}

	cfg := p.c.cfg
	cfg.CacheDir = filepath.Join(p.dir, "missing")
	p.start(t, self, cfg)
	if err := p.c.renewIfDue(t.Context()); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(cfg.CacheDir); err == nil {
		t.Error("the key was written to a directory that the pod does not provide")
	}
}

// An agent that has crashed during a handover must be able to repeat it.
func TestPredecessorAfterARestart(t *testing.T) {
	p := newPlace(t)
	if err := p.c.renewIfDue(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.start(t, self, p.c.cfg)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { p.c.Run(t.Context()) })

	<-p.id.Ready()
	if at := p.c.Predecessor(t.Context()); at.Port() != 2 {
		t.Errorf("got the predecessor %v, want the one in the second response", at)
	}
}
