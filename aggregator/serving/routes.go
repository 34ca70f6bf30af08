package serving

import "slices"

// maxClaims limits the claims of a namespace's routes, to about 5 MiB. A backend has up to 8. Further routes are ignored.
const maxClaims = 20_000

// A Route is a version of an object that sends requests to Services.
type Route struct {
	Resource        Resource
	Namespace, Name string
	// Gateways are the parents of an HTTPRoute, each as NAMESPACE/NAME.
	Gateways []string
	// Rules are in the order of the object. An Ingress or a TraefikService needs only one.
	Rules []Rule
}

// A Rule divides some requests among its destinations.
type Rule struct {
	// Match is the expression of an IngressRoute's rule.
	Match        string
	Destinations []Destination
}

// A Destination is a backend of a [Rule].
type Destination struct {
	// Namespace is always set. Service is empty if the backend is no Service. Port is a name or a number.
	Namespace, Service, Port string
	// IsDrained is set if its weight is 0.
	IsDrained bool
}

type routeKey struct {
	resource Resource
	name     string
}

// A claim states that requests under some name go to a port of a Service.
type claim struct {
	// service is empty if a route of the namespace sends the requests to anything but its own Services.
	namespace, service, port string
	// route has the kind and the name of the route from which the name is derived. It is empty if the name is derived
	// from the Service.
	route string
}

type namedClaim struct {
	name
	claim
}

// A countedClaim has the number of the routes that make it.
type countedClaim struct {
	claim
	count int
}

// SetRoute adds or replaces a route.
func (x *Index) SetRoute(r Route) {
	if x == nil {
		return
	}
	claims := r.claims()
	key := routeKey{r.Resource, r.Name}
	x.update(r.Namespace, func(ns *namespace) {
		ns.noteNewClaims(ns.routes[key], claims)
		x.removeRoute(ns, key)
		if len(claims) > 0 && ns.claimCount+len(claims) <= maxClaims {
			ns.routes[key] = claims
			x.countClaims(ns, claims, 1)
		}
	})
}

// DeleteRoute removes the route with the resource and the name of r.
func (x *Index) DeleteRoute(r Route) {
	x.update(r.Namespace, func(ns *namespace) { x.removeRoute(ns, routeKey{r.Resource, r.Name}) })
}

// ReplaceRoutes replaces all routes of a resource.
func (x *Index) ReplaceRoutes(resource Resource, all []Route) {
	listed := map[[2]string]bool{}
	for _, r := range all {
		listed[[2]string{r.Namespace, r.Name}] = true
	}
	x.updateAll(func(ns *namespace) {
		for key := range ns.routes {
			if key.resource == resource && !listed[[2]string{ns.name, key.name}] {
				x.removeRoute(ns, key)
			}
		}
	})
	for _, r := range all {
		x.SetRoute(r)
	}
	x.SetStatus(resource, Current)
}

func (x *Index) removeRoute(ns *namespace, key routeKey) {
	x.countClaims(ns, ns.routes[key], -1)
	delete(ns.routes, key)
}

// countClaims adds the claims of a route in a namespace, or removes them if by is -1.
func (x *Index) countClaims(ns *namespace, claims []namedClaim, by int) {
	ns.claimCount += by * len(claims)
	for _, c := range claims {
		x.countClaim(c, by)
		if c.route != "" && c.service != "" {
			ns.countRouteName(c, by)
		}
	}
}

func (x *Index) countClaim(c namedClaim, by int) {
	all := x.claims[c.name]
	i := slices.IndexFunc(all, func(other countedClaim) bool { return other.claim == c.claim })
	if i < 0 {
		i = len(all)
		all = append(all, countedClaim{claim: c.claim})
	}
	all[i].count += by
	if all[i].count == 0 {
		all = slices.Delete(all, i, i+1)
	}
	x.claims[c.name] = all
	if len(all) == 0 {
		delete(x.claims, c.name)
	}
}

func (ns *namespace) countRouteName(c namedClaim, by int) {
	if ns.routeNames[c.service] == nil {
		ns.routeNames[c.service] = map[name]int{}
	}
	addCount(ns.routeNames[c.service], c.name, by)
	if len(ns.routeNames[c.service]) == 0 {
		delete(ns.routeNames, c.service)
	}
}
