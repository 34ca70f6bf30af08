package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// mirrorFor is how long a mirrored silence lasts if no aggregator renews it. It outlasts the alert's last post.
	// It is renewed once renewAfter of that time has passed.
	mirrorFor, renewAfter = 15 * time.Minute, 5 * time.Minute
	// mirrorStep limits each of the three steps of a mirror's update, because the alerts are posted afterwards.
	mirrorStep = 4 * time.Second
	// maxMirrored limits the silences that are in force.
	maxMirrored = 1000
	// Alertmanager keeps expired silences for five days. These limit them, so that a rule whose labels keep changing
	// cannot fill its memory.
	maxKept, maxKeptPerNamespace = 20_000, 5000
)

// A mirror makes Rollcall's silences take effect in Alertmanager.
//
// A silence of Rollcall selects by objects, which Alertmanager does not know. Each silenced alert therefore gets a silence of
// its own, with exactly its labels. Withholding the alert instead would make Alertmanager report it as resolved.
// All state is in Alertmanager, so either side may restart, and all aggregators do the same.
type mirror struct {
	index *silence.Index
	// author is the field createdBy. It has the external labels, because clusters may share an Alertmanager.
	author string
}

func newMirror(index *silence.Index, external map[string]string) *mirror {
	author := "Rollcall"
	if len(external) > 0 {
		author += " " + labels.FromMap(external).String()
	}
	return &mirror{index: index, author: author}
}

// update makes the silences of one instance agree with some alerts. It adds before it removes, so no alert is unsilenced
// in between.
func (m *mirror) update(ctx context.Context, api *silencesAPI, alerts []alert.Alert) error {
	reading, cancel := context.WithTimeout(ctx, mirrorStep)
	defer cancel()
	stored, err := api.silences(reading, m.author)
	if err != nil {
		return fmt.Errorf("list the silences: %w", err)
	}
	p := newMirrorPlan(m, stored, alerts)
	if names := p.silencedNames(); len(names) > 0 {
		p.others, err = api.alerts(reading, names)
		if err != nil {
			err = fmt.Errorf("list the alerts: %w", err)
		}
	}
	var writes []storedSilence
	if err == nil { // Otherwise a new silence might cover the alerts of another sender.
		writes, err = p.writes()
	}
	return cmp.Or(inStep(ctx, writes, api.put), inStep(ctx, p.obsolete(), api.expire), err)
}

// inStep calls do for as many silences as time allows, and returns the first error.
func inStep(ctx context.Context, all []storedSilence, do func(context.Context, storedSilence) error) (first error) {
	ctx, cancel := context.WithTimeout(ctx, mirrorStep)
	defer cancel()
	for i, s := range all {
		if ctx.Err() != nil {
			return fmt.Errorf("%d changes of silences wait for the next attempt, because Alertmanager is slow", len(all)-i)
		}
		err := do(ctx, s)
		if first == nil && err != nil {
			first = fmt.Errorf("change a silence: %w", err)
		}
	}
	return first
}

// An originLine ends the comment of a mirrored silence. It names the silence of Rollcall.
type originLine struct {
	Object state.Ref     `json:"object"`
	Scope  silence.Scope `json:"scope,omitempty"`
	Until  time.Time     `json:"until,omitzero"`
}

const commentAdvice = "Rollcall renews this silence. To end it, use kubectl rollcall silence."

func commentOf(s *silence.Silence) string {
	line, _ := json.Marshal(originLine{s.Object, s.Scope, s.Until}) // Strings and a parsed time cannot fail.
	return strings.TrimSpace(s.Reason + "\n" + commentAdvice + "\n" + string(line))
}

// originOf returns the silence that a comment describes, if it is one for [silence.Index.StillCovers].
func originOf(comment string) (_ silence.Silence, ok bool) {
	last := strings.LastIndexByte(comment, '\n') + 1
	var o originLine
	if json.Unmarshal([]byte(comment[last:]), &o) != nil || o.Scope != silence.OfObject {
		return silence.Silence{}, false
	}
	reason := strings.TrimSuffix(comment[:last], commentAdvice+"\n")
	return silence.Silence{Object: o.Object, Until: o.Until, Reason: strings.TrimSpace(reason)}, true
}
