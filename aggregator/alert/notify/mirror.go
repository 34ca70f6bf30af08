package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// mirrorFor is how long a mirrored silence lasts at least if no aggregator renews it. It is renewed after renewAfter.
	mirrorFor, renewAfter = 15 * time.Minute, 5 * time.Minute
	// mirrorStep limits each step of a mirror's update, because the alerts are posted afterwards.
	mirrorStep = 3 * time.Second
	// Before it creates a silence, an aggregator waits for a random part of maxStagger, and for gossipWait for each of
	// up to maxTurns earlier instances. Instances pass on a few silences every 200 ms.
	maxStagger = 3 * time.Second
	gossipWait = 2 * time.Second
	maxTurns   = 2
	// maxMirrored limits the firing alerts that get a silence, and maxSilenceBytes the size of each. That is about 60 labels.
	maxMirrored, maxSilenceBytes = 1000, 5 << 10
	// Alertmanager keeps expired silences for five days. These limit their size, so that a rule whose labels keep changing
	// can neither fill its memory nor slow down the list.
	maxKeptBytes, maxNamespaceBytes = 16 << 20, 2 << 20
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
	// stagger returns this aggregator's wait in one post.
	stagger func() time.Duration
}

func newMirror(index *silence.Index, external map[string]string) *mirror {
	author := "Rollcall"
	if len(external) > 0 {
		author += " " + labels.FromMap(external).String()
	}
	return &mirror{index: index, author: author, stagger: func() time.Duration { return rand.N(maxStagger) }}
}

// update makes the silences of one instance agree with some alerts. It adds before it removes, so no alert is unsilenced
// in between. It returns the number of silenced alerts in each namespace that a limit has left without a silence.
//
// Alertmanager gives each new silence its own ID, so simultaneous writers leave duplicates. If a silence is missing, update
// therefore waits and reads the silences again. Another aggregator or the gossip of another instance may have added it.
func (m *mirror) update(ctx context.Context, api *silencesAPI, alerts []alert.Alert, wait time.Duration) (omitted map[string]int, _ error) {
	var cancels []context.CancelFunc
	defer func() {
		for _, cancel := range cancels {
			cancel()
		}
	}()
	step := func() context.Context {
		limited, cancel := context.WithTimeout(ctx, mirrorStep)
		cancels = append(cancels, cancel)
		return limited
	}
	stored, err := api.silences(step(), m.author)
	if err != nil {
		return nil, fmt.Errorf("list the silences: %w", err)
	}
	p := newMirrorPlan(m, stored, alerts)
	if names := p.names(); len(names) > 0 {
		err = api.eachAlert(step(), names, p.known.add)
	}
	if err != nil {
		err = fmt.Errorf("list the alerts: %w", err)
	}
	// Without that list, a new silence might cover the alerts of another sender.
	writes := p.writes(step(), err == nil)
	isNew := func(s storedSilence) bool { return s.ID == "" }
	if wait > 0 && slices.ContainsFunc(writes, isNew) && sleep.For(ctx, wait) {
		return m.update(ctx, api, alerts, 0)
	}
	obsolete, replaced := p.obsolete(step())
	writeErr := applyAll(step(), writes, api.put)
	if writeErr == nil { // Otherwise a silence may lack its successor.
		obsolete = append(obsolete, replaced...)
	}
	expireErr := applyAll(step(), obsolete, api.expire)
	return p.omitted, cmp.Or(err, writeErr, expireErr)
}

// applyAll calls do for the silences until ctx ends, and returns the first error.
func applyAll(ctx context.Context, all []storedSilence, do func(context.Context, storedSilence) error) (first error) {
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
