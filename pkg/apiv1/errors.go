package apiv1

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Unauthorized is the error code for a request that is not authenticated.
const Unauthorized query.Code = "unauthorized"

// notAllowed is the error code for a method other than GET or HEAD.
const notAllowed query.Code = "method_not_allowed"

// retryAfter is the Retry-After header of a 429, in seconds. A query to all
// nodes takes less time than that.
const retryAfter = "1"

// status is the one place that maps errors to HTTP.
func status(c query.Code) int {
	switch c {
	case Unauthorized:
		return http.StatusUnauthorized
	case query.Forbidden:
		return http.StatusForbidden
	case query.NotFound:
		return http.StatusNotFound
	case query.Invalid:
		return http.StatusBadRequest
	case notAllowed:
		return http.StatusMethodNotAllowed
	case query.TooManyRequests:
		return http.StatusTooManyRequests
	}
	return http.StatusServiceUnavailable
}

// NoSuchPath returns the error for a path that has no route. Plugins up to 0.6 depend on the start of its text.
func NoSuchPath(path, advice string) error {
	return &query.Error{Code: query.NotFound, Reason: query.UnknownPath, Message: fmt.Sprintf("no such path: %.300s; %s", path, advice)}
}

// invalidParameter returns the error for the value of a parameter.
func invalidParameter(name, format string, args ...any) error {
	message := fmt.Sprintf("parameter %q: %s", name, fmt.Sprintf(format, args...))
	return &query.Error{Code: query.Invalid, Parameter: name, Message: message}
}

// checkNames returns an error if a request has a parameter that its route lacks.
func checkNames(v url.Values, known []string) error {
	for name := range v {
		if !slices.Contains(known, name) {
			message := fmt.Sprintf("unknown parameter %.300q; known are %s", name, strings.Join(known, ", "))
			return &query.Error{Code: query.Invalid, Reason: query.UnknownParameter, Parameter: name, Message: message}
		}
	}
	return nil
}

// Refuse writes err as an /api/v1 error response. Use it to reject a request
// before it reaches the handler.
func Refuse(w http.ResponseWriter, err error) { writeError(w, err, nil) }

// writeError writes an error response. c may be nil.
func writeError(w http.ResponseWriter, err error, c *coverage.Coverage) {
	e := &query.Error{Code: query.Unavailable, Message: err.Error()}
	_ = errors.As(err, &e)
	body := coverage.AppendString([]byte(`{"error":{"code":`), string(e.Code))
	if e.Reason != "" {
		body = coverage.AppendString(append(body, `,"reason":`...), string(e.Reason))
	}
	if e.Parameter != "" {
		body = coverage.AppendString(append(body, `,"parameter":`...), e.Parameter)
	}
	body = append(coverage.AppendString(append(body, `,"message":`...), e.Message), '}')
	if c != nil {
		body = c.AppendJSON(append(body, `,"coverage":`...))
	}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", "application/json")
	if e.Code == query.TooManyRequests {
		w.Header().Set("Retry-After", retryAfter)
	}
	w.WriteHeader(status(e.Code))
	_, _ = w.Write(append(body, '}', '\n'))
}
