package tenants

import (
	"bytes"
	_ "embed"
	"fmt"
	"slices"
	"text/template"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

//go:embed objects.yaml.tmpl
var objectsTemplate string

// A burnRate is a condition of an SLO's alerts: the error budget is used Factor times too fast in both windows.
type burnRate struct {
	Short, Long string
	Factor      float64
}

// A plan is the input of the template.
type plan struct {
	Trusted, DaemonSet string
	// All applications have a monitor. The other lists have those with each kind of rules.
	All, ByJob, ByNamespace, Sloth, Pyrra []application
	// Period is that of the SLOs, and Windows has all ranges of BurnRates.
	Period    string
	Windows   []string
	BurnRates map[string][]burnRate // by severity
}

func newPlan() plan {
	var all []application
	for i := range applications {
		all = append(all, newApplication(i))
	}
	return plan{
		Trusted: TrustedNamespace, DaemonSet: daemonSet,
		All: all, ByJob: all[:15], ByNamespace: all[15:23], Sloth: all[30:50], Pyrra: all[50:60],
		// The usual 1 d, 3 d and 30 d are shortened to fit the retention of a day.
		Period:  "23h",
		Windows: []string{"5m", "30m", "1h", "2h", "6h", "12h", "20h"},
		BurnRates: map[string][]burnRate{
			"critical": {{"5m", "1h", 14.4}, {"30m", "6h", 6}},
			"warning":  {{"2h", "12h", 3}, {"6h", "20h", 1}},
		},
	}
}

// Groups returns the names of the groups of rules in [Objects].
func Groups() []string {
	p := newPlan()
	names := []string{p.DaemonSet, "whole-cluster"}
	for _, a := range slices.Concat(p.ByJob, p.ByNamespace, p.Sloth, p.Pyrra) {
		names = append(names, a.Job)
	}
	return names
}

// Objects returns the ServiceMonitors, PodMonitors and PrometheusRules. Each of the latter has one group.
func Objects() ([]*unstructured.Unstructured, error) {
	// The usual delimiters belong to the annotations of alerts.
	t, err := template.New("objects").Delims("<<", ">>").Parse(objectsTemplate)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	if err := t.Execute(&text, newPlan()); err != nil {
		return nil, err
	}
	var all []*unstructured.Unstructured
	if err := yaml.Unmarshal(text.Bytes(), &all); err != nil {
		return nil, fmt.Errorf("parse the tenants' objects: %w", err)
	}
	return all, nil
}
