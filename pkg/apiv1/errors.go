package apiv1

import (
	"errors"
	"net/http"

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

// Refuse writes err as an /api/v1 error response. Use it to reject a request
// before it reaches the handler.
func Refuse(w http.ResponseWriter, err error) { writeError(w, err, nil) }

// writeError writes an error response. c may be nil.
func writeError(w http.ResponseWriter, err error, c *coverage.Coverage) {
	e := &query.Error{Code: query.Unavailable, Message: err.Error()}
	_ = errors.As(err, &e)
	body := coverage.AppendString([]byte(`{"error":{"code":`), string(e.Code))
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
