package kubelet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func checkKind(t *testing.T, kind documentKind) {
	t.Helper()
	scrape, skipped, err := Decode([]byte(kind.document))
	if err != nil {
		t.Fatal(err)
	}
	if got := describe(scrape); got != kind.want {
		t.Errorf("got\n %s\nwant\n %s", indent(got), indent(kind.want))
	}
	notes := strings.FieldsFunc(kind.notes, func(r rune) bool { return r == '\n' })
	if !slices.EqualFunc(skipped, notes, strings.HasPrefix) {
		t.Errorf("notes\n %s\nwant\n %s", strings.Join(skipped, "\n "), indent(kind.notes))
	}
	reversed, _, err := Decode(reverseLists(t, kind.document))
	if got := describe(reversed); err != nil || got != kind.want {
		t.Errorf("with its lists reversed, got\n %s\nwant\n %s\nerror %v", indent(got), indent(kind.want), err)
	}
	if judged, err := judge([]byte(kind.document)); err == nil { // Kubernetes' types can read it
		compare(t, flatten(t, scrape), judged)
	}
}

func indent(lines string) string { return strings.ReplaceAll(lines, "\n", "\n ") }

// describe writes a scrape as documentKind.want has it.
func describe(scrape model.Scrape) string {
	clock := func(seconds int64) string {
		return strings.TrimPrefix(time.Unix(seconds, 0).UTC().Format("2006-01-02 15:04:05"), "2026-11-21 ")
	}
	var lines []string
	for i, g := range slices.Concat(scrape.Groups, scrape.Volumes) {
		for _, s := range g.Samples {
			line := "node"
			if i >= len(scrape.Groups) {
				line = "volume " + g.Pod.Namespace + "/" + g.Pod.Name
			} else if g.Pod != (model.PodRef{}) {
				line = strings.TrimSpace(g.Pod.Namespace + "/" + g.Pod.Name + " " + s.Name)
			}
			if s.Start != 0 {
				line += " from " + clock(s.Start)
			}
			separator := ": "
			for m := range model.NumMetrics {
				if v, ok := s.Get(m); ok && m == model.Measured {
					line += separator + "measured " + clock(int64(v))
				} else if ok {
					line += fmt.Sprintf("%s%v %d", separator, m, v)
				} else {
					continue
				}
				separator = ", "
			}
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "\n")
}

// reverseLists reverses all lists in a document.
func reverseLists(t *testing.T, document string) []byte {
	t.Helper()
	decoder := json.NewDecoder(bytes.NewReader([]byte(document)))
	decoder.UseNumber()
	var root any
	if err := decoder.Decode(&root); err != nil {
		t.Fatal(err)
	}
	var reverse func(value any)
	reverse = func(value any) {
		switch value := value.(type) {
		case map[string]any:
			for _, member := range value {
				reverse(member)
			}
		case []any:
			slices.Reverse(value)
			for _, element := range value {
				reverse(element)
			}
		}
	}
	reverse(root)
	body, err := json.Marshal(root)
	if err != nil {
		t.Fatal(err)
	}
	return body
}

// flatten brings what Decode said into the judge's form, and checks the order
// that a Scrape promises.
func flatten(t *testing.T, scrape model.Scrape) verdict {
	t.Helper()
	v := verdict{}
	for i, volume := range scrape.Volumes {
		if i > 0 && scrape.Volumes[i-1].Pod.Compare(volume.Pod) >= 0 {
			t.Errorf("volumes %v and %v are out of order", scrape.Volumes[i-1].Pod, volume.Pod)
		}
		if len(volume.Samples) != 1 || volume.Samples[0].Name != "" || volume.Pod.UID != "" {
			t.Errorf("%v is no volume", volume)
		}
		v[fmt.Sprintf("volume %q %q", volume.Pod.Namespace, volume.Pod.Name)] = judgedEntity{values: valuesOf(&volume.Samples[0])}
	}
	for g, group := range scrape.Groups {
		if g > 0 && scrape.Groups[g-1].Pod.Compare(group.Pod) >= 0 {
			t.Errorf("groups %v and %v are out of order", scrape.Groups[g-1].Pod, group.Pod)
		}
		if len(group.Samples) == 0 {
			t.Errorf("group %v is empty", group.Pod)
		}
		key := "node"
		if group.Pod != (model.PodRef{}) {
			key = fmt.Sprintf("pod %q %q %q", group.Pod.Namespace, group.Pod.Name, group.Pod.UID)
		}
		for i, sample := range group.Samples {
			if i > 0 && group.Samples[i-1].Name >= sample.Name {
				t.Errorf("%s: samples %q and %q are out of order", key, group.Samples[i-1].Name, sample.Name)
			}
			name := key
			if sample.Name != "" {
				name = fmt.Sprintf("%s container %q", key, sample.Name)
			}
			v[name] = judgedEntity{start: sample.Start, values: valuesOf(&sample)}
		}
	}
	return v
}

func valuesOf(s *model.Sample) map[model.Metric]uint64 {
	values := map[model.Metric]uint64{}
	for m := range model.NumMetrics {
		if x, ok := s.Get(m); ok {
			values[m] = x
		}
	}
	return values
}

// compare reports every difference.
func compare(t *testing.T, got, want verdict) {
	t.Helper()
	keys := slices.Collect(maps.Keys(got))
	keys = slices.AppendSeq(keys, maps.Keys(want))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		g, inGot := got[key]
		w, inWant := want[key]
		if inGot != inWant {
			t.Errorf("%s: decoded %v, judge says %v", key, inGot, inWant)
			continue
		}
		if inGot && (g.start != w.start || !maps.Equal(g.values, w.values)) {
			t.Errorf("%s:\n decoded start %d %v\n judged  start %d %v", key, g.start, g.values, w.start, w.values)
		}
	}
}
