package obs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"

	"github.com/prometheus/client_golang/prometheus"
)

// The messages of the records that [CountPanics] counts. Prometheus' engine recovers by itself.
const (
	panicMessage       = "recovered from a panic"
	enginePanicMessage = "runtime panic during query evaluation"
)

// ErrPanic is wrapped by the error of an item whose processing has panicked.
var ErrPanic = errors.New("unexpected error")

// Guard calls f, which processes one item such as a rule or an object. If f panics, Guard logs that with
// the attributes, and returns an error that wraps [ErrPanic]. log may be nil.
func Guard(log *slog.Logger, f func() error, attrs ...slog.Attr) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("%w: %.500s", ErrPanic, fmt.Sprint(v))
			logPanic(log, v, attrs...)
		}
	}()
	return f()
}

// GuardHandler returns a handler in which a panic of h aborts only that request, and is logged.
func GuardHandler(h http.Handler, log *slog.Logger) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			v := recover()
			if v == nil {
				return
			}
			if err, ok := v.(error); !ok || !errors.Is(err, http.ErrAbortHandler) {
				logPanic(log, v, slog.String("method", r.Method), slog.String("path", r.URL.Path))
			}
			panic(http.ErrAbortHandler)
		}()
		h.ServeHTTP(w, r)
	})
}

func logPanic(log *slog.Logger, v any, attrs ...slog.Attr) {
	if log == nil {
		return
	}
	attrs = append(attrs, slog.String("panic", fmt.Sprint(v)), slog.String("stack", string(debug.Stack())))
	log.LogAttrs(context.Background(), slog.LevelError, panicMessage, attrs...)
}

// CountPanics returns a logger like log that also counts the panics of [Guard], [GuardHandler] and
// the PromQL engine, so that components need no counter of their own. It registers the metric with reg.
func CountPanics(log *slog.Logger, reg prometheus.Registerer) *slog.Logger {
	panics := prometheus.NewCounter(prometheus.CounterOpts{
		Name: "rollcall_panics_total",
		Help: "Panics that failed one request, rule or watched object. Each is a bug, and the log has its stack.",
	})
	reg.MustRegister(panics)
	return slog.New(panicCounter{log.Handler(), panics})
}

// A panicCounter is the [slog.Handler] of [CountPanics].
type panicCounter struct {
	next   slog.Handler
	panics prometheus.Counter
}

func (h panicCounter) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelError || h.next.Enabled(ctx, level)
}

func (h panicCounter) Handle(ctx context.Context, r slog.Record) error {
	if r.Message == panicMessage || r.Message == enginePanicMessage {
		h.panics.Inc()
	}
	if !h.next.Enabled(ctx, r.Level) {
		return nil
	}
	return h.next.Handle(ctx, r)
}

func (h panicCounter) WithAttrs(attrs []slog.Attr) slog.Handler {
	return panicCounter{h.next.WithAttrs(attrs), h.panics}
}

func (h panicCounter) WithGroup(name string) slog.Handler {
	return panicCounter{h.next.WithGroup(name), h.panics}
}
