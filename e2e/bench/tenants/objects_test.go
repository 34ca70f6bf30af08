package tenants

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
)

func TestObjectsHaveTheDocumentedRules(t *testing.T) {
	objects, err := Objects()
	if err != nil {
		t.Fatal(err)
	}
	var groups []string
	var monitors, slos, alerts int
	for _, o := range objects {
		if o.GetKind() != "PrometheusRule" {
			monitors++
			continue
		}
		var spec struct {
			Groups [1]struct {
				Name  string
				Rules []struct{ Expr string }
			}
		}
		text, _ := json.Marshal(o.Object["spec"]) // It was parsed from JSON.
		if err := json.Unmarshal(text, &spec); err != nil {
			t.Fatal(err)
		}
		group := spec.Groups[0]
		groups = append(groups, group.Name)
		for _, r := range group.Rules {
			if _, err := parser.NewParser(parser.Options{}).ParseExpr(r.Expr); err != nil {
				t.Errorf("%s: %v", r.Expr, err)
			}
		}
		if o.GetName() == "slo" {
			slos++
		} else {
			alerts += len(group.Rules)
		}
	}
	if monitors != 201 || slos != 30 || alerts != 100 {
		t.Errorf("got %d monitors, %d SLOs and %d alerts, want 201, 30 and 100", monitors, slos, alerts)
	}
	slices.Sort(groups)
	if want := slices.Sorted(slices.Values(Groups())); !slices.Equal(groups, want) {
		t.Errorf("groups = %v, want %v", groups, want)
	}
}
