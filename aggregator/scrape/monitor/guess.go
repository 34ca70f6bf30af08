package monitor

import (
	"encoding/json"
	"slices"
	"strings"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A guessSpec has the fields of any kind of monitor that choose its targets and their labels.
type guessSpec struct {
	guessEndpoint
	Selector             json.RawMessage `json:"selector,omitempty"`
	NamespaceSelector    json.RawMessage `json:"namespaceSelector,omitempty"`
	JobLabel             json.RawMessage `json:"jobLabel,omitempty"`
	TargetLabels         json.RawMessage `json:"targetLabels,omitempty"`
	PodTargetLabels      json.RawMessage `json:"podTargetLabels,omitempty"`
	Endpoints            []guessEndpoint `json:"endpoints,omitempty"`
	PodMetricsEndpoints  []guessEndpoint `json:"podMetricsEndpoints,omitempty"`
	ServiceDiscoveryRole json.RawMessage `json:"serviceDiscoveryRole,omitempty"`

	JobName       json.RawMessage `json:"jobName,omitempty"`
	StaticConfigs json.RawMessage `json:"staticConfigs,omitempty"`
	Targets       json.RawMessage `json:"targets,omitempty"`
	Prober        struct {
		URL string `json:"url"`
	} `json:"prober,omitzero"`
}

// A guessEndpoint is like a [guessSpec] for an endpoint.
type guessEndpoint struct {
	Port              json.RawMessage `json:"port,omitempty"`
	PortNumber        json.RawMessage `json:"portNumber,omitempty"`
	TargetPort        json.RawMessage `json:"targetPort,omitempty"`
	Path              json.RawMessage `json:"path,omitempty"`
	HonorLabels       json.RawMessage `json:"honorLabels,omitempty"`
	Relabelings       json.RawMessage `json:"relabelings,omitempty"`
	MetricRelabelings json.RawMessage `json:"metricRelabelings,omitempty"`
}

// Refusal returns why the monitor or its first such endpoint is refused, or nil.
func (m *Monitor) Refusal() error {
	for _, p := range m.Pools {
		if p.Err != nil {
			return p.Err
		}
	}
	return m.Err
}

// Guess returns a monitor whose targets are those that the refused endpoints of m would have. It reads only the fields
// that choose targets, so the targets must not be scraped. It returns nil if those fields do not show the targets.
//
// lastValid is the last version of o without a refusal, or nil. It stands in for o if those fields are invalid. After
// a restart it is unknown, so the last resort is o without its invalid relabelings.
func (m *Monitor) Guess(cfg *Config, o, lastValid *Object) *Monitor {
	if guess := m.guessFrom(cfg, o, nil); guess != nil {
		return guess
	}
	if lastValid != nil {
		if guess := m.guessFrom(cfg, lastValid, nil); guess != nil && len(guess.Pools) > 0 {
			return guess
		}
	}
	// All rules share one monitor's limits on patterns.
	scratch := &Pool{Monitor: &Monitor{trusted: cfg.Trusts(o.Namespace)}}
	return m.guessFrom(cfg, o, func(e *guessEndpoint) {
		e.Relabelings = scratch.validRules(e.Relabelings)
		e.MetricRelabelings = scratch.validRules(e.MetricRelabelings)
	})
}

// validRules returns a list of rules without the invalid ones. The label that such a rule sets is unknown, so it is
// cleared: a target without a label can match any value. It overwrites the pool's rules.
func (p *Pool) validRules(list json.RawMessage) json.RawMessage {
	var all, valid []targets.Rule
	if err := json.Unmarshal(list, &all); err != nil {
		return list
	}
	for _, rule := range all {
		label := rule.TargetLabel
		isPublic := prommodel.LegacyValidation.IsValidLabelName(label) && !strings.HasPrefix(label, prommodel.ReservedLabelPrefix)
		switch {
		case p.setRules([]targets.Rule{rule}, nil) == nil:
			valid = append(valid, rule)
		case isPublic && label != model.NamespaceLabel:
			valid = append(valid, targets.Rule{TargetLabel: label, Replacement: new("")})
		}
	}
	text, _ := json.Marshal(valid) // It was decoded from JSON.
	return text
}

// guessFrom is like [Monitor.Guess] for one version of the object. repair may be nil, and otherwise changes each endpoint.
func (m *Monitor) guessFrom(cfg *Config, o *Object, repair func(*guessEndpoint)) *Monitor {
	var s guessSpec
	if err := json.Unmarshal([]byte(o.Spec), &s); err != nil {
		return nil
	}
	if repair != nil {
		repair(&s.guessEndpoint)
		for _, endpoints := range [][]guessEndpoint{s.Endpoints, s.PodMetricsEndpoints} {
			for i := range endpoints {
				repair(&endpoints[i])
			}
		}
	}
	reduced := *o
	text, _ := json.Marshal(s) // It was decoded from JSON.
	reduced.Spec = string(text)
	guess := New(cfg, &reduced)
	needsDiscovery := o.Kind == ScrapeConfig && len(guess.static) == 0
	if guess.Refusal() != nil || needsDiscovery {
		return nil
	}
	guess.Pools = slices.DeleteFunc(guess.Pools, func(p *Pool) bool {
		return slices.ContainsFunc(m.Pools, func(own *Pool) bool { return own.Name == p.Name && own.Err == nil })
	})
	return guess
}

// AnyOutline returns the outline of any target that a monitor without a [Monitor.Guess] is likely to have.
func (m *Monitor) AnyOutline(cfg *Config) targets.Outline {
	if m.Kind == ScrapeConfig && cfg.Trusts(m.Namespace) { // Its targets have no namespace.
		return targets.Outline{Labels: labels.EmptyLabels(), Fixed: targets.FixedAll}
	}
	return targets.OutlineOfPod(m.Namespace, "")
}
