package monitor

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A probeSpec has the supported fields of a Probe. Those about the request are named as in an endpoint.
type probeSpec struct {
	commonSpec
	endpointSpec
	JobName string          `json:"jobName"`
	Prober  json.RawMessage `json:"prober"`
	Module  string          `json:"module"`
	Params  []struct {
		Name   string   `json:"name"`
		Values []string `json:"values"`
	} `json:"params"`
	Targets struct {
		StaticConfig *struct {
			Static      []string          `json:"static"`
			Labels      map[string]string `json:"labels"`
			Relabelings []targets.Rule    `json:"relabelingConfigs"`
		} `json:"staticConfig"`
		Ingress *struct {
			selectionSpec
			Relabelings []targets.Rule `json:"relabelingConfigs"`
		} `json:"ingress"`
	} `json:"targets"`
}

type proberSpec struct {
	URL                  string `json:"url"`
	Scheme               string `json:"scheme"`
	Path                 string `json:"path"`
	ProxyFromEnvironment bool   `json:"proxyFromEnvironment"`
}

// A scrapeConfigSpec has the supported fields of a ScrapeConfig. Most are named as in an endpoint.
type scrapeConfigSpec struct {
	commonSpec
	endpointSpec
	JobName              string        `json:"jobName"`
	StaticConfigs        []staticGroup `json:"staticConfigs"`
	MetricsPath          string        `json:"metricsPath"`
	ScrapeInterval       string        `json:"scrapeInterval"`
	EnableCompression    *bool         `json:"enableCompression"`
	NameValidationScheme string        `json:"nameValidationScheme"`
	NameEscapingScheme   string        `json:"nameEscapingScheme"`
}

// A staticGroup lists targets with the same labels.
type staticGroup struct {
	Targets []string          `json:"targets"`
	Labels  map[string]string `json:"labels"`
}

// parseExternal parses a Probe or a ScrapeConfig, which has one pool.
func (m *Monitor) parseExternal(o *Object) error {
	if !m.trusted {
		return fmt.Errorf("a %s can name any address, so its namespace must be trusted; move it, or see alerts.trustedNamespaces", o.Kind)
	}
	m.created = o.Created
	m.subject = ofAddresses
	m.namespaces = []string{m.Namespace}
	p := &Pool{Monitor: m, Name: m.PoolPrefix()}
	parse := p.parseProbe
	if o.Kind == ScrapeConfig {
		parse = p.parseScrapeConfig
	}
	if err := parse([]byte(o.Spec)); err != nil {
		return err
	}
	p.settings.Domain = m.Namespace + ".svc"
	m.Pools = []*Pool{p}
	return nil
}

func (p *Pool) parseProbe(text []byte) error {
	s, err := decode[probeSpec](text)
	if err != nil {
		return err
	}
	prober, err := decode[proberSpec](s.Prober)
	if err != nil {
		return fmt.Errorf("prober: %w", err)
	}
	if prober.URL == "" || strings.Contains(prober.URL, "/") {
		return fmt.Errorf("prober.url is %.100q; it must be a host and a port, such as blackbox-exporter:9115", prober.URL)
	}
	p.Monitor.prober = prober.URL
	e := &s.endpointSpec
	e.Scheme = prober.Scheme
	e.Path = cmp.Or(prober.Path, "/probe")
	e.ProxyFromEnvironment = prober.ProxyFromEnvironment
	e.Params = map[string][]string{}
	for _, param := range s.Params {
		e.Params[param.Name] = param.Values
	}
	if s.Module != "" {
		e.Params["module"] = []string{s.Module}
	}
	e.Relabelings, err = p.Monitor.setProbed(&s)
	if err != nil {
		return err
	}
	return p.setExternal(s.JobName, &s.commonSpec, e)
}

// setProbed sets what a Probe checks, and returns its relabelings. As in the operator, static targets take precedence.
func (m *Monitor) setProbed(s *probeSpec) ([]targets.Rule, error) {
	if static := s.Targets.StaticConfig; static != nil {
		group := staticGroup{Targets: static.Static, Labels: map[string]string{model.NamespaceLabel: m.Namespace}}
		maps.Copy(group.Labels, static.Labels)
		m.static = []staticGroup{group}
		if s.Targets.Ingress != nil {
			m.Notes = append(m.Notes, "targets.ingress is ignored, because targets.staticConfig takes precedence; move it to a Probe of its own")
		}
		return static.Relabelings, nil
	}
	ingress := s.Targets.Ingress
	if ingress == nil {
		return nil, errors.New("it has neither targets.staticConfig nor targets.ingress")
	}
	m.subject = ofIngresses
	return ingress.Relabelings, errors.Join(m.setNamespaces(&ingress.selectionSpec), m.setSelector(&ingress.Selector))
}

func (p *Pool) parseScrapeConfig(text []byte) error {
	s, err := decode[scrapeConfigSpec](text)
	if err != nil {
		return err
	}
	p.Monitor.static = s.StaticConfigs
	e := &s.endpointSpec
	e.Path = s.MetricsPath
	e.Interval = s.ScrapeInterval
	switch {
	case slices.Contains([]string{"Underscores", "Dots", "Values"}, s.NameEscapingScheme):
		e.escaping = strings.ToLower(s.NameEscapingScheme)
	case s.NameValidationScheme == "Legacy":
		e.escaping = prommodel.EscapeUnderscores
	}
	if err := p.setExternal(s.JobName, &s.commonSpec, e); err != nil {
		return err
	}
	p.settings.NoCompression = s.EnableCompression != nil && !*s.EnableCompression
	return nil
}

func (p *Pool) setExternal(job string, s *commonSpec, e *endpointSpec) error {
	p.Monitor.job = job
	p.Monitor.TargetLimit = s.TargetLimit
	return p.set(s, e)
}
