package kubectl

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// lookBack is how far the node and pod commands search for something that is gone.
const lookBack = 30 * 24 * time.Hour

// shortNumber matches the numbers that would be Unix seconds before 1974.
var shortNumber = regexp.MustCompile(`^ *\d{1,8} *$`)

// A period is the time range that a command covers.
type period struct {
	since time.Duration
	at    string
	// end is the end of the range. Zero means now.
	end time.Time
	// isRange is set if --at has both ends of the period.
	isRange bool
	flags   *pflag.FlagSet // nil if there is no flag --since
}

func (p *period) addFlags(c *cobra.Command, since time.Duration) {
	fs := c.Flags()
	fs.SortFlags = false
	p.flags = fs
	timetext.DurationVar(fs, &p.since, "since", since, "the length of the period, such as 30m, 4h or 1d")
	fs.StringVar(&p.at, "at", "", "the end of the period instead of now, such as 03:12, 2026-11-21 03:12:30 or 2h ago; or both ends, such as 03:00-04:00")
}

// parse checks the flags.
func (p *period) parse(now time.Time) error {
	if p.at != "" {
		if err := p.parseAt(now); err != nil {
			return flagError{err}
		}
	}
	if p.since < time.Minute && p.isRange {
		return fmt.Errorf("--at %s is too short: the minimum is 1m", p.at)
	}
	if p.since < time.Minute {
		return fmt.Errorf("--since %v is too short: the minimum is 1m", p.since)
	}
	return nil
}

// parseAt parses the flag --at. A range that has begun may end in the future, and then ends now.
func (p *period) parseAt(now time.Time) error {
	if shortNumber.MatchString(p.at) {
		return fmt.Errorf("--at %s is too small for Unix seconds; write a time of day as 03:12, and a date as %s", p.at, now.Format(time.DateOnly))
	}
	start, end, err := timetext.ParsePeriod(p.at, now)
	p.isRange = !errors.Is(err, timetext.ErrNoPeriod)
	if !p.isRange {
		end, err = timetext.ParseTime(p.at, now)
		start = end
	}
	switch {
	case err != nil:
		return fmt.Errorf("--at: %w", err)
	case start.After(now):
		return fmt.Errorf("--at %s is in the future", p.at)
	case p.isRange && p.flags == nil:
		return fmt.Errorf("--at %s: this command takes one time", p.at)
	case p.isRange && p.flags.Changed("since"):
		return errors.New("--since cannot be combined with an --at that has both ends")
	}
	if end.After(now) {
		end = now
	}
	p.end = end
	if p.isRange {
		p.since = end.Sub(start).Round(time.Second)
	}
	return nil
}

// hasLength reports whether the command line sets the length of the period.
func (p *period) hasLength() bool { return p.isRange || p.flags.Changed("since") }

// until returns the end of the period, in the zone of now.
func (p period) until(now time.Time) time.Time {
	if p.end.IsZero() {
		return now
	}
	return p.end.In(now.Location())
}

// startsBefore reports whether a notable part of the period lies before a time in Unix seconds. A period as long as the
// retention starts a little before the oldest sample.
func (p period) startsBefore(t int64, now time.Time) bool {
	start := p.until(now).Add(-p.since)
	return time.Unix(t, 0).Sub(start) > max(time.Minute, p.since/100)
}

// text describes the period, for messages.
func (p period) text(now time.Time) string {
	end := p.until(now)
	return "between " + end.Add(-p.since).Format(time.DateTime) + " and " + end.Format(time.DateTime)
}

// stated adds a remark to the reports of build if --at is only a date, which may be meant as the whole day. covered returns the
// period of a report, or nil if the report is of one time.
func (p *period) stated(now func() time.Time, covered func() *period, build builder) builder {
	if !timetext.IsDate(p.at) {
		return build
	}
	return func(ctx context.Context, c *client.Client) (report, error) {
		r, err := build(ctx, c)
		if err != nil {
			return nil, err
		}
		start := p.until(now())
		during := covered()
		if during == nil {
			return remarked{r, fmt.Sprintf("--at %s is the start of that day, %s.", p.at, start.Format(time.DateTime))}, nil
		}
		const text = `--at %s is the start of that day, so the period is %s. For the whole day, use --at "%s 00:00 to 24:00".`
		return remarked{r, fmt.Sprintf(text, p.at, during.text(now()), start.Format(time.DateOnly))}, nil
	}
}

// extended returns a period with the same start that ends later, but not after now. A range stays as it is.
func (p period) extended(by time.Duration, now time.Time) period {
	if p.end.IsZero() || p.isRange {
		return p
	}
	by = min(by, now.Sub(p.end))
	return period{since: p.since + by, end: p.end.Add(by)}
}

// query returns the query parameters for the period, and the given pairs of a name and a value.
// It omits a parameter whose value is empty.
func (p period) query(pairs ...string) url.Values {
	q := url.Values{"window": {seconds(p.since)}, "timeout": {client.Timeout}}
	if p.since > wire.LongSeconds*time.Second {
		q.Set("timeout", client.LongTimeout)
	}
	if !p.end.IsZero() {
		q.Set("end", strconv.FormatInt(p.end.Unix(), 10))
	}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			q.Set(pairs[i], pairs[i+1])
		}
	}
	return q
}

func seconds(d time.Duration) string { return strconv.Itoa(int(d.Seconds())) + "s" }

// graphCells is the number of steps of a graph. A step at either end may be partial, which adds one.
const graphCells = 12

// coarse is a multiple of every supported sampling interval.
const coarse = 15 * time.Minute

// step returns the shortest step for a graph that is a multiple of unit.
func (p period) step(unit time.Duration) time.Duration {
	return ((p.since-1)/(graphCells*unit) + 1) * unit
}
