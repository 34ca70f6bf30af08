package kubelet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	statsapi "k8s.io/kubelet/pkg/apis/stats/v1alpha1"
)

// The most that Kubernetes plans for on one node, and a usual number of
// containers for that.
const fullPods, fullContainers = 110, 200

// BenchmarkDecode decodes the summary of a full node, with the kubelet's
// indentation and without it.
func BenchmarkDecode(b *testing.B) {
	for _, form := range []string{"indented", "compact"} {
		body := fullNode(b, fullPods, fullContainers, form == "indented")
		b.Run(form, func(b *testing.B) {
			b.SetBytes(int64(len(body)))
			b.ReportAllocs()
			for b.Loop() {
				if _, _, err := Decode(body); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func TestDecodeAllocations(t *testing.T) {
	body := fullNode(t, fullPods, fullContainers, true)
	scrape, skipped, err := Decode(body)
	if err != nil || len(skipped) > 0 || scrape.Entities() != 1+fullPods+fullContainers {
		t.Fatalf("%d entities, skipped %q, error %v", scrape.Entities(), skipped, err)
	}
	allocations := testing.AllocsPerRun(10, func() { _, _, _ = Decode(body) })
	t.Logf("%.0f allocations for %d bytes", allocations, len(body))
	if allocations > 500 {
		t.Errorf("%.0f allocations, want at most 500", allocations)
	}
}

// fullNode is a recorded answer with its pods and containers repeated, under
// other names, until there are so many.
func fullNode(t testing.TB, pods, containers int, indented bool) []byte {
	t.Helper()
	var summary statsapi.Summary
	if err := json.Unmarshal(recordedFull(t)[0], &summary); err != nil {
		t.Fatal(err)
	}
	recorded := summary.Pods
	summary.Pods = nil
	missing := containers
	for i := range pods {
		pod := recorded[i%len(recorded)]
		pod.PodRef.Name = fmt.Sprintf("%s-%d", pod.PodRef.Name, i/len(recorded))
		summary.Pods = append(summary.Pods, pod)
		missing -= len(pod.Containers)
	}
	for i := range missing {
		pod := &summary.Pods[i%pods]
		another := pod.Containers[0]
		another.Name += fmt.Sprint("-", i)
		pod.Containers = append(slices.Clone(pod.Containers), another)
	}
	body, err := json.Marshal(summary)
	if err != nil {
		t.Fatal(err)
	}
	if indented {
		var lines bytes.Buffer
		if err := json.Indent(&lines, body, "", " "); err != nil {
			t.Fatal(err)
		}
		return lines.Bytes()
	}
	return body
}
