package model

import (
	"regexp"
	"slices"
	"testing"
	"unicode/utf8"
)

func TestSelector(t *testing.T) {
	for text, want := range map[string]map[string]bool{ // values of pod, and whether they match
		``:                          {"": true, "cart": true},
		`pod="cart"`:                {"cart": true, "cart-1": false, "": false},
		`pod!="cart"`:               {"cart": false, "": true},
		`pod=~"cart|web"`:           {"cart": true, "web": true, "web-1": false, "cart|web": false},
		`pod=~"(cart|web)"`:         {"cart": true, "web": true, "(cart": false},
		`pod=~"(ca|w)(rt|eb)"`:      {"cart": true, "ca": false},
		`pod=~"cart|"`:              {"cart": true, "": true, "web": false},
		`pod!~"cart|web"`:           {"cart": false, "": true},
		`pod=~"ca.t"`:               {"cart": true, "ca\nt": true, "cart-1": false},
		`pod=~".+",pod!~"kube-.*"`:  {"cart": true, "kube-proxy": false, "": false},
		`pod="a\"b,c"`:              {`a"b,c`: true},
		`namespace="x",pod=~"ca.*"`: {"cart": true},
		`pod=~"(?i)CART"`:           {"cart": true},
	} {
		s, err := ParseSelector(text)
		if err != nil || s.String() != text {
			t.Errorf("%s: %v, %v", text, s, err)
			continue
		}
		for value, matches := range want {
			if s.Match(PodLabel, value) != matches {
				t.Errorf("%s: %q: %v", text, value, !matches)
			}
		}
	}
	for _, text := range []string{`pod`, `pod=cart`, `pod="cart`, `pod=="cart"`, `pod=~"("`, `pod="a"pod="b"`, `pod="a",`, `image="x"`, `="x"`, `"="`} {
		if s, err := ParseSelector(text); err == nil {
			t.Errorf("%s: %v", text, s)
		}
	}
}

// Lists of names are not matched by the regular expression that they are, but the same.
func FuzzMatcher(f *testing.F) {
	for _, s := range []string{"a|b", "", "|", "a||b", "(?i)a", "a|b.", "\xff", "-|[a]", `\Qa`, "(a|b)"} {
		f.Add(s, "a")
	}
	f.Fuzz(func(t *testing.T, pattern, value string) {
		re, err := regexp.Compile("(?s)" + pattern)
		if err != nil || !utf8.ValidString(value) {
			return
		}
		m, err := NewMatcher(PodLabel, "=~", pattern)
		if err != nil {
			t.Fatalf("%q: %v", pattern, err)
		}
		if re.Longest(); m.Matches(value) != slices.Equal(re.FindStringIndex(value), []int{0, len(value)}) {
			t.Errorf("%q of %q: %v", pattern, value, m.Matches(value))
		}
	})
}
