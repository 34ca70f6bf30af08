package model

import "testing"

func TestBetweenMatchesAllValuesOfItsRange(t *testing.T) {
	values := []string{"", "\n", "-", ".", "a", "a\n", "a-", "a.b", "a]", "aa", "ab", "abc", "axb", "b", "z", "é", "éa", "ê", "\xff"}
	for _, first := range values {
		for _, last := range values {
			m := Between(PodLabel, first, last)
			for _, v := range values {
				if isInside := v >= first && (last == "" || v <= last); isInside && !m.Matches(v) {
					t.Errorf("%v, for %q to %q, omits %q", m, first, last, v)
				}
			}
		}
	}
}

func TestBetweenOmitsDistantValues(t *testing.T) {
	m := Between(PodLabel, "web-c4x", "web-f9z")
	for _, v := range []string{"", "api-d", "web", "web-", "web-b9z", "web-g", "xeb-d"} {
		if m.Matches(v) {
			t.Errorf("%v matches %q", m, v)
		}
	}
}
