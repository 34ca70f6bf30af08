package scraper

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// releasedList returns the targets.json of a released agent.
func releasedList(t *testing.T, v released.Version) []byte {
	t.Helper()
	stored, err := os.ReadFile(filepath.Join(v.Unpack(t), released.Histories[0], "targets.json"))
	if err != nil {
		t.Fatal(err)
	}
	return stored
}

func decodeList(t *testing.T, stored []byte) (list storedList) {
	t.Helper()
	if err := json.Unmarshal(stored, &list); err != nil {
		t.Fatal(err)
	}
	return list
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// With the file of a released agent, and without an aggregator, a scraper has the targets that this agent had.
func TestReleasedList(t *testing.T) {
	released.Since(t, released.FirstWithScraping, func(t *testing.T, v released.Version) {
		stored, traffic := releasedList(t, v), v.Traffic(t)
		onNode(t, Config{}, func(n *node) {
			n.stop()
			f, err := n.disk.Create("targets.json", vfs.WriteCategoryUnspecified)
			n.must(err)
			_, err = f.Write(slices.Clone(stored))
			n.must(err)
			n.must(f.Close())
			n.start()
			n.wait()

			list, _ := n.storable()
			loaded, err := json.Marshal(list)
			n.must(err)
			if m := released.Missing(n.t, stored, loaded); m != "" {
				n.t.Errorf("the list differs: %s", m)
			}
			var want []targets.Status
			n.must(json.Unmarshal(traffic.Targets, &want))
			sameID := func(a, b targets.Status) bool { return a.ID == b.ID }
			if got := n.Statuses(); len(want) == 0 || !slices.EqualFunc(got, want, sameID) {
				n.t.Errorf("the targets are %+v, want the IDs of %+v", got, want)
			}
		})
	})
}

// The list that the other tests load and write has remote targets, and the time of its confirmation.
func TestReleasedRemoteTargets(t *testing.T) {
	released.Since(t, released.FirstWithPacks, func(t *testing.T, v released.Version) {
		stored := decodeList(t, releasedList(t, v))
		if !stored.List.HasRemote() || stored.Confirmed.IsZero() {
			t.Errorf("the list has remote targets: %t, and was confirmed at %v", stored.List.HasRemote(), stored.Confirmed)
		}
		for _, target := range stored.List.Targets {
			if err := target.Validate(); err != nil {
				t.Errorf("%s would not be scraped: %v", target.URL, err)
			}
		}
	})
}

// After the updates of a released aggregator, the file is written as the release reads it.
func TestReleasedUpdates(t *testing.T) {
	released.Since(t, released.FirstWithScraping, func(t *testing.T, v released.Version) {
		stored, traffic := releasedList(t, v), v.Traffic(t)
		onNode(t, Config{}, func(n *node) {
			time.Sleep(time.Until(decodeList(n.t, stored).Confirmed)) // The file has the time of the update.
			for _, c := range traffic.TargetUpdates {
				w := httptest.NewRecorder()
				n.Handler().ServeHTTP(w, httptest.NewRequest(c.Method, c.URL, bytes.NewReader(c.Body)))
				if w.Code != c.Status {
					n.t.Fatalf("%s: status %d, want %d: %.300s", c.URL, w.Code, c.Status, w.Body)
				}
			}
			synctest.Wait()

			f, err := n.disk.Open("targets.json")
			n.must(err)
			defer f.Close()
			written, err := io.ReadAll(f)
			n.must(err)
			if m := released.Missing(n.t, stored, written); m != "" {
				n.t.Errorf("the file is written differently: %s", m)
			}
		})
	})
}

// roundTrip fails the test if the type T lacks any part of a release's JSON.
func roundTrip[T targets.Update | targets.Reply | targets.Handover | []targets.Status](t *testing.T, recorded []byte) {
	t.Helper()
	var decoded T
	if err := json.Unmarshal(recorded, &decoded); err != nil {
		t.Fatal(err)
	}
	encoded, err := json.Marshal(decoded)
	if err != nil {
		t.Fatal(err)
	}
	if m := released.Missing(t, recorded, encoded); m != "" {
		t.Errorf("%T differs: %s", decoded, m)
	}
}

// The file lacks the credentials and the responses, which members of different releases must understand too.
func TestReleasedMessages(t *testing.T) {
	released.Since(t, released.FirstWithScraping, func(t *testing.T, v released.Version) {
		traffic := v.Traffic(t)
		for _, c := range traffic.TargetUpdates {
			roundTrip[targets.Update](t, c.Body)
			roundTrip[targets.Reply](t, c.Response)
		}
		roundTrip[[]targets.Status](t, traffic.Targets)
	})
}

// No recording has these fields of ddd9cfb.
func TestReleasedHandover(t *testing.T) {
	roundTrip[targets.Handover](t, []byte(`{
		"hash": "h", "serial": 7, "age": 1000000000,
		"credentials": {"pool": {"authorization": "a", "cert": "c", "key": "k"}},
		"token": {"value": "v", "lifetime": 60000000000},
		"open": [{"id": "i", "url": "u", "labels": {"job": "shop"}, "series": [{"__name__": "up"}]}]
	}`))
}
