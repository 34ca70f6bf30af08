package model

import (
	"slices"
	"testing"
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

func TestOneOf(t *testing.T) {
	for _, values := range [][]string{nil, {""}, {"a.b"}, {"a.b", "c|d", ""}} {
		m := OneOf(PodLabel, values)
		for _, value := range []string{"", "a.b", "axb", "c|d", "c"} {
			if want := slices.Contains(values, value); m.Matches(value) != want {
				t.Errorf("%s matches %q: %t, want %t", m, value, !want, want)
			}
		}
	}
}

func TestAnd(t *testing.T) {
	s := Select(Present(PodLabel)).And(NodeLabel, []string{"b.c", "a"})
	parsed, err := ParseSelector(s.String())
	if err != nil {
		t.Fatal(err)
	}
	for node, want := range map[string]bool{"a": true, "b.c": true, "bxc": false, "": false} {
		if s.Match(NodeLabel, node) != want || parsed.Match(NodeLabel, node) != want || s.Matchers().Match(NodeLabel, node) != want {
			t.Errorf("%s does not always return %t for %q", s, want, node)
		}
	}
	if !s.Constrains(NodeLabel) || s.Without(PodLabel).Match(NodeLabel, "x") || s.Without(PodLabel).Without(NodeLabel) != nil {
		t.Errorf("the list of nodes in %s is not treated as a condition", s)
	}
}

func TestValues(t *testing.T) {
	for text, want := range map[string][]string{
		`pod="a"`:                    {"a"},
		`pod=~"a-1|b\\.c"`:           {"a-1", "b.c"},
		`pod!="a",pod=~"a|b"`:        {"a", "b"},
		`pod=~"a|b.c"`:               nil,
		`pod=~"(?i)a|b"`:             nil,
		`pod=~"a\\|b"`:               nil,
		`pod!~"a|b"`:                 nil,
		`namespace="a",pod=~"web.*"`: nil,
	} {
		s, err := ParseSelector(text)
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := s.Values(PodLabel); !slices.Equal(got, want) || ok != (want != nil) {
			t.Errorf("%s: got %q and %t, want %q", text, got, ok, want)
		}
	}
}
