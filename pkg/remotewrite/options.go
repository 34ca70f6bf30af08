package remotewrite

import (
	"cmp"
	"log/slog"
	"net/http"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// Options describe what a [Sender] sends, and when. Feed, Marks, Metrics, Logger and Interval are required.
type Options struct {
	// Name is part of the store's ID in the mark, so that a sender ignores the mark of another node.
	Name string
	// UserAgent is the header that the protocol requires, such as rollcall-agent/1.2.0.
	UserAgent string
	Feed      Feed
	Marks     Marks
	Metrics   *Metrics
	Logger    *slog.Logger
	// The sender wakes at Offset in each Interval. Intervals begin at the Unix epoch.
	Interval, Offset time.Duration
	// Retention is how long the feed keeps samples; 0 if that is unknown.
	Retention time.Duration
	// StaleAfter is how long after its last sample the feed may still have stale markers.
	StaleAfter time.Duration
	// MaxBatch limits the history that is read at once, to a whole number of seconds; 0 means 5 minutes.
	MaxBatch time.Duration
	// OwnRate, if not 0, is a follower's part of the backfill rate. It then takes nothing from the other followers.
	OwnRate float64
	// FullBatches makes a backfill always read MaxBatch at once. It is for a feed whose cost depends on its series rather
	// than on their samples, and that would never catch up in short batches.
	FullBatches bool
	// MaxRequest is the size at which a request is sent, in bytes before compression; 0 means 256 KiB.
	MaxRequest int
	// Senders returns the number of senders that share the backfill rate, or 0 while that is
	// unknown. If it is nil, this sender is the only one.
	Senders func() int
	// Relieved reports whether another process is sending the same samples. Nil means never.
	Relieved func() bool
	// StoragePage is the debug page that explains errors of Feed and Marks, if there is one.
	StoragePage string
	// Transport replaces the network in tests.
	Transport http.RoundTripper
}

// NewSender returns a Sender, which does nothing until Run. If the settings are invalid, the Sender
// only reports that. cfg must not change afterwards.
func NewSender(cfg *Config, o Options) *Sender {
	s := newSender(cfg, o)
	s.invalid = cfg.Validate()
	s.metrics.SetValid(s.invalid == nil)
	return s
}

func newSender(cfg *Config, o Options) *Sender {
	limits, _ := cfg.Backfill.parse() // Validate reports the error
	dropped, _ := cfg.Drop.parse()
	return &Sender{
		cfg: cfg, id: cfg.StoreID(o.Name), limits: limits,
		feed: o.Feed, marks: o.Marks, metrics: o.Metrics,
		interval: o.Interval, offset: o.Offset, retention: o.Retention, staleAfter: o.StaleAfter,
		isRelieved: o.Relieved, storagePage: o.StoragePage,

		busy:            make(chan struct{}, 1),
		logger:          o.Logger,
		log:             obs.NewTransitionLog(o.Logger, "remote write"),
		markLog:         obs.NewTransitionLog(o.Logger, "mark of remote write"),
		store:           newStore(cfg, o.UserAgent, o.Transport),
		pacer:           pacer{rate: limits.rate, senders: o.Senders},
		request:         Request{dropped: dropped},
		size:            sizeLimit{usual: cmp.Or(o.MaxRequest, maxRequest)},
		maxBatchSeconds: int64(cmp.Or(o.MaxBatch, defaultMaxBatch) / time.Second),
		singleSlots:     singleSlots,
		fullBatches:     o.FullBatches,
	}
}

// AddFollower returns a Sender of another feed, which the Run of s runs too. It must be called before Run.
//
// Followers pause while s fails, and backfill at the minimum speed while s is behind. They share the rate and
// a second connection, so that s never waits for them.
func (s *Sender) AddFollower(o Options) *Sender {
	follower := newSender(s.cfg, o)
	follower.leader = s
	follower.invalid = s.invalid
	follower.pacer.yields = s.behind.Load
	s.followers = append(s.followers, follower)
	follower.store = s.followers[0].store
	if o.OwnRate > 0 {
		follower.pacer.rate = s.limits.rate * o.OwnRate
		return follower
	}
	s.sharing = append(s.sharing, follower)
	for _, f := range s.sharing {
		f.pacer.rate = s.limits.rate / float64(len(s.sharing))
	}
	return follower
}
