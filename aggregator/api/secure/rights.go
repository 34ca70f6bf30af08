package secure

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// fewNamespaces is the largest cluster in which every namespace is reviewed, which is exact
	// with any authorizer. In a larger one, only namespaces with a RoleBinding for the user are
	// reviewed.
	fewNamespaces = 100
	// maxNamespaces is how many namespaces are reviewed for one query at most.
	maxNamespaces = 1000
	// maxIdle is how many of them may be idle. More could use up the reviews of a user with several tokens,
	// because results are cached for each token.
	maxIdle = 100
	// reviewsAtATime bounds the concurrent reviews of one query.
	reviewsAtATime = reviewsInFlight / 4
)

// The resources that a user must be allowed to list.
var (
	nodeMetrics = v1beta1.SchemeGroupVersion.WithResource("nodes")
	podMetrics  = v1beta1.SchemeGroupVersion.WithResource("pods")
	events      = schema.GroupVersionResource{Version: "v1", Resource: "events"}
)

// Bindings lists the namespaces in which RBAC can grant a user access.
type Bindings interface {
	// Namespaces returns those with a RoleBinding for the user, or false if that is unknown.
	Namespaces(user.Info) (map[string]bool, bool)
}

// Namespaces lists those in which a user's rights are reviewed. Active and Idle are sorted and disjoint.
type Namespaces struct {
	// Active namespaces have pods, or are known to have samples.
	Active []string
	// Idle namespaces may still have workloads, or samples in copies and in old history.
	Idle []string
	// Unlisted is set if the cluster's Namespaces are unknown, so that Idle may lack some.
	Unlisted bool
	// Served, unless it is empty, lists the only namespaces that have history.
	Served []string
}

// AddActive adds the names that are served to Active. It must be called before AddIdle.
func (n *Namespaces) AddActive(names []string) {
	n.Active = n.served(slices.Concat(n.Active, names))
}

// AddIdle adds the names that are served and not active to Idle.
func (n *Namespaces) AddIdle(names []string) {
	isActive := func(name string) bool {
		_, found := slices.BinarySearch(n.Active, name)
		return found
	}
	idle := n.served(slices.Concat(n.Idle, names))
	n.Idle = slices.DeleteFunc(idle, isActive)
}

// served sorts names in place, and removes duplicates and those that are not served.
func (n *Namespaces) served(names []string) []string {
	slices.Sort(names)
	unserved := func(name string) bool { return len(n.Served) > 0 && !slices.Contains(n.Served, name) }
	return slices.DeleteFunc(slices.Compact(names), unserved)
}

// rightsOf implements [query.Rights]. A user may see the history of the objects that it may list in
// metrics.k8s.io.
type rightsOf struct {
	user       user.Info
	authorizer authorizer.Authorizer
	namespaces func(context.Context) Namespaces
	bindings   Bindings     // may be nil
	log        *slog.Logger // may be nil
}

func (r rightsOf) Nodes(ctx context.Context) (bool, error) { return r.may(ctx, nodeMetrics, "") }

func (r rightsOf) Pods(ctx context.Context, namespace string) (seen query.Namespaces, err error) {
	if seen.All, err = r.may(ctx, podMetrics, ""); err != nil || seen.All {
		return seen, err
	}
	if namespace != "" {
		seen.Names, err = r.allowed(ctx, podMetrics, []string{namespace})
		return seen, err
	}
	known := r.knownNamespaces(ctx)
	total := len(known.Active) + len(known.Idle)
	candidates, err := r.candidates(known.Active, len(known.Active))
	if err != nil {
		return seen, err
	}
	// Too many idle namespaces do not fail the query. They are reported as not reviewed.
	idle, err := r.candidates(known.Idle, total)
	if err == nil && len(idle) <= maxIdle && len(candidates)+len(idle) <= maxNamespaces {
		candidates = slices.Concat(candidates, idle)
		slices.Sort(candidates)
	}
	if seen.Names, err = r.allowed(ctx, podMetrics, candidates); err != nil {
		return seen, err
	}
	seen.Hidden, seen.Unbound = total-len(seen.Names), total-len(candidates)
	seen.Unlisted = known.Unlisted
	return seen, nil
}

// knownNamespaces returns the cluster's namespaces. If they are unlisted, the user's RoleBindings supply the idle ones.
func (r rightsOf) knownNamespaces(ctx context.Context) Namespaces {
	known := r.namespaces(ctx)
	if !known.Unlisted || r.bindings == nil {
		return known
	}
	if bound, ok := r.bindings.Namespaces(r.user); ok {
		known.AddIdle(slices.Collect(maps.Keys(bound)))
	}
	return known
}

func (r rightsOf) Events(ctx context.Context, namespaces []string) (seen query.Namespaces, err error) {
	if seen.All, err = r.may(ctx, events, ""); err == nil && !seen.All {
		seen.Names, err = r.allowed(ctx, events, namespaces)
	}
	return seen, err
}

// candidates returns the namespaces to review, or an error if they are too many. RoleBindings select them
// if counted, a number of namespaces, exceeds fewNamespaces.
func (r rightsOf) candidates(all []string, counted int) ([]string, error) {
	why := "this aggregator does not read RoleBindings, and the cluster has"
	if counted > fewNamespaces && r.bindings != nil {
		if bound, ok := r.bindings.Namespaces(r.user); ok {
			all = slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !bound[name] })
			why = "RoleBindings name you in"
		}
	}
	if len(all) > maxNamespaces {
		return nil, query.Errorf(query.Forbidden, "%s %d namespaces, but a query checks your rights in at most %d: name a namespace, or get the right to list pods.metrics.k8s.io in all of them",
			why, len(all), maxNamespaces)
	}
	return all, nil
}

// allowed returns the namespaces in which the user may list a resource. If one review fails, all do.
func (r rightsOf) allowed(ctx context.Context, resource schema.GroupVersionResource, namespaces []string) (names []string, err error) {
	may := make([]bool, len(namespaces))
	reviewing, ctx := errgroup.WithContext(ctx)
	reviewing.SetLimit(reviewsAtATime)
	for i, name := range namespaces {
		review := func() (err error) {
			may[i], err = r.may(ctx, resource, name)
			return err
		}
		reviewing.Go(func() error { return obs.Guard(r.log, review) })
	}
	if err := reviewing.Wait(); err != nil {
		return nil, err
	}
	for i, name := range namespaces {
		if may[i] {
			names = append(names, name)
		}
	}
	return names, nil
}

// may reports whether the user may list a resource, in all namespaces if none is given.
func (r rightsOf) may(ctx context.Context, resource schema.GroupVersionResource, namespace string) (bool, error) {
	decision, _, err := r.authorizer.Authorize(ctx, authorizer.AttributesRecord{
		User: r.user, Verb: "list", APIGroup: resource.Group, APIVersion: resource.Version,
		Resource: resource.Resource, Namespace: namespace, ResourceRequest: true,
	})
	if errors.Is(err, errCallerLimit) {
		return false, errCallerLimit // out of the union's aggregate, which errors.As does not search
	}
	return decision == authorizer.DecisionAllow, err
}
