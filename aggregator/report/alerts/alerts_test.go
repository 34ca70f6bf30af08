package alerts

import (
	"testing"

	"github.com/prometheus/prometheus/model/labels"
)

func TestDistinguishingLabels(t *testing.T) {
	all := labels.FromStrings("alertname", "SiteDown", "severity", "page", "namespace", "shop", "instance", "https://shop.example", "job", "probe")
	if got, want := distinguishing(all), `instance="https://shop.example", job="probe"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
