package wire

import "github.com/rollcall-metrics/rollcall/pkg/period"

const (
	// MediumSeconds and LongSeconds are the periods of history above which an operation is medium and long.
	// It must not delay shorter ones. The margins above three hours and a day are for the windows of functions.
	MediumSeconds = 4 * 3600
	LongSeconds   = 26 * 3600
)

// A Length is the class of an operation's period. Each has its own queue at an agent.
type Length int

// The lengths of operations.
const (
	Short Length = iota
	Medium
	Long
)

// LengthOf returns the length of an operation on a period.
func LengthOf(p period.Period) Length {
	switch seconds := p.To - p.From; {
	case seconds > LongSeconds:
		return Long
	case seconds > MediumSeconds:
		return Medium
	}
	return Short
}
