package monitor

import (
	"encoding/json"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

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
func (m *Monitor) Guess(cfg *Config, o *Object) *Monitor {
	var s guessSpec
	if err := json.Unmarshal([]byte(o.Spec), &s); err != nil {
		return nil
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
