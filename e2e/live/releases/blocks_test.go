package releases

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/e2e/harness/truth"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// beforeRollback returns the flags with which today's agent prepares its data for a version.
func beforeRollback(to *version) []string {
	if to.lacks.packs {
		return []string{"--block-format=1"}
	}
	return nil
}

// testClosedBlocks checks that a release works with blocks of format 2: it queries them, holds and restores their copies, and
// gets them after a rollback.
func testClosedBlocks(t *testing.T, index int, today, release *version) {
	f := newFleet(t, index, release)
	own, newHolder, oldHolder := f.nodes[0], f.nodes[1], f.nodes[2]
	past := f.writePast(own)
	agent, aggregator := own.host+":9811", f.aggregatorHost()+":8000"
	var want string
	awaitPast := func(what, address string) {
		t.Helper()
		f.eventually(what, func() error {
			got, err := f.podsOf(address, past)
			if err == nil && want == "" {
				want = got
			}
			if err == nil && got != want {
				return fmt.Errorf("got %s, want %s", got, want)
			}
			return err
		})
	}

	f.startAgent(own, release)
	f.eventually("new samples after an unprepared rollback", func() error {
		_, err := f.podsOf(agent, period.Period{From: f.begin, To: time.Now().Unix() + 1})
		return err
	})
	if release.lacks.packs {
		if got, err := f.podsOf(agent, past); err == nil {
			t.Errorf("the release returns %s from blocks that it cannot read", got)
		}
	} else {
		awaitPast("the past after an unprepared rollback", agent)
	}
	f.must(own.agent.Stop())

	f.startAggregator()
	f.startAgent(own, today)
	f.startAgent(newHolder, today)
	f.startAgent(oldHolder, release)
	awaitPast("the past after another update", agent)
	awaitPast("the release's aggregator", aggregator)
	f.awaitBlocks(newHolder, own, past)
	f.awaitBlocks(oldHolder, own, past)

	f.must(own.agent.Kill())
	f.must(oldHolder.agent.Kill())
	f.startAgent(own, today, beforeRollback(release)...)
	awaitPast("the prepared ring", agent)
	f.must(own.agent.Kill())
	f.must(newHolder.agent.Kill())
	f.startAgent(own, release)
	awaitPast("the past after a prepared rollback", agent)

	f.must(own.agent.Kill())
	f.must(os.RemoveAll(f.path(own.name + "-data")))
	f.startAgent(newHolder, today)
	f.startAgent(own, release)
	awaitPast("the past that the release has restored", agent)
}

// writePast gives a node's ring two closed blocks, and returns their time.
func (f *fleet) writePast(n *node) period.Period {
	end := model.BlockOf(f.begin) - model.BlockSeconds
	past := period.Period{From: end - 2*model.BlockSeconds, To: end}
	cfg := ring.Config{Dir: f.path(n.name + "-data"), Node: n.name, Resolution: truth.Slot * time.Second, Retention: 24 * time.Hour, DiskTimeout: patience}
	r := ring.Open(cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	for slot := past.From; slot <= past.To; slot += truth.Slot {
		own := model.Sample{Start: past.From}
		own.Set(model.CPU, uint64(slot%977)*1e6)
		own.Set(model.WorkingSet, uint64(slot%991)<<20)
		container := own
		container.Name = "app"
		f.must(r.Append(slot, &model.Scrape{Groups: []model.PodSamples{
			{Samples: []model.Sample{own}},
			{Pod: model.PodRef{Namespace: "past", Name: "web", UID: "1"}, Samples: []model.Sample{own, container}},
		}}))
	}
	f.must(r.Close())
	return past
}

// awaitBlocks waits until a holder has the files of a node's past.
func (f *fleet) awaitBlocks(holder, of *node, past period.Period) {
	for i := range int64(2) {
		from := past.From + i*model.BlockSeconds
		name := fmt.Sprintf("%s-data/copies/%s/samples-%d-%d-*", holder.name, of.name, from, from+model.BlockSeconds)
		f.eventually(name, func() error {
			if found, _ := filepath.Glob(f.path(name)); len(found) == 0 {
				return os.ErrNotExist
			}
			return nil
		})
	}
}

// podsOf returns the pods of a period with their samples, as JSON. It fails if there are none.
func (f *fleet) podsOf(address string, p period.Period) (string, error) {
	url := fmt.Sprintf("http://%s/api/v1/pod?start=%d&end=%d", address, p.From, p.To-1)
	request, err := http.NewRequestWithContext(f.t.Context(), http.MethodGet, url, nil)
	f.must(err)
	response, err := f.judge.Client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	var body struct {
		Pods json.RawMessage `json:"pods"`
	}
	if err := json.NewDecoder(response.Body).Decode(&body); err != nil {
		return "", err
	}
	if len(body.Pods) <= len("[]") {
		return "", fmt.Errorf("no pods, with the status %d", response.StatusCode)
	}
	return string(body.Pods), nil
}
