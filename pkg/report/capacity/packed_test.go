package capacity

import (
	"reflect"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/testing/filled"
)

func TestPackedRecordHasAllFields(t *testing.T) {
	want := filled.New[HistoryRecord]()
	want.Used[1] = Amounts{0.1, 1e300}
	encoded := want.pack()
	got := new(HistoryRecord)
	if err := got.decode(encoded); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and the error %v, want %+v", got, err, want)
	}
	for n := range encoded {
		if err := new(HistoryRecord).decode(encoded[:n]); err == nil {
			t.Errorf("the first %d of %d bytes are accepted", n, len(encoded))
		}
	}
}

func FuzzReadHistory(f *testing.F) {
	f.Add(filled.New[HistoryRecord]().pack())
	f.Fuzz(func(_ *testing.T, b []byte) { _, _ = new(History).Read(b) })
}
