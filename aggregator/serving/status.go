package serving

import "strings"

// A Resource is the plural of a kind, followed by its group if the kind has several.
type Resource string

// The resources that feed an [Index].
const (
	Pods            Resource = "Pods"
	Services        Resource = "Services"
	Ingresses       Resource = "Ingresses"
	HTTPRoutes      Resource = "HTTPRoutes"
	IngressRoutes   Resource = "IngressRoutes"
	TraefikServices Resource = "TraefikServices"
	// Traefik had only this group before version 2.10.
	OldIngressRoutes   Resource = "IngressRoutes.traefik.containo.us"
	OldTraefikServices Resource = "TraefikServices.traefik.containo.us"
)

// kind returns the singular of a resource of routes.
func (r Resource) kind() string {
	if r == Ingresses {
		return "Ingress"
	}
	plural, _, _ := strings.Cut(string(r), ".")
	return strings.TrimSuffix(plural, "s")
}

// A Status is the state of the watch of a resource.
type Status int

const (
	// Current is also the status of a resource that the cluster lacks.
	Current Status = iota
	// Listing lasts until the first list.
	Listing
	// Forbidden means that the resource exists, and that the right to it is missing.
	Forbidden
	// Failing covers all other errors. The index keeps the last known objects.
	Failing
)

// SetStatus records the status of a resource. Pods and Services begin as [Listing], and the others as [Current].
// Replacing the objects of a resource makes it current.
func (x *Index) SetStatus(r Resource, s Status) {
	if x == nil {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.statuses[r] = s
}

// Unknown returns a clause if Pods or Services are not listed yet or cannot be watched, and otherwise "".
// The other methods return the last known state meanwhile.
func (x *Index) Unknown() string { return x.firstProblem(Pods, Services) }

// Unwatched returns a clause if a kind of route that a naming needs cannot be read, and otherwise "".
func (x *Index) Unwatched(naming Naming) string {
	switch naming {
	case ByTraefik:
		return x.firstProblem(Ingresses, IngressRoutes, HTTPRoutes, TraefikServices, OldIngressRoutes, OldTraefikServices)
	case ByKong, ByHAProxy, ByEnvoy:
		return x.firstProblem(HTTPRoutes)
	default:
		return ""
	}
}

func (x *Index) firstProblem(resources ...Resource) string {
	if x == nil {
		return ""
	}
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, r := range resources {
		switch x.statuses[r] {
		case Listing:
			return "Rollcall has not listed the " + string(r) + " yet"
		case Forbidden:
			return "Rollcall may not list " + string(r)
		case Failing:
			return "Rollcall cannot watch " + string(r)
		case Current:
		}
	}
	return ""
}
