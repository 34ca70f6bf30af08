package mismatch

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

type seriesList []labels.Labels

func (all seriesList) LabelNames(_ context.Context, ms model.Matchers) (names []string, _ error) {
	for _, s := range all {
		if ms.MatchSeries(s) {
			s.Range(func(l labels.Label) { names = append(names, l.Name) })
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (all seriesList) LabelValues(_ context.Context, name string, ms model.Matchers) (values []string, _ error) {
	for _, s := range all {
		if ms.MatchSeries(s) && s.Has(name) {
			values = append(values, s.Get(name))
		}
	}
	slices.Sort(values)
	return values, nil
}

func TestCheck(t *testing.T) {
	var all seriesList
	for _, text := range []string{
		"__name__ up job production/cart namespace shop",
		"__name__ up job idle namespace blog",
		"__name__ requests job production/cart namespace shop code 200 method GET result success zone zone-a",
		"__name__ requests job other namespace wiki status 200",
		"__name__ up job other namespace wiki service orders",
		"__name__ client_errors job production/cart namespace shop service orders",
		"__name__ latency_bucket job other namespace wiki service orders le 1.0",
		"__name__ kube_job_failed namespace shop condition true",
	} {
		all = append(all, labels.FromStrings(strings.Fields(text)...))
	}
	for selector, want := range map[string]string{
		`requests{code="200"}`:                       "",
		`requests{code=~"5.."}`:                      "",
		`requests{code="500"}`:                       "",
		`requests{method="SET"}`:                     "",
		`requests{result="failure"}`:                 "",
		`requests{zone="zone-b"}`:                    "",
		`requests{error_type="timeout"}`:             "",
		`requests{cause!=""}`:                        "",
		`requests{job="idle", other="label"}`:        "",
		`errors_total{job="production/cart", a="b"}`: "",
		`up{job="kube-scheduler"}`:                   "",
		`kube_job_failed{namespace="blog"}`:          "",
		`kube_job_failed{reason="Evicted"}`:          "",
		`requests{namespace="shop", status=~"5.."}`:  `the metric has no label status, but has "code, method, result, zone"`,
		`requests{http_code="500"}`:                  `the metric has no label http_code, and the nearest is "code"`,
		`requests{methd!=""}`:                        `the metric has no label methd, and the nearest is "method"`,
		`requests{code="500", method="get"}`:         `the nearest value of method is "GET"`,
		`requests{result=~"suxcess|other"}`:          `the nearest value of result is "success"`,
		`requests{job="cart"}`:                       `no target has such a value of job, and the nearest is "production/cart"`,
		`up{namespace="${NAMESPACE}"}`:               `no target has such a value of namespace`,
		`client_errors{service="payments"}`:          "",
		`client_errors{service="ordres"}`:            `the nearest value of service is "orders"`,
		`latency_bucket{service="payments"}`:         `no target has such a value of service`,
		`latency_bucket{le="1"}`:                     `the nearest value of le is "1.0"`,
		`kube_job_failed{namespace="shpo"}`:          `the nearest value of namespace is "shop"`,
	} {
		t.Run(selector, func(t *testing.T) {
			expr, err := expression.Parse(selector)
			if err != nil {
				t.Fatal(err)
			}
			found, err := Check(t.Context(), all, parser.ExtractSelectors(expr)[0])
			_, got, _ := strings.Cut(found.Hint, " matches no recent series: ")
			if err != nil || got != want {
				t.Errorf("got %q and %v, want %q", found.Hint, err, want)
			}
		})
	}
}

// A confinedList fails a listing without a namespace.
type confinedList struct{ seriesList }

var errAllNodes = errors.New("the listing goes to all nodes")

func (l confinedList) LabelNames(ctx context.Context, ms model.Matchers) ([]string, error) {
	if ms.Required(model.NamespaceLabel) == "" {
		return nil, errAllNodes
	}
	return l.seriesList.LabelNames(ctx, ms)
}

func (l confinedList) LabelValues(ctx context.Context, name string, ms model.Matchers) ([]string, error) {
	if ms.Required(model.NamespaceLabel) == "" {
		return nil, errAllNodes
	}
	return l.seriesList.LabelValues(ctx, name, ms)
}

func TestCorrectSelectorIsCheckedWithinItsNamespace(t *testing.T) {
	l := confinedList{seriesList{
		labels.FromStrings("__name__", "up", "namespace", "shop"),
		labels.FromStrings("__name__", "requests", "namespace", "shop", "code", "200"),
	}}
	for _, metric := range []string{"requests", "errors"} {
		ms := model.Matchers{model.Equal(model.NameLabel, metric), model.Equal(model.NamespaceLabel, "shop"), model.Equal("code", "500")}
		if found, err := Check(t.Context(), l, ms); err != nil || found.Hint != "" {
			t.Errorf("%s: got %q and %v", metric, found.Hint, err)
		}
	}
}
