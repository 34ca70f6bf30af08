package objects

import (
	"errors"
	"fmt"
	"net/url"
	"syscall"
	"testing"
)

func TestErrorsOmitTheURL(t *testing.T) {
	refused := &url.Error{Op: "Get", URL: "https://10.0.0.1/api/v1/pods?limit=500", Err: syscall.ECONNREFUSED}
	for err, want := range map[error]string{
		fmt.Errorf("wrapped: %w", refused): "connection refused",
		errors.New("too many requests"):    "too many requests",
	} {
		if got := withoutURL(err).Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
