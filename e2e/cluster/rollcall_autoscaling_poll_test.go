package main

import (
	"context"
	"encoding/json"
	"math"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
)

// pollSteadyPod requests the rate of a pod whose load never changes, and fails the test if it is wrong. stop returns the numbers
// of the responses, and may be called again.
func (m *market) pollSteadyPod() (stop func() (served, refused int)) {
	steady := scaler{"misspelt", marketAPI + "/pods/*/web_requests?labelSelector=app%3Dmisspelt&metricLabelSelector=handler%3Dcheckout"}
	m.eventually("the steady pod has a rate", func(ctx context.Context) error {
		_, err := m.fetch(ctx, steady)
		return err
	})
	var served, refused int
	poll := func() {
		body, err := m.fetch(m.Context(), steady)
		if err != nil {
			refused++
			m.Logf("at %s: %v: %s", time.Now().Format(time.TimeOnly), err, body)
			return
		}
		served++
		var list struct {
			Items []struct{ Value resource.Quantity }
		}
		hasValue := json.Unmarshal(body, &list) == nil && len(list.Items) == 1
		// The controller ignores a difference of a tenth.
		if !hasValue || math.Abs(list.Items[0].Value.AsApproximateFloat64()/lowLoad-1) > 0.1 {
			m.Errorf("got %s, want %d", body, lowLoad)
		}
	}
	ended := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(pollInterval); ; {
			poll()
			select {
			case <-ended:
				return
			case <-tick:
			}
		}
	})
	return sync.OnceValues(func() (int, int) {
		close(ended)
		running.Wait()
		m.Logf("%d requests were served, and %d failed", served, refused)
		return served, refused
	})
}
