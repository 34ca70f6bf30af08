package obs

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestPanicsAreLoggedAndCounted(t *testing.T) {
	var logged bytes.Buffer
	log := CountPanics(slog.New(slog.NewTextHandler(&logged, nil)), prometheus.NewRegistry())
	panics := log.Handler().(panicCounter).panics
	log.Error("another error")
	if err := Guard(log, func() error { return nil }); err != nil {
		t.Errorf("error %v without a panic", err)
	}

	err := Guard(log.With("server", "api"), func() error { panic("bug") }, slog.String("rule", "A"))
	if !errors.Is(err, ErrPanic) || err.Error() != "unexpected error: bug" {
		t.Errorf("error %v", err)
	}
	if !strings.Contains(logged.String(), "server=api rule=A panic=bug stack=") {
		t.Errorf("logged %s", &logged)
	}
	if n := testutil.ToFloat64(panics); n != 1 {
		t.Errorf("%v panics, want 1", n)
	}
}
