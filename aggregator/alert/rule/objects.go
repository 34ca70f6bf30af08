package rule

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// An Object is a PrometheusRule.
type Object struct {
	Namespace, Name string
	Created         time.Time
	// Spec is JSON.
	Spec []byte
	// OfStack is set if it has the labels of kube-prometheus-stack.
	OfStack bool
}

func (o Object) origin() string { return objectKind + "/" + o.Namespace + "/" + o.Name }

// ObjectNamespace returns the namespace of a group's PrometheusRule, even if that is trusted. It is empty for other sources.
func ObjectNamespace(source Source, origin string) string {
	namespace, _ := ObjectOf(source, origin)
	return namespace
}

// ObjectOf returns the namespace and the name of a group's PrometheusRule. Both are empty for other sources.
func ObjectOf(source Source, origin string) (namespace, name string) {
	if source != FromObject {
		return "", ""
	}
	namespace, name, _ = strings.Cut(strings.TrimPrefix(origin, objectKind+"/"), "/")
	return namespace, name
}

// objects holds what the watch has reported.
type objects struct {
	mu       sync.Mutex
	byOrigin map[string]*object // nil until the first list
	failure  error              // of the watch
}

type object struct {
	origin, namespace string
	created           time.Time
	version
}

// Trusts reports whether the objects of a namespace may see everything.
func (l *Loader) Trusts(namespace string) bool {
	return slices.Contains(l.cfg.TrustedNamespaces, namespace)
}

// ReplaceObjects replaces all objects. It must be called before SetObject.
func (l *Loader) ReplaceObjects(list []Object) {
	l.changeObjects(func(all *objects) {
		next := make(map[string]*object, len(list))
		for _, o := range list {
			next[o.origin()] = l.parseObject(o, all.byOrigin[o.origin()])
		}
		all.byOrigin = next
	})
}

// SetObject adds or updates an object.
func (l *Loader) SetObject(o Object) {
	l.changeObjects(func(all *objects) { all.byOrigin[o.origin()] = l.parseObject(o, all.byOrigin[o.origin()]) })
}

// DeleteObject removes an object.
func (l *Loader) DeleteObject(o Object) {
	l.changeObjects(func(all *objects) { delete(all.byOrigin, o.origin()) })
}

// SetWatchError records why the objects may be missing or outdated, or nil if they are current.
func (l *Loader) SetWatchError(err error) {
	l.changeObjects(func(all *objects) { all.failure = err })
}

func (l *Loader) changeObjects(change func(*objects)) {
	l.objects.mu.Lock()
	defer l.objects.mu.Unlock()
	change(&l.objects)
	l.publish(&l.fromObjects, l.admitObjects())
}

// scopeOf returns the Namespace of a namespace's groups, and their limit.
func (l *Loader) scopeOf(namespace string) (string, size) {
	if l.Trusts(namespace) {
		return "", trustedLimit()
	}
	return namespace, tenantLimit()
}

// parseObject returns the state of an object. before is its previous state, or nil.
func (l *Loader) parseObject(o Object, before *object) *object {
	next := &object{origin: o.origin(), namespace: o.Namespace, created: o.Created}
	if before != nil && before.created.Equal(o.Created) {
		next.version = before.version
	}
	scope, limit := l.scopeOf(o.Namespace)
	groups, err := guarded(l.log, next.origin, func() ([]Group, error) { return parseSpec(next.origin, o.Spec, limit) })
	for i := range groups {
		groups[i].Namespace = scope
		groups[i].OfStack = o.OfStack
	}
	next.version = next.updated(groups, err)
	if err != nil {
		next.unloaded = unloadedIn(o.Spec, next.groups)
	}
	return next
}

// admitObjects returns the objects that are within the limits. Older objects take precedence, so that
// a new one displaces none, and all aggregators choose the same.
//
// An object beyond a limit is admitted once there is room. For that, a namespace's limit applies a
// second time to the objects that wait. The rules of any others are discarded.
func (l *Loader) admitObjects() set {
	result := set{incomplete: l.objects.byOrigin == nil}
	list := version{loaded: !result.incomplete, err: l.objects.failure}
	if result.incomplete {
		list.unloaded = unknownRules()
	}
	result.add(objectKind, "", list)
	oldestFirst := slices.SortedFunc(maps.Values(l.objects.byOrigin), func(a, b *object) int {
		return cmp.Or(a.created.Compare(b.created), cmp.Compare(a.origin, b.origin))
	})
	var tenants size
	used, waiting := map[string]size{}, map[string]size{}
	for _, o := range oldestFirst {
		scope, limit := l.scopeOf(o.namespace)
		var err error
		switch {
		case used[o.namespace].plus(o.size).exceeds(limit):
			err = fmt.Errorf("the objects of this namespace exceed the limit of %v", limit)
		case scope != "" && tenants.plus(o.size).exceeds(totalLimit()):
			err = fmt.Errorf("the objects of all untrusted namespaces exceed the limit of %v", totalLimit())
		default:
			used[o.namespace] = used[o.namespace].plus(o.size)
			if scope != "" {
				tenants = tenants.plus(o.size)
			}
			result.add(o.origin, scope, o.version)
			continue
		}
		waiting[o.namespace] = waiting[o.namespace].plus(o.size)
		refused := o.refused(err)
		if waiting[o.namespace].exceeds(limit) {
			refused.err = fmt.Errorf("%w; make room, and then create this object again", err)
			refused.unloaded = onlyNames(refused.unloaded)
			o.version = refused
		}
		result.add(o.origin, scope, refused)
	}
	return result
}
