package monitor

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/units"
	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// defaultTimeout is that of Prometheus.
	defaultTimeout = 10 * time.Second
	// maxCompilation limits [expression.Size.Compilation] for a monitor of an untrusted namespace. That takes about 0.1 s.
	maxCompilation = 8 << 20
	// compilationPerByte converts it to [Monitor.Weight], so that the monitors of a namespace take less than a second.
	compilationPerByte = 16
	// maxPortPattern limits a regular expression for the name of a port in an untrusted namespace. It is matched against
	// each port of each pod. portPatternBytes is its memory.
	maxPortPattern, portPatternBytes = 32, 4 << 10
)

// An endpoint holds the settings of a pool that determine its targets.
type endpoint struct {
	// port is the name of a Service's port or, for a pod, of a container's. containerPort selects the latter.
	port          string
	containerPort nameOrNumber
	// portPattern is the name of either as a regular expression, if it is not a plain list.
	portPattern *regexp.Regexp
	// label is the value of the label endpoint.
	label string
	// fixedPort, if not 0, is the only port, whether or not a container declares it.
	fixedPort int32

	scheme, path      string
	params            url.Values
	interval, timeout time.Duration
	relabeler         targets.Relabeler
	relabels          bool
	// sourceLabels are those of its relabelings. readsZone is set if they may depend on a pod's zone.
	sourceLabels []string
	readsZone    bool
}

// parse sets the pool from an endpoint of a monitor.
func (p *Pool) parse(of *commonSpec, text []byte) error {
	e, err := decode[endpointSpec](text)
	if err != nil {
		return err
	}
	p.Weight = len(text)
	return p.set(of, &e)
}

// set is like parse for a decoded endpoint.
func (p *Pool) set(of *commonSpec, e *endpointSpec) error {
	if e.FilterRunning != nil && !*e.FilterRunning {
		return errors.New("filterRunning: false is not supported, because another pod may have the address of a finished one")
	}
	if e.ProxyFromEnvironment {
		return errors.New("proxies are not supported; remove proxyFromEnvironment")
	}
	p.setPort(e)
	p.scheme = strings.ToLower(cmp.Or(e.Scheme, "http"))
	if p.scheme != "http" && p.scheme != "https" {
		return fmt.Errorf("the scheme %.32q is neither http nor https", e.Scheme)
	}
	p.path = cmp.Or(e.Path, "/metrics")
	p.params = e.Params
	p.settings = targets.Pool{
		Untrusted:                !p.Monitor.trusted,
		HonorLabels:              e.HonorLabels,
		HonorTimestamps:          e.HonorTimestamps == nil || *e.HonorTimestamps,
		TrackTimestampsStaleness: e.TrackTimestampsStaleness,
		FollowRedirects:          e.FollowRedirects == nil || *e.FollowRedirects,
	}
	return cmp.Or(
		p.compilePort(), p.setTimes(e), p.setRules(e.Relabelings, e.MetricRelabelings), p.setLimits(of), p.setFormats(of, e.escaping), p.setAuth(e),
	)
}

func (p *Pool) setPort(e *endpointSpec) {
	switch {
	case e.Port != "":
		p.port, p.label = e.Port, e.Port
	case e.PortNumber != 0:
		p.containerPort.Number = e.PortNumber
	default:
		p.containerPort, p.label = e.TargetPort, e.TargetPort.String()
	}
}

// compilePort compiles the name of the port, which the operator reads as a regular expression.
func (p *Pool) compilePort() error {
	name := cmp.Or(p.port, p.containerPort.Name)
	if list := strings.ReplaceAll(name, "|", ""); list == regexp.QuoteMeta(list) {
		return nil
	}
	if err := p.Monitor.patterns.AddPattern(name); err != nil && !p.Monitor.trusted {
		return fmt.Errorf("the monitor has %w", err)
	}
	parsed, err := syntax.Parse(name, syntax.Perl)
	if err != nil {
		return fmt.Errorf("port: %.200s", err.Error())
	}
	if !p.Monitor.trusted && max(len(name), model.PatternSize(parsed)) > maxPortPattern {
		return fmt.Errorf("the pattern of the port exceeds %d characters, counting repetitions; list the names, as in a|b", maxPortPattern)
	}
	p.Weight += portPatternBytes
	p.portPattern, err = regexp.Compile("^(?:" + name + ")$")
	return err
}

