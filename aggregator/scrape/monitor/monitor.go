package monitor

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	k8slabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// The limits of a monitor in an untrusted namespace. maxLabels applies to its selector and to its lists of labels.
const maxEndpoints, maxLabels = 16, 32

// A Config holds the settings that apply to all monitors.
type Config struct {
	// Interval applies to an endpoint that sets none.
	Interval time.Duration
	// Trusted lists the trusted namespaces besides [SystemNamespace].
	Trusted []string
	// ClusterCA is the CA of the API server, in PEM. It stands in for the file of a service account.
	ClusterCA string
}

// Trusts reports whether a namespace is trusted.
func (c *Config) Trusts(namespace string) bool {
	return namespace == SystemNamespace || slices.Contains(c.Trusted, namespace)
}

// A Monitor selects Services, pods or Ingresses, or lists addresses. It has a pool for each of its endpoints. It is immutable.
type Monitor struct {
	Kind            Kind
	Namespace, Name string
	// Err is why the monitor is refused as a whole. It then has no pools.
	Err   error
	Pools []*Pool
	// Notes describe how Rollcall departs from the specification.
	Notes []string
	// TargetLimit is the most targets that each pool may have, or 0.
	TargetLimit int
	// Weight estimates its memory in bytes, and includes a charge for compiling its patterns.
	Weight int

	cfg     *Config
	trusted bool
	// namespaces are those in which it selects. Nil means all.
	namespaces []string
	// subject is what selects applies to.
	subject  subject
	selects  func(labels, annotations Map) bool
	selector string // for messages

	// patterns adds up the patterns of all rules while the monitor is parsed.
	patterns expression.Size

	jobLabel                      string
	targetLabels, podTargetLabels []string
	// keepsLeaving is set if its Services keep the pods that are being deleted, as their EndpointSlices do.
	keepsLeaving bool

	// These are set for a Probe or a ScrapeConfig. prober is the address of a Probe's exporter.
	created     time.Time
	job, prober string
	static      []staticGroup
}

// A subject is what a monitor selects.
type subject int

const (
	ofPods subject = iota
	ofServices
	ofIngresses
	ofAddresses
)

// Refused returns the monitor of an object that is not even parsed.
func Refused(o *Object, why error) *Monitor {
	return &Monitor{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name, Err: why}
}

// New returns the monitor of an object. The result has any error.
func New(cfg *Config, o *Object) *Monitor {
	m := &Monitor{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name, cfg: cfg, trusted: cfg.Trusts(o.Namespace), Weight: len(o.Spec)}
	if err := m.parse(o); err != nil {
		return Refused(o, err)
	}
	return m
}

func (m *Monitor) parse(o *Object) error {
	if o.Spec == "" {
		return fmt.Errorf("its specification exceeds %d KiB, or those of its namespace are too large", MaxSpec>>10)
	}
	if o.Kind == Probe || o.Kind == ScrapeConfig {
		return m.parseExternal(o)
	}
	s, err := decode[spec]([]byte(o.Spec))
	if err != nil {
		return err
	}
	m.keepsLeaving = s.ServiceDiscoveryRole == "EndpointSlice"
	endpoints := s.PodMetricsEndpoints
	if o.Kind == ServiceMonitor {
		m.subject = ofServices
		endpoints = s.Endpoints
	}
	if err := m.check(&s, len(endpoints)); err != nil {
		return err
	}
	if err := errors.Join(m.setNamespaces(&s.selectionSpec), m.setSelector(&s.Selector)); err != nil {
		return err
	}
	m.jobLabel, m.targetLabels, m.podTargetLabels, m.TargetLimit = s.JobLabel, s.TargetLabels, s.PodTargetLabels, s.TargetLimit
	for i, text := range endpoints {
		p := &Pool{Monitor: m, Name: fmt.Sprintf("%s/%d", m.PoolPrefix(), i)}
		p.Err = p.parse(&s.commonSpec, text)
		m.Pools = append(m.Pools, p)
		m.Weight += p.Weight + p.relabeler.Bytes()
	}
	m.Weight += int(min(m.patterns.Compilation, maxCompilation)) / compilationPerByte
	return nil
}

// PoolPrefix returns the part that the names of an object's pools share.
func (m *Monitor) PoolPrefix() string {
	return m.Kind.PoolPrefix() + m.Namespace + "/" + m.Name
}

// PoolPrefix returns the part that the names of all pools of a kind share.
func (k Kind) PoolPrefix() string { return strings.ToLower(string(k[:1])) + string(k[1:]) + "/" }

// check refuses the values that Rollcall does not support.
func (m *Monitor) check(s *spec, endpoints int) error {
	labels := max(len(s.Selector.MatchLabels)+len(s.Selector.MatchExpressions), len(s.TargetLabels), len(s.PodTargetLabels))
	switch {
	case endpoints == 0:
		return errors.New("it has no endpoints")
	case s.AttachMetadata.Node:
		return errors.New("attachMetadata.node is not supported; __meta_kubernetes_pod_node_name has the node's name, and __meta_kubernetes_endpointslice_endpoint_zone its zone in a ServiceMonitor")
	case !m.trusted && (endpoints > maxEndpoints || labels > maxLabels):
		return fmt.Errorf("a monitor of an untrusted namespace may have %d endpoints, and %d labels in its selector or in a list", maxEndpoints, maxLabels)
	}
	return nil
}

