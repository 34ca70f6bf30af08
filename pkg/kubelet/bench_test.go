package kubelet

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	statsapi "k8s.io/kubelet/pkg/apis/stats/v1alpha1"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// The most that Kubernetes plans for on one node, and a usual number of
// containers for that.
const fullPods, fullContainers = 110, 200

// BenchmarkDecode decodes both forms of the summary, for a usual node and for a full node. An agent
// decodes three light summaries and one full summary a minute.
func BenchmarkDecode(b *testing.B) {
	for _, pods := range []int{30, fullPods} {
		for form, recorded := range [...][]byte{Light: recordedLight(b), Full: recordedFull(b)[0]} {
			body := resized(b, recorded, pods, pods*fullContainers/fullPods)
			b.Run(fmt.Sprintf("%d pods/%v", pods, Form(form)), func(b *testing.B) {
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
}

func TestDecodeAllocations(t *testing.T) {
	body := resized(t, recordedFull(t)[0], fullPods, fullContainers)
	scrape, skipped, err := Decode(body)
	if err != nil || len(skipped) > 0 || scrape.Entities() != 1+fullPods+fullContainers {
		t.Fatalf("%d entities, skipped %q, error %v", scrape.Entities(), skipped, err)
	}
	if err := checkPartSize(body); err != nil {
		t.Errorf("a full node needs the slower check of each pod: %v", err)
	}
	// Decoding allocates about twice the body, and more with the race detector.
	if allocated := testenv.Allocated(func() { _, _, _ = Decode(body) }); allocated > 6*uint64(len(body)) {
		t.Errorf("decoding %d bytes allocated %d, want at most six times as many", len(body), allocated)
	}
}

// The limits of a part must leave room for a pod with all the containers that are kept.
func TestDecodeLargestPod(t *testing.T) {
	scrape, skipped, err := Decode(resized(t, recordedFull(t)[0], 1, maxContainers))
	if err != nil || len(skipped) > 0 || scrape.Entities() != 2+maxContainers {
		t.Errorf("%d entities, skipped %q, error %v", scrape.Entities(), skipped, err)
	}
}

// resized returns a recorded response with its pods and containers repeated, under
// other names, until there are so many. It has the kubelet's indentation.
func resized(t testing.TB, response []byte, pods, containers int) []byte {
	t.Helper()
	var summary statsapi.Summary
	if err := json.Unmarshal(response, &summary); err != nil {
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
	body, err := json.MarshalIndent(summary, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return body
}
