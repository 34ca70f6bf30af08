package simulated

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"

	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
)

// A ruleGroup and a ruleSpec have Prometheus' format.
type ruleGroup struct {
	Name     string             `json:"name"`
	Interval prommodel.Duration `json:"interval,omitempty"`
	Offset   prommodel.Duration `json:"query_offset,omitempty"`
	Labels   map[string]string  `json:"labels,omitempty"`
	Rules    []ruleSpec         `json:"rules"`
}

type ruleSpec struct {
	Alert  string            `json:"alert,omitempty"`
	Record string            `json:"record,omitempty"`
	Expr   string            `json:"expr"`
	For    string            `json:"for,omitempty"`
	Labels map[string]string `json:"labels,omitempty"`
}

// addRules adds a PrometheusRule for the aggregators that start from now on. They then have no built-in alerts.
func (f *fleet) addRules(namespace string, groups ...ruleGroup) {
	if len(f.ruleObjects) == 0 {
		f.flags = append(f.flags, "--alert-builtin=false", "--alert-prometheus-rules")
	}
	spec, err := json.Marshal(map[string][]ruleGroup{"groups": groups})
	if err != nil {
		f.t.Fatal(err)
	}
	f.ruleObjects = append(f.ruleObjects, rule.Object{Namespace: namespace, Name: fmt.Sprint("rules-", len(f.ruleObjects)), Spec: spec})
}

// dataOf returns the data and the warnings of a route of Prometheus' API.
func dataOf[T any](a *aggregator, path string, parameters url.Values) (data T, warnings []string) {
	t := a.fleet.t
	t.Helper()
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path+"?"+parameters.Encode(), nil))
	var response struct {
		Data     T
		Warnings []string
	}
	if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil || w.Code != http.StatusOK {
		t.Fatalf("%s %v: %d %.1000s (%v)", path, parameters, w.Code, w.Body, err)
	}
	return response.Data, response.Warnings
}

// vectorAt returns the result of an instant query, and its warnings.
func (c *churn) vectorAt(query string, second int64) (prommodel.Vector, []string) {
	c.t.Helper()
	data, warnings := dataOf[struct{ Result prommodel.Vector }](c.all[0], "/api/v1/query", url.Values{"query": {query}, "time": {c.at(second)}})
	return data.Result, warnings
}

// loadedRules returns the status of all rules.
func (a *aggregator) loadedRules() (all []alerts.Rule) {
	a.fleet.t.Helper()
	data, _ := dataOf[alerts.Rules](a, "/api/v1/rules", nil)
	if len(data.LoadErrors) > 0 {
		a.fleet.t.Fatalf("rules fail to load: %v", data.LoadErrors[0])
	}
	for _, g := range data.Groups {
		all = append(all, g.Rules...)
	}
	return all
}
