package monitor

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// MaxRoutes limits the paths of an Ingress, and those that one Probe checks in an untrusted namespace. MaxRouteBytes limits
// the hosts and paths of an Ingress.
const MaxRoutes, MaxRouteBytes = 256, 32 << 10

var (
	errUntrustedAddress = errors.New("it has an address without a targetRef to one of its pods, so both its namespace and the monitor's must be trusted; see alerts.trustedNamespaces")
	errUntrustedIngress = errors.New("relabelings cannot give it another prober, another namespace or a job of the control plane, unless its namespace is in alerts.trustedNamespaces")
	errOwnNode          = fmt.Errorf("%w, because it is a node of the cluster, whose metrics Rollcall has itself; for further ones, run node_exporter as a pod", ErrSkipped)
	errNoHost           = errors.New("a rule has no host")
	errRoutes           = fmt.Errorf("it exceeds %d labels or %[3]d KiB of paths, or it or its untrusted namespace exceeds %[2]d paths; list fewer URLs in a static Probe", MaxObjectLabels, MaxRoutes, MaxRouteBytes>>10)
)

// An External is a result that belongs to no pod.
type External struct {
	Result
	// Name is the address, the probed URL, or the object without targets. Targets with the same name share an agent.
	Name string
	// Zone may be empty. Created is the time of the object that names the address.
	Zone    string
	Created time.Time
}

// SkipNode removes a target that has the job of node_exporter and one of the nodes' addresses. Its series would double
// the sums over Rollcall's own series of that job.
func (e *External) SkipNode(addresses map[string]bool) {
	t := e.Target
	if t == nil || e.Pool.Monitor.Kind == Probe || t.Labels.Get(targets.JobLabel) != targets.NodeExporter {
		return
	}
	if u := (url.URL{Host: hostOf(t)}); addresses[u.Hostname()] {
		e.Result = Result{Pool: e.Pool, Err: errOwnNode}
	}
}

// external returns the result for the discovered labels of a target that an object of a namespace names.
func (p *Pool) external(namespace string, discovered metaLabels) Result {
	return p.relabel(&targets.Target{Pod: model.PodRef{Namespace: namespace}, Remote: true}, discovered).validated()
}

// failure returns the only result of an object that gets no targets.
func (p *Pool) failure(kind, namespace, name string, why error) External {
	return External{Name: kind + " " + namespace + "/" + name, Result: Result{Pool: p, Err: why}}
}

// Externals returns the results of a Probe or a ScrapeConfig in a namespace, given the Ingresses there.
func (m *Monitor) Externals(namespace string, ingresses []*Ingress) []External {
	switch {
	case !m.Covers(namespace):
	case m.subject == ofAddresses:
		return m.Pools[0].staticTargets()
	case m.subject == ofIngresses:
		return m.Pools[0].ingressTargets(ingresses)
	}
	return nil
}

func (p *Pool) staticTargets() (all []External) {
	m := p.Monitor
	for _, group := range m.static {
		for _, name := range group.Targets {
			discovered := p.defaultLabels(name)
			maps.Copy(discovered, group.Labels)
			discovered[targets.JobLabel] = cmp.Or(m.job, discovered[targets.JobLabel], p.Name)
			if m.Kind == Probe {
				m.sendToProber(discovered, name)
			}
			all = append(all, External{Result: p.external(m.Namespace, discovered), Name: name, Created: m.created})
		}
	}
	return all
}

// sendToProber changes the labels of a target, so that the Probe's exporter checks it.
func (m *Monitor) sendToProber(discovered metaLabels, probed string) {
	discovered[paramPrefix+"target"] = probed
	discovered[prommodel.InstanceLabel] = probed
	discovered[addressLabel] = m.prober
}

func (p *Pool) ingressTargets(ingresses []*Ingress) (all []External) {
	m := p.Monitor
	for _, i := range ingresses {
		if !m.selects(i.Labels, i.Annotations) {
			continue
		}
		isFull := !m.cfg.Trusts(i.Namespace) && len(all)+len(i.Routes) > MaxRoutes
		if i.Oversized || isFull {
			all = append(all, p.failure("Ingress", i.Namespace, i.Name, errRoutes))
			continue
		}
		for _, route := range i.Routes {
			all = append(all, p.routeTarget(i, route))
		}
	}
	return all
}

func (p *Pool) routeTarget(i *Ingress, route Route) External {
	if route.Host == "" {
		return p.failure("Ingress", i.Namespace, i.Name, errNoHost)
	}
	m := p.Monitor
	probed := route.Scheme + "://" + route.Host + route.Path
	discovered := p.defaultLabels(route.Host)
	discovered.addIngress(i, route)
	discovered[targets.JobLabel] = cmp.Or(m.job, p.Name)
	discovered[model.NamespaceLabel] = i.Namespace
	discovered["ingress"] = i.Name
	discovered["__tmp_ingress_address"] = route.Host
	m.sendToProber(discovered, probed)
	r := p.external(i.Namespace, discovered)
	if r.Target != nil && m.oversteps(r.Target) {
		return p.failure("Ingress", i.Namespace, i.Name, errUntrustedIngress)
	}
	return External{Result: r, Name: probed, Created: m.created}
}

