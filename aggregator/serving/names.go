package serving

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A name is a value of a proxy's label. For [ByService], it is NAMESPACE/SERVICE.
type name struct {
	naming Naming
	value  string
}

// plainNames returns the names of a port that no other Service can have. They need no route, so they also cover the kinds
// of routes that are not watched, such as Contour's HTTPProxy.
func (s *service) plainNames(port ServicePort) []name {
	joined := func(separator, last string) string { return s.Namespace + separator + s.Name + separator + last }
	nameOrNumber := port.nameOrNumber()
	return []name{
		{ByService, s.Namespace + "/" + s.Name},
		// Kong/kubernetes-ingress-controller: generateKongServiceName. The port is spelled as in the Ingress.
		{ByKong, joined(".", port.number())},
		{ByKong, joined(".", nameOrNumber)},
		// haproxytech/kubernetes-ingress: GetBackendName, before and since August 2025.
		{ByHAProxy, joined("_", nameOrNumber)},
		{ByHAProxy, s.Namespace + "_svc_" + s.Name + "_" + nameOrNumber},
		// jcmoraisjr/haproxy-ingress: buildID.
		{ByHAProxy, joined("_", port.Target.nameOrNumber())},
		// projectcontour/contour: AltStatName.
		{ByEnvoy, joined("_", port.number())},
	}
}

func (p Port) nameOrNumber() string {
	if p.Name != "" {
		return p.Name
	}
	return p.number()
}

// mayEnd reports whether a name ends in a spelling of the port. It is cheaper than [service.plainNames].
func (p ServicePort) mayEnd(n name) bool {
	spellings := []string{p.number(), p.nameOrNumber(), p.Target.nameOrNumber()}
	return slices.ContainsFunc(spellings, func(spelling string) bool { return strings.HasSuffix(n.value, spelling) })
}

// plainService returns the only Service that may have n among its plain names.
func (n name) plainService() (namespace, service string) {
	separator := "_"
	switch n.naming {
	case ByService:
		namespace, service, _ = strings.Cut(n.value, "/")
		return namespace, service
	case ByKong:
		separator = "."
	case ByTraefik:
		return "", ""
	case ByHAProxy, ByEnvoy:
	}
	parts := strings.Split(n.value, separator)
	if len(parts) < 3 {
		return "", ""
	}
	return parts[0], parts[len(parts)-2]
}

// A claimList collects the claims of one route, each once.
type claimList struct {
	route Route
	// title has the route's kind and name.
	title string
	all   []namedClaim
	seen  map[namedClaim]bool
}

// claims returns more than maxClaims only if the route has more, and then omits some.
func (r Route) claims() []namedClaim {
	list := &claimList{route: r, title: r.Resource.kind() + " " + r.Name, seen: map[namedClaim]bool{}}
	for i, rule := range r.Rules {
		list.addTraefik(i, rule)
		if r.Resource == HTTPRoutes {
			list.addGateways(i, rule)
		}
	}
	return slices.Clone(list.all) // drops the spare capacity
}

// addGateways adds the names that the implementations of the Gateway API other than Traefik give a rule.
func (l *claimList) addGateways(index int, rule Rule) {
	r := l.route
	// Kong/kubernetes-ingress-controller: groupRulesFromHTTPRoutesByKongServiceName. Rules with equal backends have the first's name.
	kong := name{ByKong, fmt.Sprintf("httproute.%s.%s.%d", r.Namespace, r.Name, index)}
	// jcmoraisjr/haproxy-ingress: createBackend.
	haproxy := name{ByHAProxy, fmt.Sprintf("%s_%s__rule%d", r.Namespace, r.Name, index)}
	// envoyproxy/gateway: irRouteDestinationName. Some settings give each backend a cluster of its own.
	envoy := name{ByEnvoy, fmt.Sprintf("httproute/%s/%s/rule/%d", r.Namespace, r.Name, index)}
	for i, d := range rule.Destinations {
		l.addRouteName(name{ByEnvoy, envoy.value + "/backend/" + strconv.Itoa(i)}, d)
		if d.IsDrained {
			continue
		}
		l.addRouteName(kong, d)
		l.addRouteName(haproxy, d)
		l.addRouteName(envoy, d)
	}
}

// addRouteName claims a name that is derived from the route. It never leads to another namespace, which would let a tenant
// add names to any workload.
func (l *claimList) addRouteName(n name, d Destination) {
	c := claim{namespace: l.route.Namespace, route: l.title}
	if d.Namespace == l.route.Namespace {
		c.service = d.Service
		c.port = d.Port
	}
	l.add(namedClaim{n, c})
}

func (l *claimList) add(c namedClaim) {
	if len(l.all) > maxClaims || l.seen[c] {
		return
	}
	l.seen[c] = true
	l.all = append(l.all, c)
}
