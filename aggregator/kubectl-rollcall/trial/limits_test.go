package trial

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

func TestInterval(t *testing.T) {
	for kubelets, seconds := range map[int]time.Duration{1: 15, 150: 15, 151: 30, 300: 30, 301: 60, MaxKubelets: 60} {
		if got := interval(kubelets); got != seconds*time.Second {
			t.Errorf("%d kubelets: got %v, want %d s", kubelets, got, seconds)
		}
	}
}

type instant struct{}

func (instant) RoundTrip(*http.Request) (*http.Response, error) { return new(http.Response), nil }

func TestThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport, start := throttle(instant{}), time.Now()
		for range MaxKubelets {
			if _, err := transport.RoundTrip(httptest.NewRequest(http.MethodGet, "/", nil)); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(start).Round(time.Second); took != 10*time.Second {
			t.Errorf("%d requests took %v, want 10s", MaxKubelets, took)
		}
	})
}
