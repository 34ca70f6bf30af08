package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// This file explains why a complete result may have nothing: its period or its namespace is wrong.

// showPeriod is like [options.show]. If the period starts before the history, it reports where that begins.
// build may change the period.
func (o *options) showPeriod(ctx context.Context, p *period, build builder) error {
	covered := func() *period {
		if p.flags == nil {
			return nil
		}
		return p
	}
	build = p.stated(o.now, covered, build)
	return o.show(ctx, func(ctx context.Context, c *client.Client) (report, error) {
		r, err := build(ctx, c)
		if err != nil && !notFound(err) && !isAbsent(err) {
			return nil, err
		}
		now := o.now()
		retention, unknown := c.Get(ctx, "retention", nil)
		if o.strict && unknown == nil {
			begins := cmp.Or(retention.Oldest, now.Unix()-retention.Seconds)
			if p.until(now).Unix() < begins {
				return nil, fmt.Errorf("the period ends before the history, which begins at %s", moment(begins, now.Location()))
			}
		}
		// An earlier release lacks that route, and a tenant may be refused.
		withinSamples := unknown != nil || !p.startsBefore(retention.Oldest, now)
		switch {
		case withinSamples && err != nil:
			return r, err
		case withinSamples: // A new register may still begin later than the samples.
			return withKnownSince(r, *p, now), nil
		case err != nil:
			return nil, fmt.Errorf("%w (the history begins at %s)", err, moment(retention.Oldest, now.Location()))
		}
		return remarked{r, historyBegins(retention.Oldest, now)}, nil
	})
}

// withKnownSince adds a remark to a report whose period starts before the aggregator's record of nodes.
func withKnownSince(r report, p period, now time.Time) report {
	covered, ok := withoutRemarks(r).(interface{ knownSince() int64 })
	if !ok || !p.startsBefore(covered.knownSince(), now) {
		return r
	}
	return remarked{r, "The record of nodes begins at " + moment(covered.knownSince(), now.Location()) + ". Earlier data may be missing."}
}

func (v verdict) knownSince() int64 { return v.KnownSince }

func historyBegins(at int64, now time.Time) string {
	return fmt.Sprintf("The history begins at %s. Nothing is known about the time before.", moment(at, now.Location()))
}

// noPods is the remark about a namespace whose name may be mistyped.
func noPods(namespace string) string {
	return "The namespace " + namespace + " has no pods. Check its name."
}

// checkNamespace adds a remark to an empty report if its namespace has no pods. namespace is empty for all.
func checkNamespace(ctx context.Context, c *client.Client, namespace string, r report) report {
	if namespace == "" {
		return r
	}
	resp, err := c.Get(ctx, "top/pods", period{since: time.Minute}.query("namespace", namespace, "limit", "1"))
	if err != nil || len(resp.Items) > 0 || (coverage{history: resp.Coverage}).mayHide() {
		return r
	}
	return remarked{r, noPods(namespace)}
}

// An absentError reports that an object has no data in a period.
type absentError string

func (e absentError) Error() string { return string(e) }

func isAbsent(err error) bool {
	_, ok := errors.AsType[absentError](err)
	return ok
}