// DependsOnZone reports whether the pool's targets may change with [Pod.Zone].
func (p *Pool) DependsOnZone() bool { return p.readsZone }

func (p *Pool) setTimes(e *endpointSpec) (err error) {
	p.interval, err = parseDuration("interval", e.Interval, p.Monitor.cfg.Interval)
	if err != nil {
		return err
	}
	p.timeout, err = parseDuration("scrapeTimeout", e.ScrapeTimeout, min(defaultTimeout, p.interval))
	if err != nil {
		return err
	}
	shortest := targets.MinConfinedInterval
	if p.Monitor.trusted {
		shortest = targets.MinInterval
	}
	if p.interval < shortest {
		p.Notes = append(p.Notes, fmt.Sprintf("the interval is raised from %v to %v", p.interval, shortest))
		p.interval = shortest
	}
	if longest := min(p.interval, targets.MaxTimeout); p.timeout > longest {
		p.Notes = append(p.Notes, fmt.Sprintf("the scrapeTimeout is lowered from %v to %v", p.timeout, longest))
		p.timeout = longest
	}
	return nil
}

// parseDuration parses the value of a field. An empty one, or 0, gives the fallback.
func parseDuration(field, text string, fallback time.Duration) (time.Duration, error) {
	d, err := prommodel.ParseDuration(cmp.Or(text, "0"))
	if err != nil {
		return 0, fmt.Errorf("%s: %.64q is not a duration such as 30s", field, text)
	}
	return cmp.Or(time.Duration(d), fallback), nil
}

func (p *Pool) setRules(ofTargets, ofMetrics []targets.Rule) (err error) {
	limited := !p.Monitor.trusted
	for _, rule := range slices.Concat(ofTargets, ofMetrics) {
		if err := p.Monitor.patterns.AddPattern(rule.Regex); err != nil && limited {
			return fmt.Errorf("the monitor's rules have %w", err)
		}
	}
	if limited && p.Monitor.patterns.Compilation > maxCompilation {
		return errors.New("the patterns of the monitor's rules take too long to compile; use fewer or shorter ones")
	}
	p.relabeler, err = targets.NewRelabeler(ofTargets, limited)
	if err != nil {
		return fmt.Errorf("relabelings: %w", err)
	}
	p.relabels = len(ofTargets) > 0
	for _, rule := range ofTargets {
		p.sourceLabels = append(p.sourceLabels, rule.SourceLabels...)
		mapsLabels := strings.EqualFold(rule.Action, "labelmap") && !strings.Contains(rule.Regex, "_label") && !strings.Contains(rule.Regex, "_annotation")
		p.readsZone = p.readsZone || mapsLabels || slices.Contains(rule.SourceLabels, metaPrefix+zoneLabel)
	}
	compiled, err := targets.NewRelabeler(ofMetrics, limited)
	if err != nil {
		return fmt.Errorf("metricRelabelings: %w", err)
	}
	p.settings.MetricRelabelings = ofMetrics
	p.Weight += compiled.Bytes()
	return nil
}

func (p *Pool) setLimits(s *commonSpec) error {
	body, err := units.ParseBase2Bytes(cmp.Or(s.BodySizeLimit, "0"))
	if err != nil {
		return fmt.Errorf("bodySizeLimit: %.64q is not a size such as 10MB", s.BodySizeLimit)
	}
	p.settings.Limits = targets.Limits{
		Samples: s.SampleLimit, Labels: s.LabelLimit, LabelNameBytes: s.LabelNameLengthLimit, LabelValueBytes: s.LabelValueLengthLimit,
		BodyBytes: int64(body),
	}
	return nil
}
