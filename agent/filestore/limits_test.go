package filestore

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

// Aggregators refuse a report with more copies, and would then use none of them.
func TestMaxCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		holder := newAgent(t, "holder", ample)
		for i := range copies.MaxCopies {
			if err := holder.Hold(fmt.Sprint("n", i), "grant"); err != nil {
				t.Fatal(err)
			}
		}
		if err := holder.Hold("one-more", "grant"); !errors.Is(err, ErrNoRoom) {
			t.Errorf("got %v, want %v", err, ErrNoRoom)
		}
	})
}

func TestParseWant(t *testing.T) {
	longest := Want{Have: slices.Repeat([]ID{{Kind: kindSamples}}, maxHave), After: 1}
	text, _ := json.Marshal(longest)
	if got, err := ParseWant(text); err != nil || !slices.Equal(got.Have, longest.Have) || got.After != 1 {
		t.Errorf("the longest list has become one of %d files: %v", len(got.Have), err)
	}
	if got, err := ParseWant([]byte(`{"have":[{}` + strings.Repeat(",{}", MaxWant/4) + "]}")); err == nil {
		t.Errorf("a list of %d files was accepted", len(got.Have))
	}
}
