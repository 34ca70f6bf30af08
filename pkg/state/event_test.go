package state

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
)

func merged(events ...Event) []Event { return Merge(Log{Events: events}).Events }

// repetitions returns the states of an event that occurs at each multiple of some seconds in one interval.
func repetitions(every int64) (all []Event) {
	for at := int64(0); at < EventInterval; at += every {
		n := int32(len(all) + 1)
		all = append(all, Event{
			First: at, Last: at, Count: n, Message: []string{"", "a", "a", "b"}[n%4],
			Omitted: 2 * n, Omissions: []Occurrence{{At: at, Count: 2 * n}},
		})
	}
	return all
}

func TestMergeEvents(t *testing.T) {
	got := merged(
		Event{UID: "a", First: 10, Last: 20, Count: 2},
		Event{UID: "a", First: 10, Last: 30, Count: 3},
		Event{UID: "a", First: 700, Last: 710, Count: 5, Omitted: 1},
		Event{UID: "a", First: 700, Last: 710, Count: 5, Omitted: 1},
	)
	want := []Event{
		{UID: "a", First: 10, Last: 30, Count: 3, Occurrences: []Occurrence{{At: 10}, {At: 20, Count: 2}, {At: 30, Count: 3}}},
		{UID: "a", First: 700, Last: 710, Count: 5, Omitted: 1},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestLaterOccurrencesChangeNothing(t *testing.T) {
	for _, every := range []int64{1, 7, 45} {
		t.Run(fmt.Sprint("every ", every), func(t *testing.T) {
			all := repetitions(every)
			final := merged(all...)[0]
			var entry []Event
			for _, e := range all {
				entry = merged(append(entry, e)...)
				want, _ := entry[0].Before(e.Last + 1)
				got, ok := final.Before(e.Last + 1)
				if !ok || !reflect.DeepEqual(got, want) {
					t.Fatalf("until %d: got %+v, which was %+v", e.Last, got, want)
				}
				occurred := all[got.Last/every]
				if got.Count != occurred.Count || got.Message != occurred.Message || got.Omitted != occurred.Omitted {
					t.Fatalf("got %+v, want %+v", got, occurred)
				}
				if lag := e.Last - got.Last; lag >= sparseSeconds || lag > 0 && e.Count <= denseOccurrences {
					t.Fatalf("until %d, the last occurrence is at %d", e.Last, got.Last)
				}
			}
			if whole, _ := final.Before(EventInterval); int(whole.Count) != len(all) {
				t.Errorf("the whole interval has %d of %d occurrences", whole.Count, len(all))
			}
		})
	}
}

func TestOrderOfMergesDoesNotMatter(t *testing.T) {
	all := repetitions(3)
	want := merged(all...)
	random := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		cut := random.IntN(len(all) - 10)
		encoded, _ := json.Marshal(Log{Events: merged(all[:cut+10]...)})
		var stored Log
		if err := json.Unmarshal(encoded, &stored); err != nil {
			t.Fatal(err)
		}
		got := Merge(stored, Log{Events: merged(all[cut:]...)}, stored)
		if err := got.Validate(); err != nil || !reflect.DeepEqual(got.Events, want) {
			t.Fatalf("got %+v, %v; want %+v", got.Events, err, want)
		}
	}
}

func TestValidateOccurrences(t *testing.T) {
	var tooMany []Occurrence
	for at := range int64(maxOccurrences + 1) {
		tooMany = append(tooMany, Occurrence{At: at})
	}
	for name, list := range map[string][]Occurrence{
		"unsorted": {{At: 2}, {At: 1}}, "repeated": {{At: 1}, {At: 1}}, "other interval": {{At: EventInterval}}, "too many": tooMany,
	} {
		for _, e := range []Event{{Last: 99, Occurrences: list}, {Last: 99, Omissions: list}} {
			if l := (Log{Events: []Event{e}}); l.Validate() == nil {
				t.Errorf("%s: %+v is accepted", name, e)
			}
		}
	}
}
