package cluster

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"k8s.io/klog/v2"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// errorsPerMinute limits the warnings of Kubernetes' libraries. They log an error for every
// malformed request to the authenticated port, which any client can send.
const errorsPerMinute = 10

// LogKubernetes redirects the logs of Kubernetes' libraries to log, for the whole process. A few
// errors per minute become warnings. All other records become debug messages.
func LogKubernetes(log *slog.Logger) {
	klog.SetSlogLogger(slog.New(libraries{log.Handler(), obs.NewLogLimiter(errorsPerMinute, time.Minute)}))
}

type libraries struct {
	to     slog.Handler
	rarely *obs.LogLimiter
}

// Enabled implements [slog.Handler]. It excludes the verbose levels, which contain headers and
// bodies.
func (l libraries) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelError || (level >= slog.LevelInfo && l.to.Enabled(ctx, slog.LevelDebug))
}

func (l libraries) Handle(ctx context.Context, r slog.Record) error {
	level := slog.LevelDebug
	if r.Level >= slog.LevelError && !isOfDisconnect(r) {
		if skipped, ok := l.rarely.Allow("error"); ok {
			level = slog.LevelWarn
			if skipped > 0 {
				r.AddAttrs(slog.Int("skipped", skipped))
			}
		}
	}
	if !l.to.Enabled(ctx, level) {
		return nil
	}
	r.Level = level
	return l.to.Handle(ctx, r)
}

// isOfDisconnect reports whether a record only shows that a client has left. API servers do not read the responses with which
// they check that an API is available.
func isOfDisconnect(r slog.Record) bool {
	found := r.Message == "Timeout or abort while handling" || r.Message == "Post-timeout activity"
	for a := range r.Attrs {
		if a.Key == "err" {
			text := a.Value.String()
			found = found || strings.HasSuffix(text, "http2: stream closed") || strings.HasSuffix(text, http.ErrHandlerTimeout.Error())
		}
	}
	return found
}

func (l libraries) WithAttrs(attrs []slog.Attr) slog.Handler {
	return libraries{l.to.WithAttrs(attrs), l.rarely}
}

func (l libraries) WithGroup(name string) slog.Handler {
	return libraries{l.to.WithGroup(name), l.rarely}
}