// oversteps reports whether the labels of a tenant's Ingress may have given its target what only a trusted one may have.
func (m *Monitor) oversteps(t *targets.Target) bool {
	if m.cfg.Trusts(t.Pod.Namespace) {
		return false
	}
	isForeign := !slices.Contains([]string{"", t.Pod.Namespace, m.Namespace}, t.Labels.Get(model.NamespaceLabel))
	isBuiltin := targets.IsReservedJob(t.Labels.Get(targets.JobLabel), true)
	return isForeign || isBuiltin || hostOf(t) != m.prober
}

// Externals returns the results for the addresses of a Service without a selector that belong to no pod. apiServer is the
// Service of the API server if that stands in for its pods, and otherwise nil.
func (b Binding) Externals(apiServer *Service) []External {
	p := b.Pool
	s := b.Service
	selectsAPIServer := s != nil && s.IsAPIServer()
	if selectsAPIServer || p.Monitor.isOfAPIServer() {
		s = apiServer
	}
	if s == nil || s.isKubelets() {
		return nil
	}
	trusted := p.Monitor.trusted && (s.IsAPIServer() || p.Monitor.cfg.Trusts(s.Namespace))
	var all []External
	for _, slice := range s.slices {
		for i := range slice.Endpoints {
			switch e := &slice.Endpoints[i]; {
			case e.OwnPod:
			case trusted:
				all = append(all, p.endpointTargets(s, listing{e, slice})...)
			default:
				return []External{p.failure("Service", s.Namespace, s.Name, errUntrustedAddress)}
			}
		}
	}
	return all
}

func (p *Pool) endpointTargets(s *Service, l listing) (all []External) {
	ports, err := p.slicePorts(s, l.slice)
	if err != nil {
		return []External{{Name: l.Address, Result: Result{Pool: p, Err: err, NoPort: p.Monitor.Kind != Annotation}}}
	}
	namespace := s.Namespace
	if s.IsAPIServer() {
		namespace = SystemNamespace
	}
	for i := range ports {
		r := p.external(namespace, p.discoveredEndpoint(s, l, &ports[i]))
		all = append(all, External{Result: r, Name: l.Address, Zone: l.Zone, Created: s.Created})
	}
	return all
}

// slicePorts returns the ports that the pool selects of endpoints without pods.
func (p *Pool) slicePorts(s *Service, slice *Slice) ([]ServicePort, error) {
	if p.Monitor.Kind == Annotation {
		number, err := annotatedPort(s.Annotations)
		if err != nil || number != 0 {
			return []ServicePort{{Port: Port{Number: number}}}, err
		}
	}
	if p.containerPort != (nameOrNumber{}) {
		return nil, errors.New("targetPort selects only the ports of containers; use port")
	}
	var selected []ServicePort
	var others []Port
	for _, port := range slice.Ports {
		if p.port == "" || p.Monitor.Kind == Builtin || p.namesPort(port.Name) {
			selected = append(selected, port)
		} else {
			others = append(others, port.Port)
		}
	}
	if len(selected) == 0 {
		return nil, fmt.Errorf("the endpoints of the Service %s have no port named %.64q; they have %s", s.Name, p.port, describePorts(others))
	}
	return selected, nil
}

// discoveredEndpoint is like [Pool.discovered] for an endpoint without a pod.
func (p *Pool) discoveredEndpoint(s *Service, l listing, port *ServicePort) metaLabels {
	m := p.Monitor
	all := p.defaultLabels(net.JoinHostPort(l.Address, strconv.Itoa(int(port.Number))))
	all.set("namespace", s.Namespace)
	all.addService(s, l.slice)
	all.addEndpoint(l.Endpoint, port, port.Number)
	if m.Kind == Builtin { // Its pods would have that namespace.
		all[model.NamespaceLabel] = SystemNamespace
	}
	if m.Kind != ServiceMonitor {
		all[targets.JobLabel] = m.Name
		return all
	}
	if l.TargetKind == "Node" || l.TargetKind == "Pod" {
		all[strings.ToLower(l.TargetKind)] = l.TargetName
	}
	all[model.NamespaceLabel] = s.Namespace
	all["service"] = s.Name
	copyLabels(all, s.Labels, m.targetLabels)
	all[targets.JobLabel] = m.jobOf(s, nil)
	all["endpoint"] = cmp.Or(p.label, all["endpoint"])
	return all
}
