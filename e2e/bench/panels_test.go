package main

import (
	"fmt"
	"testing"
)

func TestCheckAgreement(t *testing.T) {
	matrix := func(value string) []byte {
		return fmt.Appendf(nil, `{"data":{"result":[{"metric":{},"values":[[15,"100"],[30,%q]]}]}}`, value)
	}
	empty := []byte(`{"data":{"result":[]}}`)
	for _, tt := range []struct {
		name         string
		ours, theirs []byte
		agree        bool
	}{
		{"equal", matrix("100"), matrix("100"), true},
		{"within the tolerance", matrix("100"), matrix("104"), true},
		{"the peer lacks samples", matrix("100"), matrix("50"), false},
		{"not a number", matrix("100"), matrix("NaN"), false},
		{"the peer has no data", matrix("100"), empty, false},
		{"neither has data", empty, empty, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if err := checkAgreement(tt.ours, tt.theirs); (err == nil) != tt.agree {
				t.Errorf("checkAgreement() = %v, want agreement %v", err, tt.agree)
			}
		})
	}
}
