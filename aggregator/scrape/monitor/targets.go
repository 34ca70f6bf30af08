package monitor

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path"
	"slices"
	"strings"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/util/strutil"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// MaxCandidates limits the ports of a pod in an untrusted namespace that the monitors of that namespace may select.
// Each takes a pass of relabelling.
const MaxCandidates = 32

var (
	// ErrSkipped means that Rollcall has the metrics of a target in another way.
	ErrSkipped = errors.New("skipped")
	// ErrDropped means that a rule of the monitor has dropped a target.
	ErrDropped = errors.New("its relabelings drop the target")

	errHostNetwork = errors.New("the pod is in the host's network, so both its namespace and the monitor's must be trusted; see alerts.trustedNamespaces")
	errLoopback    = errors.New("it listens only at the loopback address; bind it to the node's address")
	errCredentials = errors.New("a monitor of any namespace sends no credentials to an untrusted one; list the namespace in matchNames")
	errOversized   = fmt.Errorf("the pod or its Service has more than %d labels", MaxObjectLabels)
	errCandidates  = fmt.Errorf("the monitors of its namespace select more than %d ports of the pod", MaxCandidates)
)

// A Binding is a pool, with one of the Services that it selects if its monitor selects Services.
type Binding struct {
	Pool    *Pool
	Service *Service
}

// Selects reports whether the binding applies to a pod.
func (b Binding) Selects(p *Pod) bool {
	m := b.Pool.Monitor
	if b.Service != nil {
		return b.Service.Selects(p)
	}
	return m.Covers(p.Namespace) && m.selects(p.Labels, p.Annotations) && (m.Kind != Annotation || p.Phase != "Pending")
}

// dropsLeaving reports whether the binding has no targets for a pod that is being deleted.
func (b Binding) dropsLeaving() bool {
	s := b.Service
	return s != nil && len(s.pods) == 0 && !s.PublishesNotReady && !b.Pool.Monitor.keepsLeaving
}

// A Result is a target of a pool, or the reason why something that the pool selects has none.
type Result struct {
	Pool   *Pool
	Target *targets.Target
	Err    error
	// Note describes how the result departs from that of Prometheus, or is empty.
	Note string
	// NoPort is set if the pod lacks the port that a monitor names. It is never set for an annotation.
	NoPort bool
}

// Excluded reports whether the monitor itself may be meant to leave the pod without a target.
func (r Result) Excluded() bool { return r.NoPort || errors.Is(r.Err, ErrDropped) }

// IsRefusal reports whether Rollcall denies a target that the monitor is meant to have, and that could be scraped.
func (r Result) IsRefusal() bool {
	isPointless := errors.Is(r.Err, ErrSkipped) || errors.Is(r.Err, errLoopback)
	return r.Err != nil && !r.Excluded() && !isPointless
}

// ExceedsLimit reports whether a limit of Rollcall's own keeps it from finding the pod's targets.
func (r Result) ExceedsLimit() bool {
	return errors.Is(r.Err, errOversized) || errors.Is(r.Err, errCandidates)
}

// Outline returns the outline of one of the pool's targets.
func (p *Pool) Outline(t *targets.Target) targets.Outline { return t.Outline(&p.settings) }

// TargetsOf returns the results of the bindings that select a pod.
func TargetsOf(pod *Pod, bindings []Binding) (all []Result) {
	untrusted := 0
	var withdrawn []string // the locations that Services have dropped
	for _, b := range bindings {
		if !b.Selects(pod) {
			continue
		}
		candidates, err := b.Pool.candidates(pod, b.Service)
		if !b.Pool.Monitor.cfg.Trusts(pod.Namespace) {
			untrusted += max(1, len(candidates))
		}
		if untrusted > MaxCandidates {
			return append(all, Result{Pool: b.Pool, Err: errCandidates})
		}
		if pod.Leaving && b.dropsLeaving() {
			withdrawn = append(withdrawn, b.Pool.locations(candidates)...)
			continue
		}
		if err != nil {
			all = append(all, Result{Pool: b.Pool, Err: err, NoPort: b.Pool.Monitor.Kind != Annotation})
		}
		for i := range candidates {
			r := b.Pool.resultOf(&candidates[i])
			if !slices.ContainsFunc(all, r.Repeats) && !r.yieldsTo(withdrawn) {
				all = append(all, r)
			}
		}
	}
	labelAsNode(pod, all)
	// A monitor often selects a second Service of the pod, which lacks the port.
	scraped := map[*Pool]bool{}
	for _, r := range all {
		scraped[r.Pool] = scraped[r.Pool] || r.Target != nil
	}
	return slices.DeleteFunc(all, func(r Result) bool { return r.NoPort && scraped[r.Pool] })
}

