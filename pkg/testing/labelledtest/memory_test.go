package labelledtest

import "testing"

func TestMemory(t *testing.T) {
	m := &Memory{}
	TestReader(t, m, m.Append, 946684800)
}
