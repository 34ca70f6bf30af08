package bounded

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestMap(t *testing.T) {
	const maxSize, lifetime = 4, time.Hour
	type words = Map[byte, string]
	// A word has its first letter as its key, and its length as its size.
	put := func(m *words, word string) bool { return m.Put(word[0], word, len(word)) }
	for name, tt := range map[string]struct {
		change func(*words) bool
		ok     bool
		want   string
	}{
		"a new entry":                  {func(m *words) bool { return put(m, "c") }, true, "a bb c"},
		"no room":                      {func(m *words) bool { return put(m, "cc") }, false, "a bb"},
		"a larger value":               {func(m *words) bool { return put(m, "bbb") }, true, "a bbb"},
		"no room for the larger value": {func(m *words) bool { return put(m, "bbbb") }, false, "a bb"},
		"an unused entry makes room": {func(m *words) bool {
			time.Sleep(lifetime)
			m.Get('a')
			time.Sleep(time.Second)
			return put(m, "ccc")
		}, true, "a ccc"},
		"expiry without new entries": {func(m *words) bool {
			time.Sleep(lifetime + time.Second)
			m.Expire()
			return true
		}, true, ""},
		"a deleted entry makes room": {func(m *words) bool {
			m.DeleteFunc(func(_ byte, word string) bool { return word == "bb" })
			return put(m, "ccc")
		}, true, "a ccc"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := NewMap[byte, string](maxSize, lifetime)
				put(m, "a")
				put(m, "bb")
				ok := tt.change(m)
				values := slices.Sorted(slices.Values(m.Values()))
				if got := strings.Join(values, " "); ok != tt.ok || got != tt.want {
					t.Errorf("got %q, %t; want %q, %t", got, ok, tt.want, tt.ok)
				}
				if want := len(strings.Join(values, "")); m.Size() != want {
					t.Errorf("the size is %d, want %d", m.Size(), want)
				}
			})
		})
	}
}
