package main

import (
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/story"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// storyRetention covers a story's history. That begins at most an hour before the last 03:12, which is up to
// 25 hours ago.
const storyRetention = 27 * time.Hour

// storySlot is the length of a story's slots, in seconds.
const storySlot = int64(story.Resolution / time.Second)

// storyKinds are the kinds that a story records in addition to Nodes, Pods and events. Those without
// objects are listed as empty.
var storyKinds = []state.Kind{
	state.KindDeployment, state.KindReplicaSet, state.KindStatefulSet, state.KindDaemonSet, state.KindJob, state.KindCronJob,
	state.KindAutoscaler, state.KindBudget, state.KindQuota, state.KindVolume, state.KindClaim, state.KindNamespace,
}

// cast gives the i-th node its role in the story. A node that is added later has no pods.
func (f *Fleet) cast(n *node, i int) {
	if i < len(f.story.Nodes) {
		n.role, n.replayFrom = f.story.Nodes[i], f.story.Now-storySlot
	} else {
		n.role = story.NewNode(n.name, n.facts.Zone, n.joined-storySlot)
	}
	n.facts.Zone, n.facts.Created, n.joined = n.role.Zone, time.Unix(n.role.Created, 0), n.role.Created
	n.removed.Store(n.role.Deleted)
}

// recordStory records the story's changes and events in a slot. The pods of a removed node end with it.
func (d *feed) recordStory(slot int64) {
	gone := map[string]bool{}
	for _, n := range d.fleet.all() {
		if removed := n.removed.Load(); removed != 0 && slot >= removed {
			gone[n.name] = true
		}
	}
	for _, c := range d.fleet.story.Changes(slot) {
		if c.Object != nil && c.Object.Pod != nil {
			if d.placed[c.Ref] = c.Object.Pod.Node; gone[c.Object.Pod.Node] {
				continue
			}
		}
		d.recorder.Record(changelog.Change{Ref: c.Ref, Version: state.Version{At: slot, Object: c.Object}})
	}
	if len(gone) > d.gone {
		for ref, node := range d.placed {
			if gone[node] {
				d.recorder.Record(changelog.Change{Ref: ref, Version: state.Version{At: slot}})
			}
		}
		d.gone = len(gone)
	}
	for _, e := range d.fleet.story.Events(slot) {
		if !gone[d.placed[e.Object]] {
			d.recorder.AddEvent(e)
		}
	}
}

// serveStory lists the incidents.
func (f *Fleet) serveStory(w http.ResponseWriter, _ *http.Request) {
	if f.story == nil {
		http.Error(w, "this fleet replays a recording; start it with --story", http.StatusNotFound)
		return
	}
	reply(w, struct {
		Begin     int64            `json:"begin"`
		Now       int64            `json:"now"`
		Incidents []story.Incident `json:"incidents"`
	}{f.story.Begin, f.story.Now, f.story.Incidents})
}

// explainStory prints the questions that the story answers.
func (f *Fleet) explainStory(out io.Writer) {
	fmt.Fprintf(out, `
The cluster and its day of history are simulated. Find out:
  What is wrong right now?
  Who caused the spike 20 minutes ago?
  What happened at 03:12, and which alerts fired?
  Which service fails most, and why does encoder not scale?
  Did the rollout of checkout make it worse?
The answers are at http://%v/story

Ctrl-C stops the fleet.
`, f.cfg.Admin)
}
