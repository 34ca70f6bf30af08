package query_test

import (
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

func TestSharesReadableBy(t *testing.T) {
	name := func(metric string) model.Matchers { return model.Matchers{model.Equal(model.NameLabel, metric)} }
	platform := model.Equal(model.NamespaceLabel, "platform")
	shares := query.Shares{
		{Namespace: "platform", Matchers: model.Matchers{model.Matching(model.NameLabel, "aws_.+"), platform}},
		{Namespace: "platform", Matchers: name("requests").With(platform), ReaderLabel: "team"},
	}
	const aws, requests = `{__name__=~"aws_.+", namespace="platform"}`, `{__name__="requests", namespace="platform", `
	teams := query.Namespaces{Names: []string{"bank", "shop"}}
	for _, tt := range []struct {
		name     string
		readers  query.Namespaces
		selector model.Matchers
		want     string
	}{
		{"shared with all", teams, name("aws_depth"), aws},
		{"shared by a label", teams, name("requests"), requests + `team=~"bank|shop"}`},
		{"one of the readers", teams, name("requests").With(model.Equal("team", "shop")), requests + `team="shop"}`},
		{"another reader", teams, name("requests").With(model.Equal("team", "vault")), ""},
		{"without a reader", teams, name("requests").With(model.Equal("team", "")), ""},
		{"all namespaces", query.Namespaces{All: true}, name("requests"), requests + `team!=""}`},
		{"no namespace", query.Namespaces{}, nil, ""},
		{"another metric", teams, name("keys"), ""},
		{"a list of other metrics", teams, model.Matchers{model.AnyOf(model.NameLabel, "keys", "up")}, ""},
		{"another exporter", teams, name("aws_depth").With(model.Equal(model.NamespaceLabel, "vault")), ""},
		{"any series", teams, nil, aws + " " + requests + `team=~"bank|shop"}`},
	} {
		var got []string
		for _, share := range shares.ReadableBy(tt.readers, tt.selector) {
			got = append(got, share.Matchers.Selector(""))
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}
