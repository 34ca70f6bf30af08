package top

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"slices"
	"testing"
)

// Members of 52dc209 and today's exchange records in both directions. That release's code wrote these.
func TestReleasedRecords(t *testing.T) {
	const sumOfPods = "000000000000000000000002d8c0c1960be003000000000000000680897a80dac409ffbed606000000000000000000"
	for name, c := range map[string]struct {
		of        Level
		max       bool
		item, sum string
	}{
		"group": {
			Namespaces, false,
			"000873686f7000000000000002000002d8c0c1960be0038090a10f80a4e8030280897a80d1ca08d0c1c1960b000880897a80c8d007ffbed6068092f401000000000000000000",
			"000000000000000000000002d8c0c1960be003000000000000000880897a80c8d007ffbed6068092f401000000000000000000",
		},
		"means": {
			Pods, false,
			"0873686f70127765622d626364666700000000000002000002d8c0c1960be0038090a10f80a4e8030280897a80d1ca08d0c1c1960b000680897a80dac409ffbed60600000000000000000000000000090401010101020105010000",
			sumOfPods,
		},
		"maxima": {
			Pods, true,
			"0873686f70127765622d626364666700000000000002000002d8c0c1960be0038090a10f80a4e8030280897a80d1ca08d0c1c1960b000680897a80c8d007fface20400000000000000000000000000090401010101020105010000",
			sumOfPods,
		},
	} {
		t.Run(name, func(t *testing.T) {
			item, _ := hex.DecodeString(c.item)
			sum, _ := hex.DecodeString(c.sum)
			released := [][]byte{item, sum}
			node := sourceOf(t, slotRun{0, 60, []uint64{1, 9, 2, 4}})
			r := request(c.of, 240, 0)
			r.End, r.Resolution, r.Step, r.Max = t0+180, 60, 120, c.max

			unweighted := &Operation{Request: r, Curves: true}
			unweighted.Weighted = false
			if got := records(t, unweighted, node); !slices.EqualFunc(got, released, bytes.Equal) {
				t.Errorf("a released aggregator gets %x, want %x", got, released)
			}

			r.End = t0 + 239
			got, _ := rank(t, r, released, 1)
			want, _ := rank(t, r, records(t, &Operation{Request: r, Curves: true}, node), 1)
			if !reflect.DeepEqual(got.Result, want.Result) || !reflect.DeepEqual(slices.Collect(got.All()), slices.Collect(want.All())) {
				t.Errorf("a released agent's records rank as %+v, want %+v", *slices.Collect(got.All())[0].CPU, *slices.Collect(want.All())[0].CPU)
			}
		})
	}
}
