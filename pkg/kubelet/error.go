package kubelet

import "fmt"

// A Kind classifies a failed request to the kubelet. It serves as the value of a metric label.
type Kind string

const (
	// Unreachable: there was no response. The connection or the TLS handshake failed.
	Unreachable Kind = "unreachable"
	// Timeout: the response was incomplete at Config.Timeout or the caller's deadline.
	Timeout Kind = "timeout"
	// Canceled: the caller canceled the request.
	Canceled Kind = "canceled"
	// Unauthorized: the kubelet rejected the credentials (401), or the token is unreadable (status
	// 0).
	Unauthorized Kind = "unauthorized"
	// Forbidden: the kubelet denied access (403).
	Forbidden Kind = "forbidden"
	// Failed: any other status except 200, including redirects.
	Failed Kind = "failed"
	// Malformed: a complete body that is not a summary.
	Malformed Kind = "malformed"
	// Truncated: the connection ended before the body did.
	Truncated Kind = "truncated"
	// TooLarge: the body exceeds Config.MaxBody.
	TooLarge Kind = "too_large"
)

// String returns the kind as a label value.
func (k Kind) String() string { return string(k) }

// An Error describes a failed request. Its text ends with a suggested fix.
type Error struct {
	Kind   Kind
	Status int // the HTTP status; 0 if there was no response
	Err    error
}

// Error names the kind, the status if there was one, and the cause.
func (e *Error) Error() string {
	if e.Status == 0 {
		return fmt.Sprintf("kubelet %s: %v", e.Kind, e.Err)
	}
	return fmt.Sprintf("kubelet %s (status %d): %v", e.Kind, e.Status, e.Err)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }
