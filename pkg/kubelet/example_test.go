package kubelet_test

import (
	"fmt"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// An invalid number costs its pod, but not the response.
func ExampleDecode() {
	scrape, skipped, err := kubelet.Decode([]byte(`{
		"node": {"cpu": {"usageNanoCores": 250000000}},
		"pods": [{
			"podRef": {"namespace": "shop", "name": "cart", "uid": "1"},
			"containers": [{"name": "app", "cpu": {"usageNanoCores": 7}, "memory": {"workingSetBytes": 4096}}]
		}, {
			"podRef": {"namespace": "shop", "name": "web", "uid": "2"},
			"containers": [{"name": "app", "cpu": {"usageNanoCores": 8}, "memory": {"workingSetBytes": -1}}]
		}]
	}`))
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, group := range scrape.Groups {
		for _, sample := range group.Samples {
			cpu, _ := sample.Get(model.CPU)
			fmt.Printf("%q %q: %d nanocores, memory known: %v\n", group.Pod.Name, sample.Name, cpu, sample.Has(model.WorkingSet))
		}
	}
	fmt.Println(skipped)
	// Output:
	// "" "": 250000000 nanocores, memory known: false
	// "cart" "app": 7 nanocores, memory known: true
	// [pod shop/web: pod skipped: containers.memory.workingSetBytes is a JSON number -1]
}
