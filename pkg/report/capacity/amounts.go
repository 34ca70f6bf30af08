package capacity

import (
	"math"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The indexes of [Amounts].
const (
	CPU = iota
	Memory
)

// Amounts holds millicores and bytes, or their products with seconds. Requests are whole numbers, so their sums are exact.
type Amounts [2]float64

// Plus returns the sum of a and b.
func (a Amounts) Plus(b Amounts) Amounts { return Amounts{a[CPU] + b[CPU], a[Memory] + b[Memory]} }

// Minus returns the difference of a and b, which may be negative.
func (a Amounts) Minus(b Amounts) Amounts { return a.Plus(b.Times(-1)) }

// Times returns a multiple of a.
func (a Amounts) Times(factor float64) Amounts { return Amounts{a[CPU] * factor, a[Memory] * factor} }

// amountsOf converts the cores and bytes that a function returns for the name of a resource.
func amountsOf(of func(resource string) float64) Amounts {
	return Amounts{math.Round(1000 * of("cpu")), math.Ceil(of("memory"))}
}

func requestsOf(p *state.Pod) Amounts { return amountsOf(p.Spec.Request) }

func allocatableOf(n *state.Node) Amounts { return amountsOf(n.Allocatable.Of) }
