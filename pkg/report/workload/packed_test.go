package workload

import (
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/filled"
)

// fullRecord returns a record in which every field is set.
func fullRecord() *Record {
	r := filled.New[Record]()
	for _, c := range r.Containers {
		c.Use.CPU.AddAll([]uint64{3, 250, 251}, 2)
		c.Use.Memory.AddAll([]uint64{1 << 20, 1 << 30}, 1)
	}
	return r
}

func TestPackedRecordHasAllFields(t *testing.T) {
	want := fullRecord()
	encoded := want.pack(nil)
	got := new(Record)
	if err := got.decode(encoded); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and the error %v, want %+v", got, err, want)
	}
	for n := range encoded {
		if err := new(Record).decode(encoded[:n]); err == nil {
			t.Errorf("the first %d of %d bytes are accepted", n, len(encoded))
		}
	}
}

func TestPackedHistogramsAreLimited(t *testing.T) {
	wide := new(Container)
	wide.Use.CPU.AddAll([]uint64{0, math.MaxUint64}, 1)
	r := Record{Spec: new(Spec), Containers: slices.Repeat([]*Container{wide}, 2000)}
	if _, err := ReadRecord(r.pack(nil)); err == nil {
		t.Error("the record is accepted")
	}
}

// A node has 30 such records, which should take at most 1000 allocations together.
func TestAllocationsOfPackedRecord(t *testing.T) {
	const maxAllocations = 1000 / 30
	r := fullRecord()
	r.Unseen = Pattern{}
	r.Spec.Resources = state.Resources{}
	amounts := state.Amounts{{Resource: "cpu", Value: 0.1}, {Resource: "memory", Value: 1 << 28}}
	for i := range r.Spec.Containers {
		r.Spec.Containers[i].Resources = state.Resources{Requests: amounts, Limits: amounts}
	}
	encoded := r.pack(nil)
	got := testing.AllocsPerRun(10, func() {
		if _, err := ReadRecord(encoded); err != nil {
			t.Fatal(err)
		}
	})
	t.Logf("%v allocations for a record with two containers", got)
	if got > maxAllocations {
		t.Errorf("want at most %d", maxAllocations)
	}
}

func FuzzReadRecord(f *testing.F) {
	f.Add(fullRecord().pack(nil))
	f.Fuzz(func(_ *testing.T, b []byte) { _, _ = ReadRecord(b) })
}
