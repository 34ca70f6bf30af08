package model

import (
	"strings"
	"testing"
)

func TestCatalogue(t *testing.T) {
	columns, families := map[string]Metric{}, map[string]Metric{}
	take := func(of map[string]Metric, name string, m Metric) {
		if other, taken := of[name]; taken && other != m {
			t.Errorf("%s: %q is the name of %v, too", m, name, other)
		}
		of[name] = m
	}
	for m := range NumMetrics {
		d := m.Describe()
		if d.Help == "" || d.API == "" || (d.SQL == "") != Extended.Has(m) || d.Of == 0 || d.Unit.PerBase == 0 || d.APIUnit.PerBase == 0 {
			t.Errorf("metric %d, %q: something is missing: %+v", m, d.API, d)
			continue
		}
		if d.Unit.PerBase%d.APIUnit.PerBase != 0 {
			t.Errorf("%s: %s cannot be told in %s", m, d.Unit.Name, d.APIUnit.Name)
		}
		take(columns, d.API, m)
		if d.SQL != "" {
			take(columns, "sql "+d.SQL, m)
		}
		if found, err := ParseMetric(d.API); (err != nil || found != m) && d.Of != Volumes {
			t.Errorf("%s: parsed as %v, %v", m, found, err)
		}
		for _, kind := range []Kinds{Nodes, Pods, Containers, Volumes} {
			name := d.Kubelet.Of(kind)
			if name != "" && d.Of&kind == 0 {
				t.Errorf("%s: %s is the name for entities that do not have it", m, name)
			}
			for _, name := range []string{name, d.Cadvisor} {
				if name == "" {
					continue
				}
				take(families, name, m)
				if strings.HasSuffix(name, "_total") != d.Counter {
					t.Errorf("%s: %s, but counter is %v", m, name, d.Counter)
				}
			}
		}
	}
}
