package ring

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// maxFilteredPods limits the results that a [podFilter] caches.
const maxFilteredPods = 4096

// A podFilter matches pods with one query. It caches the results of patterns, because most pods are in many blocks. The zero
// value is ready to use.
type podFilter struct {
	// isSelected is indexed by the namespace, a zero byte and the name. key is a buffer for such an index.
	isSelected map[string]bool
	key        []byte
	// named caches the result of namespaces. It is nil before the first call.
	named *namespaceList
}

// A namespaceList has the sorted namespaces that a query names. If isRestricted is false, the query may select any other.
type namespaceList struct {
	names        []string
	isRestricted bool
}

// namespaces returns a sorted list that has the namespace of each selected pod. It returns false if the query has no such list.
func (f *podFilter) namespaces(q *model.Query) (names []string, isRestricted bool) {
	if f.named == nil {
		f.named = &namespaceList{names: []string{q.Namespace}, isRestricted: true}
		if q.Namespace == "" {
			f.named.names, f.named.isRestricted = q.Where.Values(model.NamespaceLabel)
			slices.Sort(f.named.names)
		}
	}
	return f.named.names, f.named.isRestricted
}

// selects reports whether the query selects a pod.
func (f *podFilter) selects(q *model.Query, n chunk.Names) bool {
	isInNamespace := q.Namespace == "" || q.Namespace == string(n.Namespace)
	hasName := q.Pod == "" || q.Pod == string(n.Name)
	if !isInNamespace || !hasName {
		return false
	}
	hasSpan := q.Span != model.PodSpan{}
	hasPatterns := q.Where.Constrains(model.NamespaceLabel) || q.Where.Constrains(model.PodLabel)
	if !hasSpan && !hasPatterns {
		return true
	}
	f.key = append(f.key[:0], n.Namespace...)
	f.key = append(f.key, 0)
	f.key = append(f.key, n.Name...)
	isSelected, isCached := f.isSelected[string(f.key)]
	if isCached {
		return isSelected
	}
	namespace, name := string(n.Namespace), string(n.Name)
	isSelected = q.Span.Has(namespace, name) && q.Where.Pod(namespace, name)
	if f.isSelected == nil || len(f.isSelected) == maxFilteredPods { // Blocks are read in order, so the earlier pods have mostly ended.
		f.isSelected = map[string]bool{}
	}
	f.isSelected[string(f.key)] = isSelected
	return isSelected
}
