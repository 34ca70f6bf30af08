package aggregate

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// A Comparison compares values with a number, as in PromQL. The zero Comparison keeps every value.
type Comparison struct {
	// Op is one of ==, !=, <, <=, > and >=. Number is its right operand, and must be finite.
	Op     string
	Number float64
	// Bool replaces each value by 1 or 0. Otherwise the values that fail are omitted.
	Bool bool
}

var comparisons = []string{"==", "!=", "<", "<=", ">", ">="}

// Holds reports whether a value passes the comparison. NaN passes only !=.
func (c Comparison) Holds(v float64) bool {
	switch c.Op {
	case "==":
		return v == c.Number
	case "!=":
		return v != c.Number
	case "<":
		return v < c.Number
	case "<=":
		return v <= c.Number
	case ">":
		return v > c.Number
	case ">=":
		return v >= c.Number
	}
	return true
}

// Apply returns the result of the comparison for a value, or none if it omits the value.
func (c Comparison) Apply(v, none float64) float64 {
	switch holds := c.Holds(v); {
	case c.Bool && holds:
		return 1
	case c.Bool:
		return 0
	case holds:
		return v
	}
	return none
}

// String returns the comparison as in PromQL, such as "> bool 5". It is empty for the zero Comparison.
func (c Comparison) String() string {
	if c.Op == "" {
		return ""
	}
	op := c.Op
	if c.Bool {
		op += " bool"
	}
	return op + " " + strconv.FormatFloat(c.Number, 'g', -1, 64)
}

// MarshalText implements [encoding.TextMarshaler].
func (c Comparison) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText parses the result of [Comparison.String] for a comparison that is not zero.
func (c *Comparison) UnmarshalText(text []byte) error {
	op, rest, _ := strings.Cut(string(text), " ")
	rest, isBool := strings.CutPrefix(rest, "bool ")
	number, err := parseFinite(rest)
	if err != nil || !slices.Contains(comparisons, op) {
		return fmt.Errorf("%.64q is not a comparison with a finite number", text)
	}
	*c = Comparison{op, number, isBool}
	return nil
}

func parseFinite(s string) (float64, error) {
	v, err := strconv.ParseFloat(s, 64)
	if err != nil || math.IsNaN(v) || math.IsInf(v, 0) {
		return 0, fmt.Errorf("%.64q is not a finite number", s)
	}
	return v, nil
}
