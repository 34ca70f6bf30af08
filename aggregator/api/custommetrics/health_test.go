package custommetrics

import "testing"

func TestFailing(t *testing.T) {
	healthy := target{pod: "a", isUp: true, succeeded: 4}
	for name, test := range map[string]struct {
		other           target
		ofGauge, ofRate int
	}{
		"a port without metrics":      {target{pod: "a", failed: 4}, 0, 0},
		"a port that has gone down":   {target{pod: "a", succeeded: 3, failed: 1}, 1, 1},
		"another pod that is down":    {target{pod: "b", failed: 4}, 1, 1},
		"a failure within the window": {target{pod: "b", isUp: true, succeeded: 3, failed: 1}, 0, 0},
		"a failure at its start":      {target{pod: "b", isUp: true, succeeded: 3, failed: 1, beganDown: true}, 0, 1},
	} {
		all := []target{healthy, test.other}
		if ofGauge, ofRate := failing(all, false), failing(all, true); len(ofGauge) != test.ofGauge || len(ofRate) != test.ofRate {
			t.Errorf("%s: got %v for a gauge and %v for a rate", name, ofGauge, ofRate)
		}
	}
}
