package model

import "testing"

func TestSelectorText(t *testing.T) {
	shop := Matchers{Equal(NamespaceLabel, "shop"), Not(AnyOf("http.route", "/b", `/"a.`, "/b"))}
	for got, want := range map[string]string{
		Matchers{}.Selector("up"):       `up{}`,
		shop[:1].Selector(""):           `{namespace="shop"}`,
		shop[:1].Selector("job:up:sum"): `job:up:sum{namespace="shop"}`,
		shop.Selector("http.requests"):  `{"http.requests", namespace="shop", "http.route"!~"/\"a\\.|/b"}`,
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
