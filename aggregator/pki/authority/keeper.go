package authority

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

const (
	// every is the interval between reads of the three small objects, while they may have changed. It is also how long a
	// gossip key rotation waits for aggregators.
	every = 10 * time.Second
	// maxSkips limits the reads that are skipped in a row, because renewals depend on the clock.
	maxSkips = 5
	// readTimeout bounds reading and updating one object.
	readTimeout = 10 * time.Second
	// maxSkew is the tolerated error of this machine's clock. Certificates are backdated by
	// an hour, for members whose clocks are behind.
	maxSkew = 10 * time.Minute
	// logEvery is how often a persistent error is logged.
	logEvery = time.Minute
)

// A Keeper maintains the CAs, the gossip keys and this aggregator's own certificate. It is
// safe for concurrent use.
type Keeper struct {
	cfg Config
	id  *identity.Source
	log *slog.Logger

	known   atomic.Pointer[known]
	serving atomic.Pointer[tls.Certificate]
	public  atomic.Pointer[public]
	ready   chan struct{}
	err     atomic.Pointer[error]
	logged  time.Time

	own     *x509.Certificate // nil: none yet
	trusted string            // the CAs and anchors at the time of its issue, PEM
	renew   time.Time         // when to install another one
}

// known is an immutable snapshot of the last successful reads. A field that cannot be read
// keeps its previous value.
type known struct {
	cas                         // published
	gossip []identity.GossipKey // none: not read yet
}

// cas is the content of the Secret [AuthoritySecret]. Each list has the oldest first, and is empty until it has been read.
type cas struct {
	authorities []*identity.Authority // the yearly CAs of members
	anchors     []*identity.Authority
}

// public is the CA bundle that was published last.
type public struct {
	bundle string
	next   chan struct{} // closed when the bundle changes
}

// A Config configures a [Keeper]. All fields except Watch and DNSNames are required.
type Config struct {
	// Secrets and ConfigMaps are clients for the aggregators' namespace.
	Secrets    Secrets
	ConfigMaps ConfigMaps
	// Watch saves most reads. The caller must run it.
	Watch *Watch
	// Skew returns how far this machine's clock is ahead of the API server's, as far as that
	// is known.
	Skew func() time.Duration
	// DNSNames are added to this aggregator's own certificate, beside its URI. They name the
	// Services used by clients that are not members and do not verify URIs. No other
	// certificate has DNS names.
	DNSNames []string
}

// New returns a Keeper, which sends no request until [Keeper.Run]. The Keeper installs this
// aggregator's certificates in id. New registers its metrics with reg.
func New(cfg Config, id *identity.Source, log *slog.Logger, reg prometheus.Registerer) *Keeper {
	k := &Keeper{cfg: cfg, id: id, log: log, ready: make(chan struct{})}
	k.known.Store(&known{})
	k.public.Store(&public{next: make(chan struct{})})
	k.err.Store(new(errors.New("the certificate authority was not read yet")))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "rollcall_authority_expiry_timestamp_seconds",
		Help: "When the newest CA of the fleet expires, in Unix seconds; 0 if it was not read yet.",
	}, k.expiry))
	return k
}

// Ready returns a channel that is closed once this aggregator has a certificate and gossip
// keys.
func (k *Keeper) Ready() <-chan struct{} { return k.ready }

// Published returns the CA certificates that members should trust, as PEM, or "" if none are
// published yet. changed is closed when the bundle changes.
func (k *Keeper) Published() (bundle string, changed <-chan struct{}) {
	p := k.public.Load()
	return p.bundle, p.next
}

func (k *Keeper) expiry() float64 {
	authorities := k.known.Load().authorities
	if len(authorities) == 0 {
		return 0
	}
	return float64(authorities[len(authorities)-1].Cert.NotAfter.Unix())
}

// Run reconciles the three objects until ctx ends. It logs an error when it first
// occurs and then once a minute. The last known keys stay in use meanwhile.
func (k *Keeper) Run(ctx context.Context) {
	for {
		err := k.reconcile(ctx, time.Now())
		if ctx.Err() != nil {
			return
		}
		k.report(err)
		if !k.awaitRead(ctx) {
			return
		}
	}
}

// awaitRead waits until the objects must be read again. It returns false if ctx has ended.
func (k *Keeper) awaitRead(ctx context.Context) bool {
	for skips := 0; sleep.UntilTick(ctx, every); skips++ {
		if k.cfg.Watch.needsRead() || k.Err() != nil || skips == maxSkips {
			return true
		}
	}
	return false
}

// Err returns the error of the last reconciliation, or nil.
func (k *Keeper) Err() error { return *k.err.Load() }