func (m *Monitor) setNamespaces(s *selectionSpec) error {
	wanted := s.NamespaceSelector
	m.namespaces = []string{m.Namespace}
	const confined = "the namespace %s is not trusted, so its monitors select only there; see alerts.trustedNamespaces"
	switch {
	case !wanted.Any && len(wanted.MatchNames) == 0:
	case m.trusted && wanted.Any:
		m.namespaces = nil
	case m.trusted:
		m.namespaces = wanted.MatchNames
	case !wanted.Any && !slices.Contains(wanted.MatchNames, m.Namespace):
		return fmt.Errorf(confined, m.Namespace)
	case wanted.Any || slices.ContainsFunc(wanted.MatchNames, func(name string) bool { return name != m.Namespace }):
		m.Notes = append(m.Notes, fmt.Sprintf(confined, m.Namespace))
	}
	return nil
}

func (m *Monitor) setSelector(s *selectorSpec) error {
	selector, err := k8slabels.ValidatedSelectorFromSet(s.MatchLabels)
	if err != nil {
		return fmt.Errorf("selector: %.200s", err.Error())
	}
	operators := map[string]selection.Operator{
		"In": selection.In, "NotIn": selection.NotIn, "Exists": selection.Exists, "DoesNotExist": selection.DoesNotExist,
	}
	for _, e := range s.MatchExpressions {
		if !m.trusted && len(e.Values) > maxLabels {
			return fmt.Errorf("selector: an expression has more than %d values", maxLabels)
		}
		requirement, err := k8slabels.NewRequirement(e.Key, operators[e.Operator], e.Values)
		if err != nil {
			return fmt.Errorf("selector: %.200s", err.Error())
		}
		selector = selector.Add(*requirement)
	}
	m.selects = func(labels, _ Map) bool { return selector.Matches(labels) }
	m.selector = fmt.Sprintf("%.200s", selector.String())
	return nil
}

// Covers reports whether the monitor selects in a namespace.
func (m *Monitor) Covers(namespace string) bool {
	return m.Err == nil && (m.namespaces == nil || slices.Contains(m.namespaces, namespace))
}

// CoversOnly reports whether all namespaces in which the monitor selects are among some.
func (m *Monitor) CoversOnly(among func(namespace string) bool) bool {
	if m.namespaces == nil {
		return among("") // Only a caller who sees everything sees this.
	}
	return !slices.ContainsFunc(m.namespaces, func(namespace string) bool { return !among(namespace) })
}

// OfServices reports whether the monitor selects Services, and only through them pods.
func (m *Monitor) OfServices() bool { return m.subject == ofServices }

// OfPods reports whether the monitor selects pods directly.
func (m *Monitor) OfPods() bool { return m.subject == ofPods }

// SelectsService reports whether the monitor selects a Service.
func (m *Monitor) SelectsService(s *Service) bool {
	if s.IsAPIServer() && (!m.trusted || m.Kind == Annotation) { // A tenant of its namespace may annotate it.
		return false
	}
	return m.OfServices() && m.Covers(s.Namespace) && m.selects(s.Labels, s.Annotations)
}

// Yields reports whether the monitor's targets give way to others with the same address and path.
func (m *Monitor) Yields() bool { return m.Kind == Annotation || m.Kind == Builtin }

// WhyNoPods explains why a monitor that is not refused selects no pod, given one of the Services that it selects, or nil.
func (m *Monitor) WhyNoPods(s *Service) error {
	where := "any namespace"
	if m.namespaces != nil {
		where = fmt.Sprintf("%.200s", strings.Join(m.namespaces, ", "))
	}
	switch {
	case m.isOfAPIServer(), s != nil && s.IsAPIServer():
		return errors.New("the API server has no pod in " + SystemNamespace + ", and no address of the Service kubernetes is known")
	case m.Kind == Builtin:
		return fmt.Errorf("no pod in %s has the labels %s; a managed control plane has no pods", SystemNamespace, m.selector)
	case m.Kind == Annotation && s == nil:
		return errors.New("nothing has the annotation " + scrapeAnnotation + "=true")
	case m.subject == ofAddresses:
		return errors.New("it lists no targets")
	case m.subject == ofIngresses:
		return m.whyNoIngresses(where)
	case m.OfPods():
		return fmt.Errorf("no pod with an address in %s matches the selector %q", where, m.selector)
	case s == nil:
		return fmt.Errorf("no Service in %s matches the selector %q; it must match the labels of the Service, not those of its pods", where, m.selector)
	case s.isKubelets():
		return fmt.Errorf("%w, because Rollcall reads the kubelets itself", ErrSkipped)
	case s.IsExternalName:
		return fmt.Errorf("the Service %s has the type ExternalName, and so no endpoints; list its host in a ScrapeConfig in a trusted namespace", s.Name)
	case len(s.Selector) == 0:
		return fmt.Errorf("the Service %s has no selector, and no EndpointSlice with an address", s.Name)
	}
	return fmt.Errorf("the Service %s selects no pod with an address", s.Name)
}

// whyNoIngresses explains why a Probe selects no Ingress. where describes its namespaces.
func (m *Monitor) whyNoIngresses(where string) error {
	why := "there is no Ingress with rules in " + where
	if m.selector != "" {
		why = fmt.Sprintf("no Ingress with rules in %s matches the selector %q", where, m.selector)
	}
	if m.namespaces != nil {
		why += "; for other namespaces, set targets.ingress.namespaceSelector"
	}
	return errors.New(why)
}

// A Pool is an endpoint of a monitor. It is immutable.
type Pool struct {
	Monitor *Monitor
	// Name has the form of the Prometheus operator, such as serviceMonitor/shop/checkout/0.
	Name string
	// Err is why the endpoint is refused. It then has no targets.
	Err error
	// Notes describe how Rollcall departs from the endpoint's specification.
	Notes []string
	// Weight estimates its memory in an agent, without credentials, in bytes.
	Weight int

	settings targets.Pool
	auth     auth
	endpoint
}
