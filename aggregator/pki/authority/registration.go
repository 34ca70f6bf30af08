package authority

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/flowcontrol"
	registration "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

// APIServices lists, watches, updates and deletes APIServices. The typed Kubernetes client
// implements it.
type APIServices interface {
	watcher.Client[*registration.APIServiceList]
	Update(ctx context.Context, o *registration.APIService, opts meta.UpdateOptions) (*registration.APIService, error)
	Delete(ctx context.Context, name string, opts meta.DeleteOptions) error
}

// A RegistrationConfig configures a [Registration]. All fields but Custom and External are required.
type RegistrationConfig struct {
	// APIServices and Namespaces are clients of the API server. They must not have a
	// timeout, which would end watches.
	APIServices APIServices
	// Namespaces is used to watch the aggregators' namespace.
	Namespaces watcher.Client[*core.NamespaceList]
	// Namespace and Service name the Service through which the API server reaches the
	// aggregators.
	Namespace, Service string
	// Custom and External add the APIServices of custom.metrics.k8s.io and external.metrics.k8s.io.
	Custom, External bool
}

// A Registration makes the API server trust the aggregators for the metrics APIs. It copies
// the CAs that its [Keeper] publishes to the APIService of each version, as long as that
// APIService points to the aggregators' Service. It never creates an APIService, or changes
// one that points to another Service.
//
// It deletes the aggregators' APIServices when their namespace is being deleted. It does not
// do so when the last aggregator stops, because aggregators restart routinely.
//
// Every aggregator runs a Registration. One with outdated CAs does not revert the updates of
// the others. It is safe for concurrent use.
type Registration struct {
	// The APIServices of each group, with the oldest version first. A group that is not served has none.
	resource, custom, external []*apiService

	cfg       RegistrationConfig
	namespace *watcher.Watcher
}

// NewRegistration returns a Registration for the CAs that keeper publishes. It sends no
// request until [Registration.Run].
func NewRegistration(cfg RegistrationConfig, keeper *Keeper, metrics *watcher.Metrics, log *slog.Logger) *Registration {
	named := func(name string, group apiGroup, optional bool) *apiService {
		return &apiService{
			name: name, group: group, optional: optional,
			services: cfg.APIServices, ours: cfg.Namespace + "/" + cfg.Service, keeper: keeper, log: log,
			watcher: watcher.New("apiservices", func() string { return "changes of APIService " + name + " are not noticed" }, log, metrics),
			changes: flowcontrol.NewTokenBucketRateLimiter(float32(time.Second)/float32(changeEvery), changesAtOnce),
			changed: make(chan struct{}, 1),
		}
	}
	impact := func() string {
		return "if this namespace is deleted, the aggregators' APIServices have to be deleted by hand"
	}
	resource := apiGroup{name: "metrics.k8s.io", helmValue: "metricsApi"}
	r := &Registration{
		resource:  []*apiService{named(apiServiceV1beta1, resource, false), named(apiServiceV1, resource, true)},
		cfg:       cfg,
		namespace: watcher.New("namespaces", impact, log, metrics),
	}
	if cfg.Custom {
		custom := apiGroup{name: "custom.metrics.k8s.io", helmValue: "customMetrics"}
		r.custom = []*apiService{named(apiServiceCustomV1beta1, custom, false), named(apiServiceCustomV1beta2, custom, false)}
	}
	if cfg.External {
		external := apiGroup{name: "external.metrics.k8s.io", helmValue: "externalMetrics"}
		r.external = []*apiService{named(apiServiceExternalV1beta1, external, false)}
	}
	return r
}

// Run watches the APIServices and updates them as needed, until ctx ends.
func (r *Registration) Run(ctx context.Context) {
	var wg sync.WaitGroup
	deleting := make(chan struct{}) // closed when the namespace's deletion starts, which is irreversible
	for _, s := range slices.Concat(r.resource, r.custom, r.external) {
		wg.Go(func() {
			watcher.RunOne(ctx, s.watcher, watcher.Source[*registration.APIServiceList]{Client: s.services, Optional: s.optional}, s.name, s.setObject)
		})
		wg.Go(func() { s.run(ctx) })
		wg.Go(func() { s.withdraw(ctx, deleting) })
	}
	started := sync.OnceFunc(func() { close(deleting) })
	watcher.RunOne(ctx, r.namespace, watcher.Source[*core.NamespaceList]{Client: r.cfg.Namespaces}, r.cfg.Namespace, func(o *core.Namespace) {
		if o != nil && o.DeletionTimestamp != nil {
			started()
		}
	})
	wg.Wait()
}