// published records the published bundle and signals a change.
func (k *Keeper) published(bundle string) {
	if was := k.public.Load(); was.bundle != bundle {
		k.public.Store(&public{bundle, make(chan struct{})})
		close(was.next)
	}
}

func (k *Keeper) report(err error) {
	was := k.Err()
	k.err.Store(&err)
	switch {
	case err == nil && was != nil:
		k.log.Info("certificate authority is up to date")
		k.logged = time.Time{}
	case err != nil && time.Since(k.logged) >= logEvery:
		k.log.Warn("certificate authority update failed, retrying", "err", err)
		k.logged = time.Now()
	}
}

// GossipKeys returns the current gossip keys, the primary first. It returns an error if they
// have not been read yet.
func (k *Keeper) GossipKeys() ([][]byte, error) {
	gossip := k.known.Load().gossip
	if len(gossip) == 0 {
		return nil, fmt.Errorf("gossip keys: %w", k.Err())
	}
	keys := make([][]byte, len(gossip))
	for i, g := range gossip {
		keys[i] = g.Key
	}
	return keys, nil
}

// reconcile updates the CAs, the gossip keys and this aggregator's certificate. A failure in
// one of them does not stop the others.
func (k *Keeper) reconcile(ctx context.Context, now time.Time) error {
	next := *k.known.Load()
	stored, anchorErr, err := k.readCAs(ctx, now)
	if err != nil {
		err = fmt.Errorf("reconcile Secret %s: %w", AuthoritySecret, err)
	} else if err = k.publish(ctx, stored); err != nil {
		err = fmt.Errorf("reconcile ConfigMap %s: %w", TrustConfigMap, err)
	} else { // a CA signs nothing before it is published
		next.cas = stored
		k.published(bundle(stored.authorities))
	}
	gossip, gossipErr := k.gossip(ctx, now)
	if gossipErr != nil {
		gossipErr = fmt.Errorf("reconcile Secret %s: %w", GossipSecret, gossipErr)
	} else {
		next.gossip = gossip
	}
	k.known.Store(&next)
	certErr := k.checkClock()
	if certErr == nil && len(next.authorities) > 0 {
		certErr = k.certify(next.cas, now)
	}
	if k.own != nil && len(next.gossip) > 0 {
		select {
		case <-k.ready:
		default:
			close(k.ready)
		}
	}
	return errors.Join(err, anchorErr, gossipErr, certErr)
}

// readCAs reads the CAs and the anchors, and renews them when that is due. Invalid anchors must not stop the renewal of
// the members' CAs, so their error is separate. The result then has the last known anchors.
func (k *Keeper) readCAs(ctx context.Context, now time.Time) (stored cas, anchorErr, err error) {
	last := k.known.Load().cas
	err = updateData(ctx, k.cfg.Secrets, AuthoritySecret, func(data map[string][]byte) error {
		found, err := identity.ParseAuthorities(data[authoritiesKey])
		if err != nil {
			return fmt.Errorf("key %s: %w; remove the key: an aggregator that still has the CAs restores them; otherwise a new CA is created and all agents enrol again", authoritiesKey, err)
		}
		if err := k.checkClock(); err != nil {
			return err
		}
		before := found
		if len(found) == 0 {
			// The Secret may have been emptied. Restore it, because a new CA would cut off
			// every agent.
			before = last.authorities
		}
		if len(before) == 0 {
			delete(data, anchorsKey) // The CA is being replaced, perhaps because this Secret was stolen.
		}
		next, changed, err := renewAuthorities(before, "rollcall", now)
		if err != nil {
			return err
		}
		if changed || len(found) == 0 {
			if data[authoritiesKey], err = identity.EncodeAuthorities(next); err != nil {
				return err
			}
		}
		stored.authorities = next
		stored.anchors, anchorErr = updateAnchors(data, last.anchorsFor(before), now)
		return nil
	}, k.log)
	return stored, anchorErr, err
}

// gossip reads the gossip keys, and creates the first one if there is none.
func (k *Keeper) gossip(ctx context.Context, now time.Time) ([]identity.GossipKey, error) {
	var found []identity.GossipKey
	err := update(ctx, k.cfg.Secrets, GossipSecret, gossipKey, func(content []byte) ([]byte, error) {
		if len(content) == 0 {
			found = []identity.GossipKey{identity.NewGossipKey(now)}
			if known := k.known.Load().gossip; len(known) > 0 {
				found = known // restore an emptied Secret
			}
			return identity.EncodeGossipKeys(found), nil
		}
		var err error
		found, err = identity.ParseGossipKeys("key "+gossipKey, content)
		return content, err
	}, k.log)
	return found, err
}
