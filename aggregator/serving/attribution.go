package serving

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxNames limits the names of a workload with all proxies, which become parts of queries. With more, none is attributed.
const maxNames = 2048

// sameName is the reason for a name that another namespace claims too.
const sameName = "a backend in another namespace has the same name"

// OwnersOfBackend returns the workloads to which the value of a proxy's label is attributed. There is at most one.
// namespace is set only for [ByService].
func (x *Index) OwnersOfBackend(naming Naming, namespace, value string) []state.Ref {
	if x == nil {
		return nil
	}
	n := name{naming, value}
	if naming == ByService {
		n.value = namespace + "/" + value
	}
	if naming == ByTraefik {
		n.value = withPlaceholders(value)
	}
	x.mu.RLock()
	defer x.mu.RUnlock()
	claims := x.claimsOf(n)
	for _, c := range claims {
		s := x.service(c.namespace, c.service)
		if s == nil || len(s.members) > maxMembers {
			continue
		}
		for w := range s.members {
			isReached, reason := x.attribute(n, claims, w)
			if isReached && reason == "" {
				return []state.Ref{{Kind: w.owner.Kind, Namespace: c.namespace, Name: w.owner.Name}}
			}
		}
	}
	return nil
}

// backendsOf returns one backend for each naming and reason.
func (x *Index) backendsOf(w *workload) []Backend {
	names := x.namesOf(w)
	patterns := map[Backend][]string{}
	for n := range names {
		isReached, reason := x.attribute(n, x.claimsOf(n), w)
		if !isReached {
			continue
		}
		if len(names) > maxNames {
			reason = fmt.Sprintf("proxies have more than %d names for its Services and routes", maxNames)
		}
		key := Backend{Naming: n.naming, Unattributed: reason}
		patterns[key] = append(patterns[key], n.pattern())
	}
	var all []Backend
	for b, alternatives := range patterns {
		slices.Sort(alternatives)
		b.Pattern = strings.Join(alternatives, "|")
		all = append(all, b)
	}
	slices.SortFunc(all, func(a, b Backend) int {
		return cmp.Or(cmp.Compare(a.Naming, b.Naming), cmp.Compare(a.Unattributed, b.Unattributed))
	})
	return all
}

// namesOf returns the names that may lead to a workload. It stops soon after maxNames.
func (x *Index) namesOf(w *workload) map[name]bool {
	names := map[name]bool{}
	for _, s := range w.services {
		for _, port := range s.Ports {
			for _, n := range s.plainNames(port) {
				names[n] = true
			}
			for _, n := range s.traefikNames(port) {
				if len(x.claims[n]) > 0 {
					names[n] = true
				}
			}
		}
		for n := range w.namespace.routeNames[s.Name] {
			if len(names) > maxNames {
				break
			}
			names[n] = true
		}
		if len(names) > maxNames {
			break
		}
	}
	return names
}

func (n name) pattern() string {
	if n.naming == ByService {
		_, service := n.plainService()
		return regexp.QuoteMeta(service)
	}
	return expandPlaceholders(regexp.QuoteMeta(n.value))
}

// claimsOf returns the claims of routes to a name, and of the Service that has it as a plain name.
func (x *Index) claimsOf(n name) (all []claim) {
	for _, c := range x.claims[n] {
		all = append(all, c.claim)
	}
	s := x.service(n.plainService())
	if s == nil {
		return all
	}
	if n.naming == ByService {
		return []claim{{namespace: s.Namespace, service: s.Name, port: anyPort}}
	}
	for _, port := range s.Ports {
		if port.mayEnd(n) && slices.Contains(s.plainNames(port), n) {
			all = append(all, claim{namespace: s.Namespace, service: s.Name, port: port.number()})
		}
	}
	return all
}

// service returns nil if there is no such Service.
func (x *Index) service(namespace, name string) *service {
	ns := x.namespaces[namespace]
	if ns == nil {
		return nil
	}
	return ns.services[name]
}

// attribute reports whether a workload gets requests under a name with some claims. reason is [Backend.Unattributed].
func (x *Index) attribute(n name, claims []claim, w *workload) (isReached bool, reason string) {
	if !strings.Contains(n.value, w.namespace.name) { // Traefik shortens a double dash.
		return false, ""
	}
	for _, c := range claims {
		reaches, objection := x.follow(c, w)
		isReached = isReached || reaches
		reason = firstOf(reason, objection)
	}
	return isReached, reason
}

// follow reports whether a claim leads to a workload. objection is a clause if it leads elsewhere too, or instead.
func (x *Index) follow(c claim, w *workload) (isReached bool, objection string) {
	s := x.service(c.namespace, c.service)
	isDangling := c.service != "" && (s == nil || !s.hasPort(c.port))
	switch {
	case isDangling: // Proxies create no backend for it.
		return false, ""
	case c.namespace != w.namespace.name:
		return false, sameName
	case c.service == "":
		return false, c.route + " also sends these requests to a backend that is no Service of this namespace"
	}
	isReached, others := s.share(w, c.port)
	isElsewhere := others != "" || !s.selectsPods()
	switch {
	case !isElsewhere:
		return isReached, ""
	case isReached:
		return true, fmt.Sprintf("Service %s also selects the pods of %s", s.Name, others)
	case c.route != "":
		return false, fmt.Sprintf("%s also sends these requests to Service %s", c.route, s.Name)
	default:
		return false, fmt.Sprintf("the backend of Service %s has the same name", s.Name)
	}
}
