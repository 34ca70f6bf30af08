package query

import "fmt"

// A Code classifies an error. Its value appears in JSON responses.
type Code string

const (
	// NotFound means that there is no such node, namespace, pod or container.
	NotFound Code = "not_found"
	// Forbidden means that the caller may not see the named object. It does not reveal whether
	// the object exists.
	Forbidden Code = "forbidden"
	// Invalid means that the request is malformed.
	Invalid Code = "invalid_parameter"
	// Incomplete means that nodes are missing and the request does not accept a partial
	// result.
	Incomplete Code = "incomplete"
	// Unavailable means that the request cannot be served now.
	Unavailable Code = "unavailable"
	// TooManyRequests means that too many other queries are running.
	TooManyRequests Code = "too_many_requests"
)

// A Reason distinguishes errors of one [Code] on which clients act differently. Its value appears in JSON responses.
type Reason string

const (
	// UnknownPath means that this version has no such route. The code is [NotFound].
	UnknownPath Reason = "unknown_path"
	// UnknownParameter means that the route has no such parameter in this version. The code is [Invalid].
	UnknownParameter Reason = "unknown_parameter"
)

// An Error is an error with a [Code]. Its message may be shown to clients.
type Error struct {
	Code    Code
	Message string
	// Reason may be empty.
	Reason Reason
	// Parameter is the name of the parameter that is invalid, if the error concerns one.
	Parameter string
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an [*Error] with the code and a formatted message.
func Errorf(code Code, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}
