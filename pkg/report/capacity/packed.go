package capacity

import (
	"errors"

	"github.com/rollcall-metrics/rollcall/pkg/packed"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// packedMark is the first byte of a packed [HistoryRecord]. No JSON begins with it.
const packedMark = 0

// The smallest sizes of the elements of lists, in bytes.
const minPeriodSize, minAmountsSize, minNamespaceSize = 2, 2, 1 + 2*minAmountsSize

// pack returns the binary form of the record. Members of all later versions read it, so it cannot change.
func (r *HistoryRecord) pack() []byte {
	b := packed.AppendBool([]byte{packedMark}, r.HasNode)
	b = packed.AppendBool(b, r.Label != nil)
	if r.Label != nil {
		b = packed.AppendText(b, *r.Label)
	}
	b = appendPeriods(b, r.Watched)
	b = appendPeriods(b, r.Sampled)
	b = appendCurve(b, r.Allocatable)
	b = appendCurve(b, r.Requested)
	b = appendCurve(b, r.Used)
	b = packed.AppendCount(b, len(r.Namespaces))
	for name, total := range r.Namespaces {
		b = packed.AppendText(b, name)
		b = appendAmounts(b, total.Requested, Amounts{})
		b = appendAmounts(b, total.Used, Amounts{})
	}
	return b
}

// unpack decodes the bytes that follow [packedMark].
func (r *HistoryRecord) unpack(b []byte) error {
	d := packed.NewDecoder(b)
	r.HasNode = d.Bool()
	if hasLabel := d.Bool(); hasLabel {
		r.Label = new(d.Text())
	}
	r.Watched = readPeriods(&d)
	r.Sampled = readPeriods(&d)
	r.Allocatable = readCurve(&d)
	r.Requested = readCurve(&d)
	r.Used = readCurve(&d)
	namespaces := d.Len(minNamespaceSize)
	r.Namespaces = make(map[string]Total, namespaces)
	for range namespaces {
		name := d.Text()
		r.Namespaces[name] = Total{Requested: readAmounts(&d, Amounts{}), Used: readAmounts(&d, Amounts{})}
	}
	if d.Failed() || d.More() {
		return errors.New("the record is malformed")
	}
	return nil
}

func appendPeriods(b []byte, set period.Set) []byte {
	b = packed.AppendCount(b, len(set))
	for _, p := range set {
		b = packed.AppendPeriod(b, p)
	}
	return b
}

func readPeriods(d *packed.Decoder) []period.Period {
	all := make([]period.Period, d.Len(minPeriodSize))
	for i := range all {
		all[i] = d.Period()
	}
	return all
}

// appendCurve encodes each step relative to the one before it. Allocatable and requested amounts rarely change.
func appendCurve(b []byte, curve []Amounts) []byte {
	b = packed.AppendCount(b, len(curve))
	var previous Amounts
	for _, a := range curve {
		b = appendAmounts(b, a, previous)
		previous = a
	}
	return b
}

func readCurve(d *packed.Decoder) []Amounts {
	curve := make([]Amounts, d.Len(minAmountsSize))
	var previous Amounts
	for i := range curve {
		curve[i] = readAmounts(d, previous)
		previous = curve[i]
	}
	return curve
}

func appendAmounts(b []byte, a, previous Amounts) []byte {
	b = packed.AppendFloat(b, a[CPU], previous[CPU])
	return packed.AppendFloat(b, a[Memory], previous[Memory])
}

func readAmounts(d *packed.Decoder, previous Amounts) Amounts {
	return Amounts{CPU: d.Float(previous[CPU]), Memory: d.Float(previous[Memory])}
}
