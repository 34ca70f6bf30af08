package promql

import (
	"fmt"
)

// An InvalidError reports a malformed request, or one whose text exceeds a limit. It corresponds
// to Prometheus' error type bad_data.
type InvalidError struct{ Err error }

func (e *InvalidError) Error() string { return e.Err.Error() }

func (e *InvalidError) Unwrap() error { return e.Err }

// Invalidf returns an [InvalidError] with the formatting of [fmt.Errorf].
func Invalidf(format string, args ...any) error { return &InvalidError{fmt.Errorf(format, args...)} }

// A TooManySamplesError reports that a query needs more than [Config.MaxSamples] samples.
type TooManySamplesError struct{ limit int }

func (e *TooManySamplesError) Error() string {
	return fmt.Sprintf("the query needs more than %d samples of individual pods: select a namespace or a shorter time, or aggregate them (sum by, avg by, …) so that the nodes compute the result", e.limit)
}
