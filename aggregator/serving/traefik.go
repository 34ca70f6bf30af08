package serving

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

// The facts in this file are from traefik/traefik: pkg/provider/kubernetes. Traefik counts requests at the services that
// have servers, and not at the weighted services above them.

// The suffixes of Traefik's providers.
const (
	ofIngress = "@kubernetes"
	ofNginx   = "@kubernetesingressnginx"
	ofCRD     = "@kubernetescrd"
	ofGateway = "@kubernetesgateway"
)

// Later releases of Traefik 3.7 name the backend of an HTTPRoute after an entry point and a hash, which no object shows.
// A name has these placeholders for them.
const anyEntryPoint, anyHash = "<entrypoint>", "<hash>"

// The patterns of the placeholders. An entry point has at most three words, so that another route's name cannot hide in it.
// They have no brackets, because a query may have only a few hundred.
const (
	entryPointPattern = `\w+-?\w*-?\w*`
	hashPattern       = `\w+`
)

var gatewayBackend = regexp.MustCompile(`^(httproute-.+-ep-)` + entryPointPattern + `(-[0-9]+-)[0-9a-f]{20}((?:-svc-.+|-wrr)` + ofGateway + `)$`)

// withPlaceholders returns the name of a value of Traefik's label.
func withPlaceholders(value string) string {
	return gatewayBackend.ReplaceAllString(value, "${1}"+anyEntryPoint+"${2}"+anyHash+"${3}")
}

// expandPlaceholders replaces the placeholders in a quoted name with their patterns.
func expandPlaceholders(quoted string) string {
	quoted = strings.Replace(quoted, anyEntryPoint, entryPointPattern, 1)
	return strings.Replace(quoted, anyHash, hashPattern, 1)
}

// dashed joins the letters and digits of some parts with single dashes, as Traefik does. Different objects can so get one name.
func dashed(parts ...string) string {
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsNumber(r) }
	return strings.Join(strings.FieldsFunc(strings.Join(parts, "-"), isSeparator), "-")
}

// traefikNames returns the names that Traefik may derive from a port. Each counts only if a route claims it.
func (s *service) traefikNames(port ServicePort) []name {
	number := dashed(s.Namespace, s.Name, port.number())
	named := dashed(s.Namespace, s.Name, port.nameOrNumber())
	return []name{
		{ByTraefik, number + ofIngress},
		{ByTraefik, named + ofIngress},
		{ByTraefik, number + ofCRD},
		{ByTraefik, named + ofCRD},
		{ByTraefik, number + ofGateway},
		{ByTraefik, dashed(s.Namespace, s.Name, "http", port.number()) + ofGateway},
	}
}

// addTraefik adds the names that Traefik gives the destinations of a rule. The default backend of an Ingress has none:
// Traefik calls it default-backend in every namespace.
func (l *claimList) addTraefik(index int, rule Rule) {
	r := l.route
	for i, d := range rule.Destinations {
		if d.Service == "" {
			continue
		}
		switch r.Resource {
		case Ingresses:
			l.addServiceName(d, d.Port, ofIngress)
			l.addRouteName(name{ByTraefik, dashed(r.Namespace, r.Name, d.Service, d.Port) + ofNginx}, d)
		case HTTPRoutes:
			l.addServiceName(d, d.Port, ofGateway)         // until Traefik 3.1
			l.addServiceName(d, "http-"+d.Port, ofGateway) // since 3.2
			for _, gateway := range r.Gateways {
				router := dashed("httproute", r.Namespace, r.Name, "gw", gateway, "ep")
				router = fmt.Sprintf("%s-%s-%d-%s", router, anyEntryPoint, index, anyHash)
				l.addRouteName(name{ByTraefik, fmt.Sprintf("%s-svc-%s-%s-%d%s", router, d.Namespace, d.Service, i, ofGateway)}, d)
				if len(rule.Destinations) == 1 { // The metrics of routers name the weighted service above the destinations.
					l.addRouteName(name{ByTraefik, router + "-wrr" + ofGateway}, d)
				}
			}
		case IngressRoutes, OldIngressRoutes:
			if len(rule.Destinations) > 1 {
				l.addServiceName(d, d.Port, ofCRD)
				continue
			}
			hash := sha256.Sum256([]byte(rule.Match))
			l.addRouteName(name{ByTraefik, fmt.Sprintf("%s-%x%s", dashed(r.Namespace, r.Name), hash[:10], ofCRD)}, d)
		default:
			l.addServiceName(d, d.Port, ofCRD)
		}
	}
}

// addServiceName claims a name that Traefik derives from a Service, which may be in another namespace than the route.
func (l *claimList) addServiceName(d Destination, port, provider string) {
	value := dashed(d.Namespace, d.Service, port)
	// Otherwise a tenant could give any name countless claims, with Services such as a--b and a---b.
	isRespelled := value != d.Namespace+"-"+d.Service+"-"+port
	if isRespelled && d.Namespace != l.route.Namespace {
		return
	}
	l.add(namedClaim{name{ByTraefik, value + provider}, claim{namespace: d.Namespace, service: d.Service, port: d.Port}})
}
