package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

// lateSlots is how many slots may pass without a sample before the pages report a
// problem. A restart may lose one slot, and the next may be in progress.
const lateSlots = 3

// summaryPage is /debug/summary. It shows the kubelet's last response.
type summaryPage struct {
	obs.Problems `json:"problems"`
	Slot         int64     `json:"slot"`
	Form         string    `json:"form"`
	Status       int       `json:"status"`
	Error        string    `json:"error,omitempty"`
	Failures     int       `json:"failures"`
	Since        time.Time `json:"since,omitzero"`
	At           time.Time `json:"at,omitzero"`
	AgeMs        int64     `json:"ageMs"`
	TookMs       int64     `json:"tookMs"`
	Bytes        int       `json:"bytes"`
	Skipped      []string  `json:"skipped,omitempty"`
	// Body is the response body, as JSON if it is valid JSON and otherwise as a string.
	Body any `json:"body"`
}

func (p *Pages) summary() any {
	s, now := p.Summary(), time.Now()
	page := summaryPage{
		Problems: summaryProblems(s, now, p.Resolution),
		Slot:     s.Slot, Form: s.Response.Form.String(), Status: s.Response.Status,
		Failures: s.Failures, Since: s.Since, At: s.Response.At,
		TookMs: s.Response.Took.Milliseconds(), Bytes: len(s.Response.Body), Skipped: s.Response.Skipped,
		Body: string(s.Response.Body),
	}
	if !s.Response.At.IsZero() {
		page.AgeMs = now.Sub(s.Response.At).Milliseconds()
	}
	if s.Err != nil {
		page.Error = s.Err.Error()
	}
	if json.Valid(s.Response.Body) {
		page.Body = json.RawMessage(s.Response.Body)
	}
	return page
}

// summaryProblems describes the problems with the kubelet's responses. resolution may be
// 0.
func summaryProblems(s sampler.Status, now time.Time, resolution time.Duration) []string {
	problems := []string{}
	if s.Slot == 0 {
		return append(problems, "The kubelet has not been queried yet, because the agent has just started. Check again after one sampling interval.")
	}
	if s.Err != nil {
		what, why := describeFailure(s)
		problems = append(problems, fmt.Sprintf("%s%s, %s in a row: %s", what, since(s.Since),
			obs.Count(s.Failures, "slot"), sentence(why)))
	}
	if s.Response.LacksPods {
		problems = append(problems, "The kubelet reports invalid values for some pods, so results lack their samples. The field skipped of the page summary names them.")
	}
	if late := now.Sub(s.Response.At); resolution > 0 && !s.Response.At.IsZero() && late > lateSlots*resolution {
		problems = append(problems, fmt.Sprintf("The agent has not queried the kubelet for %s, and should every %v: it is short of CPU, or stuck. "+
			"See whether its pod is throttled, and pprof/goroutine?debug=1.", obs.Span(late), resolution))
	}
	return problems
}

// describeFailure returns a headline for a kubelet failure, and its cause with a remedy.
// Most errors of the kubelet client already end with a remedy.
func describeFailure(s sampler.Status) (what, why string) {
	why = s.Err.Error()
	if errors.Is(s.Err, sampler.ErrLightOnly) {
		return "Only CPU and memory are read, because the kubelet fails to return the other metrics", why
	}
	e, ok := errors.AsType[*kubelet.Error](s.Err)
	if !ok {
		return "The kubelet's response is unusable", why
	}
	if s.Err.Error() == e.Error() {
		why = e.Err.Error() // the headline replaces the error's prefix
	}
	switch e.Kind {
	case kubelet.Unreachable:
		return "The kubelet cannot be reached", why
	case kubelet.Timeout:
		return "The kubelet does not respond in time", why
	case kubelet.Unauthorized:
		if e.Status == 0 {
			return "The agent has no credentials for the kubelet", why + ": see how the service account's token is mounted"
		}
		return "The kubelet does not accept the agent's credentials (401)", why
	case kubelet.Forbidden:
		return "The kubelet refuses the agent (403)", why + ", with a ClusterRole that is bound to the agent's service account"
	case kubelet.Failed:
		return fmt.Sprintf("The kubelet fails (%d)", e.Status), why
	case kubelet.Malformed:
		return "The kubelet's response is not a summary", why + ": see the body below, and whether --kubelet-port is the kubelet's"
	case kubelet.Truncated:
		return "The kubelet's response is truncated", why
	case kubelet.TooLarge:
		return "The kubelet's response is too large", why
	}
	return "The kubelet does not respond", why
}
