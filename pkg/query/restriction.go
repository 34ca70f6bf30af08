package query

import "context"

// A Restriction confines a request to the list of metrics.k8s.io through which it arrived: to
// nodes, to the pods of one namespace or, if it is zero, to pods.
type Restriction struct {
	Nodes     bool
	Namespace string
}

// NewCallerWithin returns the caller of a request that is confined by a restriction, which may
// be nil. Whether the coverage names nodes depends on the rights alone.
func NewCallerWithin(r Rights, within *Restriction) *Caller {
	c := NewCaller(r)
	c.restriction = within
	return c
}

// excludesNodes reports whether nodes are excluded. A nil restriction excludes nothing.
func (r *Restriction) excludesNodes() bool { return r != nil && !r.Nodes }

// excludesPods reports whether all pods of a namespace are excluded. An empty namespace means
// the whole cluster.
func (r *Restriction) excludesPods(namespace string) bool {
	return r != nil && (r.Nodes || r.Namespace != "" && namespace != "" && namespace != r.Namespace)
}

// String describes the restriction to the caller.
func (r *Restriction) String() string {
	switch {
	case r.Nodes:
		return "this request lists only nodes"
	case r.Namespace != "":
		return "this request lists only pods in namespace " + r.Namespace
	}
	return "this request lists only pods"
}

// Within returns a context whose queries read only the objects of a namespace, and no nodes. Their
// coverage does name nodes. It replaces any caller of ctx, so it is only for the aggregator's own queries.
func Within(ctx context.Context, namespace string) context.Context {
	return WithCaller(ctx, NewCallerWithin(namespaceRights(namespace), &Restriction{Namespace: namespace}))
}

// namespaceRights are the [Rights] of [Within]. The restriction excludes the nodes.
type namespaceRights string

func (namespaceRights) Nodes(context.Context) (bool, error) { return true, nil }

func (r namespaceRights) Pods(context.Context, string) (Namespaces, error) {
	return Namespaces{Names: []string{string(r)}}, nil
}

func (r namespaceRights) Events(context.Context, []string) (Namespaces, error) {
	return Namespaces{Names: []string{string(r)}}, nil
}

// Unrestricted returns a context whose queries read all that is served. It replaces any caller of ctx, so the results must not reach
// that caller unfiltered.
func Unrestricted(ctx context.Context) context.Context {
	return WithCaller(ctx, NewCaller(allRights{}))
}

// allRights are the [Rights] of [Unrestricted].
type allRights struct{}

func (allRights) Nodes(context.Context) (bool, error) { return true, nil }

func (allRights) Pods(context.Context, string) (Namespaces, error) { return Namespaces{All: true}, nil }

func (allRights) Events(context.Context, []string) (Namespaces, error) {
	return Namespaces{All: true}, nil
}

// SeesEverything reports whether the scope has the nodes and all served namespaces. It adds no note to [Caller.LeftOut].
func (s Scope) SeesEverything(ctx context.Context) (bool, error) {
	switch {
	case s.caller == nil && s.policy.Anonymous:
		return true, nil
	case s.caller != nil && s.caller.restriction != nil:
		return false, nil
	}
	if seesNodes, err := s.caller.namesNodes(ctx); err != nil || !seesNodes {
		return false, err
	}
	pods, err := s.caller.podsOf(ctx, "")
	return pods.All, err
}

// Confine returns a context whose queries read only what the scope has of one namespace. Unlike
// [Within], it never grants a right. It fails if the scope lacks the namespace.
func (s Scope) Confine(ctx context.Context, namespace string) (context.Context, error) {
	g, err := s.Samples(ctx, Subject{Pods: true, Namespace: namespace})
	switch {
	case err != nil:
		return nil, err
	case g.Refusal != nil:
		return nil, g.Refusal
	case s.caller == nil: // The policy is anonymous.
		return Within(ctx, namespace), nil
	}
	return WithCaller(ctx, NewCallerWithin(s.caller.rights, &Restriction{Namespace: namespace})), nil
}
