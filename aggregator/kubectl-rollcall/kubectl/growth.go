package kubectl

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
)

// growing holds the containers of a pod whose memory grows steadily at the end of a period.
type growing struct {
	Growth []growth.Container `json:"growth,omitempty"`
	// GrowthError explains why the growth is unknown.
	GrowthError string `json:"growthError,omitempty"`
}

// readGrowth reads the growth of the pod NAMESPACE/NAME, and returns its coverage. A failure only adds a remark.
func (g *growing) readGrowth(ctx context.Context, c *client.Client, pod string, p period) coverage {
	q := p.query("pods", pod)
	q.Del("window")
	resp, err := c.Get(ctx, "growth", q)
	if e, ok := errors.AsType[*client.Error](err); ok && e.IsUnsupported() {
		return coverage{}
	}
	if err != nil {
		g.GrowthError = err.Error()
		return coverage{}
	}
	g.Growth = resp.Containers
	return coverage{history: resp.Coverage}
}

func (g *growing) growthText(p period, now time.Time) string {
	grows, reaches := "grows", "reaches"
	if !p.end.IsZero() {
		grows, reaches = "grew", "would have reached"
	}
	var sentences []string
	for _, c := range g.Growth {
		text := fmt.Sprintf("The memory of %s %s by %s an hour", c.Name, grows, obs.Bytes(int64(c.PerHour)))
		if c.FullAt != 0 {
			text += ", and " + reaches + " its limit at about " + estimate(c.FullAt, now)
			if p.end.IsZero() {
				text += " if that continues"
			}
		}
		sentences = append(sentences, text+".")
	}
	return strings.Join(sentences, " ")
}

func (g *growing) growthNotes() []string {
	if g.GrowthError == "" {
		return nil
	}
	return []string{"The growth of memory is unknown: " + g.GrowthError}
}

// estimate formats an estimated time in Unix seconds, with a precision that falls with its distance.
func estimate(t int64, now time.Time) string {
	at := time.Unix(t, 0).Round(10 * time.Minute).In(now.Location())
	switch {
	case at.Format(time.DateOnly) == now.Format(time.DateOnly):
		return at.Format("15:04")
	case at.Sub(now) < 48*time.Hour:
		return at.Format("Jan 02 15:04")
	}
	return at.Format(time.DateOnly)
}
