package custommetrics

import (
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/client-go/kubernetes/scheme"
)

// The resources that have a meaning of their own.
var (
	podResource       = schema.GroupResource{Resource: "pods"}
	namespaceResource = schema.GroupResource{Resource: "namespaces"}
)

// builtinKinds returns the kinds of Kubernetes' own resources, each in its most stable version.
var builtinKinds = sync.OnceValue(func() map[schema.GroupResource]schema.GroupVersionKind {
	kinds := map[schema.GroupResource]schema.GroupVersionKind{}
	for kind := range scheme.Scheme.AllKnownTypes() {
		plural, _ := meta.UnsafeGuessKindToResource(kind)
		other, ok := kinds[plural.GroupResource()]
		if !ok || version.CompareKubeAwareVersionStrings(kind.Version, other.Version) > 0 {
			kinds[plural.GroupResource()] = kind
		}
	}
	return kinds
})

// labelOf returns the label that names the objects of a resource: its singular. That of a custom resource is guessed.
func labelOf(r schema.GroupResource) string {
	if kind, ok := builtinKinds()[r]; ok {
		return strings.ToLower(kind.Kind)
	}
	if stem, ok := strings.CutSuffix(r.Resource, "ies"); ok {
		return stem + "y"
	}
	if hasAnySuffix(r.Resource, "sses", "shes", "xes") {
		return strings.TrimSuffix(r.Resource, "es")
	}
	return strings.TrimSuffix(r.Resource, "s")
}
