package kubectl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// A period is the time range that a command covers.
type period struct {
	since time.Duration
	at    string
	// end is the end of the range. Zero means now.
	end time.Time
}

func (p *period) addFlags(c *cobra.Command) {
	fs := c.Flags()
	fs.SortFlags = false
	fs.DurationVar(&p.since, "since", time.Hour, "how far back MEAN, P95, HIGHEST and the graph go")
	fs.StringVar(&p.at, "at", "", "show usage at this time instead of now: 03:12, 2026-11-21 03:12 or RFC 3339")
}

// parse checks the flags.
func (p *period) parse(now time.Time) (err error) {
	if p.since < time.Minute {
		return fmt.Errorf("--since %v is too short: the minimum is 1m", p.since)
	}
	p.end, err = parseAt(p.at, now)
	return err
}

// parseAt parses a past time in the local time zone. A time without a date means its most
// recent occurrence.
func parseAt(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if t, err := time.ParseInLocation("15:04", text, now.Location()); err == nil {
		at := time.Date(now.Year(), now.Month(), now.Day(), t.Hour(), t.Minute(), 0, 0, now.Location())
		if at.After(now) {
			at = time.Date(now.Year(), now.Month(), now.Day()-1, t.Hour(), t.Minute(), 0, 0, now.Location())
		}
		return at, nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02 15:04", "2006-01-02T15:04"} {
		at, err := time.ParseInLocation(layout, text, now.Location())
		switch {
		case err != nil:
		case at.After(now):
			return time.Time{}, fmt.Errorf("--at %s is in the future", text)
		default:
			return at, nil
		}
	}
	return time.Time{}, fmt.Errorf("--at %s is not a time: try 03:12, or %s", text, now.Add(-time.Hour).Format(`"2006-01-02 15:04"`))
}

// newest returns the query parameters for the usage at the period's end.
func (p *period) newest() url.Values {
	if p.end.IsZero() {
		return url.Values{"latest": {"true"}}
	}
	return p.query(time.Minute)
}

// query returns the query parameters for a window that ends with the period.
func (p *period) query(window time.Duration) url.Values {
	q := url.Values{"window": {seconds(window)}}
	if !p.end.IsZero() {
		q.Set("end", strconv.FormatInt(p.end.Unix(), 10))
	}
	return q
}

func seconds(d time.Duration) string { return strconv.Itoa(int(d.Seconds())) + "s" }

// maxPoints limits the points of a series. It equals one hour at 15 s.
const maxPoints = 240

// coarse is a multiple of every supported sampling interval.
const coarse = 15 * time.Minute

// step returns the step to downsample to, or 0 for raw samples.
func (p *period) step() time.Duration {
	if p.since <= maxPoints*15*time.Second {
		return 0
	}
	for _, step := range []time.Duration{time.Minute, 5 * time.Minute} {
		if p.since <= maxPoints*step {
			return step
		}
	}
	return (p.since/maxPoints/coarse + 1) * coarse
}

// A history holds the mean and the maximum of each step of a period.
type history struct {
	mean, highest *client.Response
	// approximate is set if the steps have no weights, and those of pods are sums of steps.
	approximate bool
}

// coverage returns the coverage of all requests of the history.
func (h history) coverage() client.Coverage { return merge(h.mean.Coverage, h.highest.Coverage) }

// history queries the period's series. A short period needs only one query, because raw
// samples include the maxima.
func (p *period) history(ctx context.Context, c *client.Client, path string, filter url.Values) (history, error) {
	step := p.step()
	approximate := false
	fetch := func(aggregate string) (*client.Response, error) {
		q := p.query(p.since)
		maps.Copy(q, filter)
		if step > 0 {
			q.Set("step", seconds(step))
			q.Set("agg", aggregate)
			q.Set("exact", "true")
		}
		q.Set("timeout", "1m")
		resp, released, err := get(ctx, c, path, q)
		approximate = approximate || released && step > 0
		return resp, err
	}
	mean, err := fetch("mean")
	if e := (*client.Error)(nil); errors.As(err, &e) && e.Code == "invalid_parameter" && step > 0 && step < coarse {
		step = coarse // the shorter step is not a multiple of the sampling interval
		mean, err = fetch("mean")
	}
	if err != nil || step == 0 {
		return history{mean, mean, false}, err
	}
	highest, err := fetch("max")
	return history{mean, highest, approximate}, err
}

// get is like c.Get, but repeats a request without the parameters sum and exact if the
// aggregator is a release that rejects them.
func get(ctx context.Context, c *client.Client, path string, q url.Values) (_ *client.Response, released bool, err error) {
	resp, err := c.Get(ctx, path, q)
	if e, ok := errors.AsType[*client.Error](err); ok && strings.HasPrefix(e.Message, "unknown parameter") {
		q.Del("sum")
		q.Del("exact")
		resp, err = c.Get(ctx, path, q)
		return resp, true, err
	}
	return resp, false, err
}