// labelAsNode gives a pod's node_exporter the labels of Rollcall's own series of the node, so that rules can match the two
// without "on". It changes only the first such target, because the series of a second would collide with it. No confined
// target has that job.
func labelAsNode(pod *Pod, all []Result) {
	i := slices.IndexFunc(all, func(r Result) bool {
		t := r.Target
		return t != nil && t.Labels.Get(targets.JobLabel) == targets.NodeExporter && t.Labels.Get(prommodel.InstanceLabel) == pod.Node
	})
	if i < 0 {
		return
	}
	b := labels.NewBuilder(all[i].Target.Labels)
	b.Del(model.NamespaceLabel, model.PodLabel, model.ContainerLabel, "service", "endpoint")
	b.Set(model.NodeLabel, pod.Node)
	b.Set(summary.ExporterNodeLabel, pod.Node)
	all[i].Target.Labels = b.Labels()
	all[i] = all[i].validated()
}

// Repeats reports whether a result has the same target as another.
func (r Result) Repeats(other Result) bool {
	a, b := r.Target, other.Target
	return r.Pool == other.Pool && a != nil && b != nil && a.URL == b.URL && a.Labels == b.Labels
}

// yieldsTo reports whether a result gives way to targets at some locations. It does so even after they are withdrawn: each
// pod would otherwise get a second set of series while it stops.
func (r Result) yieldsTo(locations []string) bool {
	return r.Target != nil && r.Pool.Monitor.Yields() && slices.Contains(locations, Location(r.Target))
}

// locations returns those of the valid targets of some candidates.
func (p *Pool) locations(candidates []candidate) (all []string) {
	for i := range candidates {
		if t := p.resultOf(&candidates[i]).Target; t != nil {
			all = append(all, Location(t))
		}
	}
	return all
}

// Location returns the address and the path of a target.
func Location(t *targets.Target) string {
	_, rest, _ := strings.Cut(t.URL, "://")
	rest, _, _ = strings.Cut(rest, "?")
	return rest
}

// resultOf returns the result of a candidate.
func (p *Pool) resultOf(c *candidate) Result {
	pod := c.pod
	m := p.Monitor
	confined := !m.trusted || !m.cfg.Trusts(pod.Namespace)
	if err := p.checkCandidate(c, confined); err != nil {
		return Result{Pool: p, Err: err}
	}
	t := &targets.Target{Pod: model.PodRef{Namespace: pod.Namespace, Name: pod.Name, UID: pod.KubeletUID}, IP: c.ip(), Confined: confined}
	discovered := p.discovered(c)
	if c.runsNodeExporter() || discovered[targets.JobLabel] == targets.NodeExporter {
		discovered[prommodel.InstanceLabel] = pod.Node // as in Rollcall's series of the node, with which rules join
	}
	r := p.relabel(t, discovered)
	if r.Err != nil {
		return r
	}
	if pod.Loopback && hostOf(t) == address(t.IP, c.port.Number) && (m.Kind == Builtin || isComponentPort(c.port.Number)) {
		return Result{Pool: p, Err: errLoopback}
	}
	if slices.ContainsFunc(pod.Containers, addsStateMetrics) && t.Labels.Get(targets.JobLabel) == "kube-state-metrics" {
		t.Labels = labels.NewBuilder(t.Labels).Set(targets.JobLabel, StateMetricsJob).Labels()
		r.Note = "its job is " + StateMetricsJob + ", because kube-state-metrics is one of Rollcall's own; agents drop the metrics that Rollcall has"
	}
	if c.service != nil && c.service.listsOtherAddress(pod) {
		r.Note = "a pod is scraped at its own address, although its endpoint has another; remove the targetRef, in a trusted namespace"
	}
	return r.validated()
}

// checkCandidate returns why a candidate gets no target, whatever the relabelings do.
func (p *Pool) checkCandidate(c *candidate, confined bool) error {
	if err := collectedOtherwise(c, p.path, confined); err != nil {
		return err
	}
	switch {
	case confined && c.pod.HostNetwork:
		return errHostNetwork
	case confined && p.settings.NeedsCredentials && p.Monitor.namespaces == nil:
		return errCredentials
	case c.pod.Oversized || c.service != nil && c.service.Oversized:
		return errOversized
	}
	return nil
}

// StateMetricsJob replaces the job kube-state-metrics in a target.
const StateMetricsJob = "kube-state-metrics-custom"

