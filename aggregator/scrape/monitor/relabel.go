package monitor

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// The labels with which relabelling changes a target.
const (
	addressLabel  = prommodel.AddressLabel
	schemeLabel   = prommodel.SchemeLabel
	pathLabel     = prommodel.MetricsPathLabel
	intervalLabel = prommodel.ScrapeIntervalLabel
	timeoutLabel  = prommodel.ScrapeTimeoutLabel
	paramPrefix   = prommodel.ParamLabelPrefix
)

// defaultLabels returns the labels that the pool's settings give a target at an address.
func (p *Pool) defaultLabels(address string) metaLabels {
	all := metaLabels{
		addressLabel: address, schemeLabel: p.scheme, pathLabel: p.path, "__tmp_prometheus_job_name": p.Name,
		intervalLabel: prommodel.Duration(p.interval).String(), timeoutLabel: prommodel.Duration(p.timeout).String(),
	}
	for name, values := range p.params {
		if len(values) > 0 {
			all[paramPrefix+name] = values[0]
		}
	}
	return all
}

// relabel applies the pool's relabelings, and sets the rest of a target that has its pod and its confinement. The result
// is not validated yet.
func (p *Pool) relabel(t *targets.Target, discovered metaLabels) Result {
	r := Result{Pool: p, Note: discovered.noteOnLacking(p.sourceLabels)}
	b := discovered.builder()
	r.Err = p.setRequest(t, b)
	if r.Err != nil {
		return r
	}
	if t.Confined && b.Get(model.NamespaceLabel) != t.Pod.Namespace {
		b.Set(model.NamespaceLabel, t.Pod.Namespace)
		r.Note = "relabelings cannot change the label namespace, unless the namespaces of the pod and its monitor are in alerts.trustedNamespaces"
	}
	t.Pool = p.Name
	t.Labels = publicLabels(b)
	r.Target = t
	return r
}

// setRequest relabels b, and sets the target's URL and schedule from it.
func (p *Pool) setRequest(t *targets.Target, b *labels.Builder) error {
	keep, err := p.relabeler.Apply(b)
	if err != nil {
		return fmt.Errorf("relabelings: %w", err)
	}
	if !keep {
		return ErrDropped
	}
	if err := p.setSchedule(t, b); err != nil {
		return err
	}
	u, err := p.urlOf(b)
	if err != nil {
		return err
	}
	t.URL = u.String()
	t.Token = p.auth.token && !t.Confined && u.Scheme == "https"
	return nil
}

// validated returns the result with an error instead of an invalid target.
func (r Result) validated() Result {
	switch {
	case r.Err != nil:
	case !r.Target.Labels.IsValid(prommodel.UTF8Validation):
		r.Err = errors.New("the target's labels are not valid UTF-8")
	default:
		r.Err = r.Target.Validate()
	}
	if r.Err != nil {
		r.Target = nil
	}
	return r
}

// hostOf returns the host and the port of a target.
func hostOf(t *targets.Target) string {
	host, _, _ := strings.Cut(Location(t), "/")
	return host
}

// setSchedule sets the interval and the timeout from relabelled labels.
func (p *Pool) setSchedule(t *targets.Target, b *labels.Builder) (err error) {
	t.Interval, err = parseDuration(intervalLabel, b.Get(intervalLabel), p.interval)
	if err != nil {
		return err
	}
	t.Timeout, err = parseDuration(timeoutLabel, b.Get(timeoutLabel), p.timeout)
	t.Interval = max(t.Interval, targets.MinInterval)
	if t.Confined {
		t.Interval = max(t.Interval, targets.MinConfinedInterval)
	}
	t.Timeout = min(t.Timeout, t.Interval, targets.MaxTimeout)
	return err
}

// urlOf returns the URL that relabelled labels describe.
func (p *Pool) urlOf(b *labels.Builder) (*url.URL, error) {
	host := b.Get(addressLabel)
	if host == "" || strings.ContainsAny(host, "/@") {
		return nil, fmt.Errorf("the address %.100q is not a host and a port", host)
	}
	params := url.Values{}
	maps.Copy(params, p.params)
	b.Range(func(l labels.Label) {
		if name, ok := strings.CutPrefix(l.Name, paramPrefix); ok { // It replaces the first value.
			others := params[name][min(1, len(params[name])):]
			params[name] = slices.Concat([]string{l.Value}, others)
		}
	})
	return &url.URL{Scheme: cmp.Or(b.Get(schemeLabel), p.scheme), Host: host, Path: b.Get(pathLabel), RawQuery: params.Encode()}, nil
}

// publicLabels returns the labels that the target's series get. It modifies b.
func publicLabels(b *labels.Builder) labels.Labels {
	b.Set(prommodel.InstanceLabel, cmp.Or(b.Get(prommodel.InstanceLabel), b.Get(addressLabel)))
	var public []labels.Label
	b.Range(func(l labels.Label) {
		if !strings.HasPrefix(l.Name, prommodel.ReservedLabelPrefix) {
			public = append(public, l)
		}
	})
	return labels.New(public...)
}
