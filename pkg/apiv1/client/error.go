package client

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// maxError limits the bytes of a non-JSON error response that are shown.
const maxError = 300

// An Error describes an unsuccessful response.
type Error struct {
	Status int `json:"-"`
	// Code is the kind of error, such as not_found or Prometheus' bad_data. It is
	// empty if the response is not in a format of /api/v1.
	Code string
	// Reason and Parameter are as in a [query.Error].
	Reason    query.Reason
	Parameter string
	Message   string
}

func (e *Error) Error() string { return e.Message }

// IsUnsupported reports whether the aggregator lacks the route or a parameter of the request.
func (e *Error) IsUnsupported() bool {
	return e.Reason == query.UnknownPath || e.Reason == query.UnknownParameter
}

// IsInvalid reports whether err is an [*Error] that rejects a parameter.
func IsInvalid(err error, parameter string) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Parameter == parameter
}

// parseError returns the error that a response describes.
func parseError(response *http.Response) error {
	text, _ := io.ReadAll(io.LimitReader(response.Body, 1<<20)) // a partial body is still useful
	var body struct{ Error Error }
	if json.Unmarshal(text, &body) == nil && body.Error.Message != "" {
		e := &body.Error
		e.Status = response.StatusCode
		if e.Reason == "" && e.Parameter == "" {
			e.completeReleased()
		}
		return e
	}
	var prometheus struct{ ErrorType, Error string }
	if json.Unmarshal(text, &prometheus) == nil && prometheus.Error != "" {
		return &Error{Status: response.StatusCode, Code: prometheus.ErrorType, Message: prometheus.Error}
	}
	message := strings.TrimSpace(string(text[:min(len(text), maxError)]))
	if message == "" {
		message = response.Status
	}
	return &Error{Status: response.StatusCode, Message: message}
}

// Aggregators up to 0.6 send neither a reason nor a parameter. These expressions match their texts, which cannot change.
var (
	releasedUnknownPath      = regexp.MustCompile(`^no such path`)
	releasedUnknownParameter = regexp.MustCompile(`^unknown parameter|^parameter "\w+" is not for .*; known are`)
	releasedParameter        = regexp.MustCompile(`^parameter "(\w+)": `)
)

// completeReleased derives the fields that an aggregator up to 0.6 omits.
func (e *Error) completeReleased() {
	switch invalid := releasedParameter.FindStringSubmatch(e.Message); {
	case releasedUnknownPath.MatchString(e.Message):
		e.Reason = query.UnknownPath
	case releasedUnknownParameter.MatchString(e.Message):
		e.Reason = query.UnknownParameter
	case invalid != nil:
		e.Parameter = invalid[1]
	}
}
