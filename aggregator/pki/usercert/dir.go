// Package usercert loads the user's own certificate for the authenticated port, from a mounted Secret of the type
// kubernetes.io/tls.
package usercert

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/process/textfile"
)

const (
	// readEvery is the interval between reads of the files. The kubelet takes about a minute to update them.
	readEvery = 10 * time.Second
	// maxNotice and noticePercent define when a certificate counts as not renewed: a month before it expires, but
	// not before the last 30 % of its lifetime. By default, cert-manager renews when a third is left.
	maxNotice     = 31 * 24 * time.Hour
	noticePercent = 30
)

// A Dir holds the certificate in the files tls.crt and tls.key of a directory. If the files become unusable, it keeps the
// last certificate. It is safe for concurrent use.
type Dir struct {
	path     string
	reserved string
	log      *slog.Logger
	state    atomic.Pointer[state]
	logged   string // the last problem that was logged
}

type state struct {
	cert *tls.Certificate // nil: none was usable yet
	err  error            // of the last read
}

// Open reads a directory. It never fails, because the port must serve the API server regardless.
//
// The reserved name never gets the user's certificate. The API server requests that name and trusts only Rollcall's
// CA, and a handshake does not show which client sent it.
func Open(path, reserved string, log *slog.Logger) *Dir {
	d := &Dir{path: path, reserved: reserved, log: log}
	d.state.Store(&state{})
	d.reload()
	return d
}

// Run reloads the files until ctx ends.
func (d *Dir) Run(ctx context.Context) {
	for sleep.UntilTick(ctx, readEvery) {
		d.reload()
	}
}

// For returns the certificate for the name that a client requests, or nil if the client must get Rollcall's own.
// It also returns an expired certificate, so that the client reports the real cause.
func (d *Dir) For(serverName string) *tls.Certificate {
	if d.isReserved(serverName) {
		return nil
	}
	return d.state.Load().cert
}

// Err returns the reason why the files are unusable, or nil. Expiry is reported by [Dir.Deadline] instead.
func (d *Dir) Err() error { return d.state.Load().err }

// Deadline returns when the certificate expires or has expired, if its renewal is overdue. Otherwise, it returns zero.
func (d *Dir) Deadline() time.Time {
	cert := d.state.Load().cert
	if cert == nil {
		return time.Time{}
	}
	lifetime := cert.Leaf.NotAfter.Sub(cert.Leaf.NotBefore)
	notice := min(maxNotice, lifetime/100*noticePercent)
	if time.Until(cert.Leaf.NotAfter) > notice {
		return time.Time{}
	}
	return cert.Leaf.NotAfter
}

// Problem describes what is wrong with the files or the certificate. It returns "" if nothing is.
func (d *Dir) Problem() string {
	if err := d.Err(); err != nil {
		return fmt.Sprintf("The certificate in %s cannot be used: %v.", d.path, err)
	}
	deadline := d.Deadline()
	if deadline.IsZero() {
		return ""
	}
	verb := "expires"
	if time.Now().After(deadline) {
		verb = "expired"
	}
	return fmt.Sprintf("The certificate in %s %s at %s, and has not been renewed.", d.path, verb, deadline.UTC().Format(time.RFC3339))
}

// reload reads the files. It logs each new certificate and each new problem once.
func (d *Dir) reload() {
	last := d.state.Load().cert
	cert, err := d.read()
	if err != nil {
		cert = last
	} else if last == nil || !last.Leaf.Equal(cert.Leaf) {
		d.log.Info("serving certificate loaded", "names", cert.Leaf.DNSNames, "not_for", d.reserved, "not_after", cert.Leaf.NotAfter)
	}
	d.state.Store(&state{cert, err})

	problem := d.Problem()
	if problem != "" && problem != d.logged {
		d.log.Warn("--resource-cert-dir needs attention; the API server is not affected", "problem", problem)
	}
	d.logged = problem
}

func (d *Dir) read() (*tls.Certificate, error) {
	chain, err := d.readFile("tls.crt")
	if err != nil {
		return nil, err
	}
	key, err := d.readFile("tls.key")
	if err != nil {
		return nil, err
	}
	cert, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return nil, err
	}
	return &cert, d.check(cert.Leaf)
}

func (d *Dir) readFile(name string) ([]byte, error) {
	content, err := textfile.Read(filepath.Join(d.path, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is missing; check that the Secret exists in Rollcall's namespace, and has the type kubernetes.io/tls", name)
	}
	return content, err
}

// check returns an error if no client could accept a certificate yet.
func (d *Dir) check(leaf *x509.Certificate) error {
	if time.Now().Before(leaf.NotBefore) {
		return fmt.Errorf("it is not valid before %s", leaf.NotBefore.UTC().Format(time.RFC3339))
	}
	hasOtherName := slices.ContainsFunc(leaf.DNSNames, func(name string) bool { return !d.isReserved(name) })
	if !hasOtherName && len(leaf.IPAddresses) == 0 {
		return fmt.Errorf("it needs a DNS name other than %[1]s, which keeps Rollcall's certificate for the API server; add %[1]s.cluster.local", d.reserved)
	}
	return nil
}

func (d *Dir) isReserved(name string) bool { return strings.EqualFold(name, d.reserved) }
