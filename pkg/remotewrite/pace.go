package remotewrite

import "time"

const (
	// minSpeed and maxSpeed bound the seconds of history that are sent per second. The minimum
	// lets a fleet of any size catch up. The maximum protects the node's CPU and disk.
	minSpeed, maxSpeed = 1.5, 60
	// throttledFor is how long minSpeed applies after a response with status 429.
	throttledFor = 10 * time.Minute
)

// A pacer spreads a backfill over time, so that the sender stays within its share of the rate.
type pacer struct {
	rate    float64    // samples per second, for all senders
	senders func() int // see Options.Senders
	// yields reports whether another sender of this process is using the rate. Nil means never.
	yields func() bool

	density   float64 // samples per second of the history that was sent last
	throttled time.Time
}

// observe records that some seconds of history had that many samples.
func (p *pacer) observe(samples int, seconds int64) {
	if samples > 0 {
		p.density = float64(samples) / float64(seconds)
	}
}

// throttle records that the store has limited the rate.
func (p *pacer) throttle() { p.throttled = time.Now() }

// speed returns the seconds of history to send per second.
func (p *pacer) speed() float64 {
	senders := 1
	if p.senders != nil {
		senders = p.senders()
	}
	if senders == 0 || p.density == 0 || time.Since(p.throttled) < throttledFor || p.yields != nil && p.yields() {
		return minSpeed
	}
	return min(max(p.rate/float64(senders)/p.density, minSpeed), maxSpeed)
}

// batch returns the seconds of history to send together. A sender sends about one batch per
// slot, so that the bursts of a fleet are spread like its usual requests.
func (p *pacer) batch(slot int64) int64 { return max(int64(p.speed()), 2) * slot }

// interval returns the time from the start of a batch of that many seconds to the next one.
func (p *pacer) interval(seconds int64) time.Duration {
	return time.Duration(float64(seconds) / p.speed() * float64(time.Second))
}
