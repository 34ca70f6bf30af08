package aggregate

import "fmt"

// MaxSteps limits the steps of an aggregation. It is Prometheus' limit.
const MaxSteps = 11_000

// An Operator aggregates the values of several series at one step.
type Operator string

// The operators.
const (
	Sum   Operator = "sum"
	Min   Operator = "min"
	Max   Operator = "max"
	Count Operator = "count"
	Avg   Operator = "avg"
	Group Operator = "group"
)

// Operators lists all operators.
var Operators = []Operator{Sum, Min, Max, Count, Avg, Group}

// Combine aggregates two values, of which either may be NaN. As in PromQL, [Min] and [Max] prefer a
// number. For [Count] and [Avg], it adds the counts or sums.
func (o Operator) Combine(a, b float64) float64 {
	switch {
	case o == Sum, o == Count, o == Avg:
		return a + b
	case a != a, o == Min && b < a, o == Max && b > a:
		return b
	}
	return a
}

// Join aggregates values into the values of a group, step by step. NaN means no value. For [Avg],
// it adds the sums.
func (o Operator) Join(into, values []float64) {
	into = into[:len(values)]
	switch o {
	case Min:
		for i, v := range values {
			if v < into[i] || into[i] != into[i] {
				into[i] = v
			}
		}
	case Max:
		for i, v := range values {
			if v > into[i] || into[i] != into[i] {
				into[i] = v
			}
		}
	case Group:
		for i, v := range values {
			if v == v {
				into[i] = v
			}
		}
	default:
		for i, v := range values {
			switch had := into[i]; {
			case had != had:
				into[i] = v
			case v == v:
				into[i] = had + v
			}
		}
	}
}

// A TooMuchError reports that a result exceeds a limit of values.
type TooMuchError struct{ Limit int }

func (e *TooMuchError) Error() string {
	return fmt.Sprintf("the result has more than %d values: aggregate by fewer labels, select less, or take a larger step or a shorter time; inside topk, aggregate by node as well", e.Limit)
}