// addsStateMetrics reports whether a container is a kube-state-metrics for what Rollcall lacks.
func addsStateMetrics(c Container) bool {
	return c.CustomResources || (c.FewMetrics && programOf(&c) == "kube-state-metrics")
}

// collectedOtherwise returns an error if Rollcall has the metrics of a candidate without scraping. A trusted node_exporter
// is scraped, and so is a trusted kube-state-metrics with few metrics. Agents keep only the metrics that Rollcall lacks.
func collectedOtherwise(c *candidate, metricsPath string, confined bool) error {
	for i := range c.pod.Containers {
		program := programOf(&c.pod.Containers[i])
		switch {
		case c.container != nil && c.container != &c.pod.Containers[i], c.pod.Containers[i].CustomResources:
		case program == "kube-state-metrics" && (confined || !c.pod.Containers[i].FewMetrics):
			return fmt.Errorf("%w, because Rollcall has the metrics of kube-state-metrics itself; "+
				"for further ones, list them in its --metric-allowlist, and run it in one of alerts.trustedNamespaces", ErrSkipped)
		case isNodeExporter(program) && confined:
			return fmt.Errorf("%w, because Rollcall has the metrics of node_exporter itself; for further ones, see alerts.trustedNamespaces", ErrSkipped)
		case program == "rollcall-agent" && strings.HasPrefix(metricsPath, "/metrics/"):
			return fmt.Errorf("%w, because Rollcall has the agent's samples itself", ErrSkipped)
		}
	}
	return nil
}

// programOf returns the name of a container's image, without its registry and version.
func programOf(c *Container) string {
	image, _, _ := strings.Cut(c.Image, "@")
	program, _, _ := strings.Cut(path.Base(image), ":")
	return program
}

func isNodeExporter(program string) bool {
	return strings.HasSuffix(program, "node-exporter") || strings.HasSuffix(program, "node_exporter")
}

// runsNodeExporter reports whether the image of the candidate's container is node_exporter. Without a container, any may be.
func (c *candidate) runsNodeExporter() bool {
	if c.container != nil {
		return isNodeExporter(programOf(c.container))
	}
	return slices.ContainsFunc(c.pod.Containers, func(one Container) bool { return isNodeExporter(programOf(&one)) })
}

// discovered returns the labels of a candidate before the pool's relabelings. Some values may be empty.
func (p *Pool) discovered(c *candidate) metaLabels {
	all := p.defaultLabels(address(c.ip(), c.port.Number))
	if p.relabels {
		all.add(c)
	}
	m := p.Monitor
	if c.service != nil {
		all["service"] = c.service.Name
	}
	if m.Kind == Annotation {
		all[targets.JobLabel] = m.Name
		return all
	}
	all[model.NamespaceLabel], all[model.PodLabel] = c.namespace(), c.pod.Name
	if c.container != nil {
		all[model.ContainerLabel] = c.container.Name
	}
	if c.service != nil && c.service.IsAPIServer() { // Its endpoints do not refer to pods.
		all[model.PodLabel], all[model.ContainerLabel] = "", ""
	}
	if c.service != nil {
		copyLabels(all, c.service.Labels, m.targetLabels)
	}
	copyLabels(all, c.pod.Labels, m.podTargetLabels)
	all[targets.JobLabel] = m.jobOf(c.service, c.pod)
	all["endpoint"] = cmp.Or(p.label, all["endpoint"])
	return all
}

func address(ip netip.Addr, port int32) string {
	switch {
	case port != 0:
		return net.JoinHostPort(ip.String(), fmt.Sprint(port))
	case ip.Is6():
		return "[" + ip.String() + "]"
	}
	return ip.String()
}

func copyLabels(to map[string]string, from Map, names []string) {
	for _, name := range names {
		if value := lookupSanitized(from, name); value != "" {
			to[strutil.SanitizeLabelName(name)] = value
		}
	}
}

// lookupSanitized returns the value of a label, whose name may also have the form that it has in Prometheus.
func lookupSanitized(in Map, name string) string {
	value := in.Get(name)
	if value != "" || name == "" {
		return value
	}
	in.Range(func(l labels.Label) {
		if len(l.Name) == len(name) && strutil.SanitizeLabelName(l.Name) == strutil.SanitizeLabelName(name) {
			value = l.Value
		}
	})
	return value
}

func (m *Monitor) jobOf(service *Service, pod *Pod) string {
	switch {
	case m.Kind == Builtin:
		return m.Name
	case service != nil:
		return cmp.Or(lookupSanitized(service.Labels, m.jobLabel), service.Name)
	}
	return cmp.Or(lookupSanitized(pod.Labels, m.jobLabel), m.Namespace+"/"+m.Name)
}
