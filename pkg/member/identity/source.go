package identity

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/textfile"
)

// checkEvery is the minimum interval between reads of the files. Certificates are renewed
// hours before they expire, and reading three small files is cheap.
const checkEvery = 10 * time.Second

// Files holds the paths of three PEM files: the certificate chain, leaf first, its
// private key, and the CA certificates. There are two CA certificates during a rotation.
type Files struct {
	Cert, Key, CA string
}

// A Source holds this process's certificate and the CAs that it trusts. It is safe for
// concurrent use.
//
// A Source from [Load] reloads its files when a handshake or a metrics scrape needs them,
// at most every 10 s. It compares their contents, because Kubernetes updates a Secret by
// swapping a symbolic link. If the new files are invalid or incomplete, the old ones stay
// in use.
//
// A Source from [New] uses the certificate that was installed last. Handshakes fail until
// one is installed.
//
// A new certificate does not affect open connections.
type Source struct {
	self    Peer
	files   Files // empty after New and With
	log     *slog.Logger
	metrics *metrics
	refused *obs.LogLimiter
	now     atomic.Pointer[material] // nil until there is a certificate
	ready   chan struct{}            // closed when now is first set

	mu      sync.Mutex // held while reading the files
	checked time.Time
	seen    [sha256.Size]byte // digest of the last read, valid or not
}

// material is one version of the certificate and the CAs.
type material struct {
	self  Peer
	cert  tls.Certificate
	roots *x509.CertPool
}

func newMaterial(cert tls.Certificate, roots *x509.CertPool) (*material, error) {
	if cert.Leaf == nil {
		return nil, errors.New("certificate without a leaf")
	}
	self, err := PeerOf(cert.Leaf)
	return &material{self: self, cert: cert, roots: roots}, err
}

// errNoCertificate fails handshakes before [Source.Install].
var errNoCertificate = errors.New("this process has no certificate yet")

// Load returns a Source that reads the files. It fails if they are unusable. It accepts
// an expired certificate, because the process can do other work until the renewal. It
// registers metrics with reg, so it can be called only once per registry.
func Load(files Files, log *slog.Logger, reg prometheus.Registerer) (*Source, error) {
	content, err := read(files)
	if err != nil {
		return nil, fmt.Errorf("load identity: %w", err)
	}
	m, err := parse(files, content)
	if err != nil {
		return nil, fmt.Errorf("load identity: %w", err)
	}
	s := New(m.self, log, reg)
	s.files, s.checked, s.seen = files, time.Now(), digest(content, nil)
	s.store(m)
	log.Info("identity loaded", "peer", m.self.String(), "not_after", m.cert.Leaf.NotAfter)
	return s, nil
}

// New returns a Source for self without a certificate; see [Source.Install]. It registers
// metrics with reg, so it can be called only once per registry.
func New(self Peer, log *slog.Logger, reg prometheus.Registerer) *Source {
	s := &Source{self: self, log: log, refused: obs.NewLogLimiter(1, logEvery), ready: make(chan struct{})}
	s.metrics = newMetrics(reg, s.expiry)
	return s
}

// Install replaces the certificate and the trusted CAs. The certificate must name this
// process.
func (s *Source) Install(cert tls.Certificate, roots *x509.CertPool) error {
	m, err := newMaterial(cert, roots)
	if err != nil {
		return fmt.Errorf("install identity: %w", err)
	}
	if m.self != s.self {
		return fmt.Errorf("install identity: the certificate of %s, this process is %s", m.self, s.self)
	}
	s.store(m)
	return nil
}

func (s *Source) store(m *material) {
	if s.now.Swap(m) == nil {
		close(s.ready)
	}
}

// Certificate returns the current certificate. Like a handshake, it reloads the files if that is due. It fails if
// there is no certificate yet.
func (s *Source) Certificate() (tls.Certificate, error) {
	m := s.latest()
	if m == nil {
		return tls.Certificate{}, errNoCertificate
	}
	return m.cert, nil
}

// Ready returns a channel that is closed once the Source has a certificate.
func (s *Source) Ready() <-chan struct{} { return s.ready }

// With returns a Source with a fixed certificate and the CAs that s trusts now. It shares
// the metrics and the log of s. It is for running many peers in one process.
func (s *Source) With(cert tls.Certificate) (*Source, error) {
	trusted := s.now.Load()
	if trusted == nil {
		return nil, fmt.Errorf("load identity: %w", errNoCertificate)
	}
	m, err := newMaterial(cert, trusted.roots)
	if err != nil {
		return nil, fmt.Errorf("load identity: %w", err)
	}
	twin := &Source{self: m.self, log: s.log, metrics: s.metrics, refused: s.refused, ready: make(chan struct{})}
	twin.store(m)
	return twin, nil
}

// Self returns this process's identity. It never changes, because a renewed certificate
// for another peer is rejected.
func (s *Source) Self() Peer { return s.self }

// expiry returns the certificate's expiry time in Unix seconds, or 0 if there is none.
func (s *Source) expiry() float64 {
	m := s.latest()
	if m == nil {
		return 0
	}
	return float64(m.cert.Leaf.NotAfter.Unix())
}

// latest returns the current material, or nil if there is no certificate yet. It reloads
// the files if that is due. Concurrent callers get the old material, so a hanging disk
// blocks only one of them.
func (s *Source) latest() *material {
	if s.files != (Files{}) && s.mu.TryLock() {
		defer s.mu.Unlock()
		if time.Since(s.checked) >= checkEvery {
			s.checked = time.Now()
			s.reload()
		}
	}
	return s.now.Load()
}

// reload installs the files if they have changed. It logs once per change.
func (s *Source) reload() {
	content, err := read(s.files)
	sum := digest(content, err)
	if sum == s.seen {
		return
	}
	s.seen = sum
	old := s.now.Load()
	var m *material
	if err == nil {
		m, err = parse(s.files, content)
	}
	if err == nil && m.self != old.self {
		err = fmt.Errorf("%s is the certificate of %s, this process is %s", s.files.Cert, m.self, old.self)
	}
	if err != nil {
		s.metrics.reloadsFailed.Inc()
		s.log.Error("identity not reloaded, keeping the old one", "error", err, "not_after", old.cert.Leaf.NotAfter)
		return
	}
	s.store(m)
	s.metrics.reloadsOK.Inc()
	s.log.Info("identity reloaded", "peer", m.self.String(), "not_after", m.cert.Leaf.NotAfter)
}

// content holds the bytes of the certificate chain, the key and the CAs.
type content [3][]byte

func read(files Files) (content, error) {
	var c content
	for i, path := range []string{files.Cert, files.Key, files.CA} {
		var err error
		if c[i], err = textfile.Read(path); err != nil {
			return content{}, err
		}
	}
	return c, nil
}

// digest identifies the files' content, or the error of reading them.
func digest(c content, err error) [sha256.Size]byte {
	return sha256.Sum256(fmt.Appendf(nil, "%q %v", c, err))
}

func parse(files Files, c content) (*material, error) {
	cert, err := tls.X509KeyPair(c[0], c[1])
	if err != nil {
		return nil, fmt.Errorf("certificate %s with key %s: %w", files.Cert, files.Key, err)
	}
	m, err := newMaterial(cert, x509.NewCertPool())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", files.Cert, err)
	}
	if !m.roots.AppendCertsFromPEM(c[2]) {
		return nil, fmt.Errorf("no CA certificate in %s", files.CA)
	}
	return m, nil
}
