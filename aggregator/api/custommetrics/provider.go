package custommetrics

import (
	"context"
	"errors"
	"iter"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	kubelabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	custom "k8s.io/metrics/pkg/apis/custom_metrics"
	"sigs.k8s.io/custom-metrics-apiserver/pkg/provider"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/missed"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// The default and the limits of [Config.Window].
const DefaultWindow, MinWindow, MaxWindow = 2 * time.Minute, 30 * time.Second, 10 * time.Minute

// Pods has the running pods. *pods.Store implements it.
type Pods interface {
	All(namespace string) iter.Seq[*pods.Pod]
	Get(namespace, name string) (*pods.Pod, bool)
	Synced() error
}

// A Config holds the settings and the collaborators of a [Provider].
type Config struct {
	// Window is that of the rates.
	Window time.Duration
	// Namespaces, unless it is empty, lists the only ones that are served.
	Namespaces []string
	// Evaluator must have scraped series, and may read all namespaces.
	Evaluator *promql.Evaluator
	Router    *routing.Router
	Targets   missed.TargetHistory
	Pods      Pods
}

// A Provider implements [provider.CustomMetricsProvider]. It does not authorize requests, but confines each to the namespace
// in its path. It is safe for concurrent use.
type Provider struct {
	cfg     Config
	turns   turns
	listing listing
}

// New returns a provider.
func New(cfg Config) *Provider { return &Provider{cfg: cfg} }

// GetMetricByName returns the value of one object.
func (p *Provider) GetMetricByName(ctx context.Context, name types.NamespacedName, info provider.CustomMetricInfo, series kubelabels.Selector) (*custom.MetricValue, error) {
	values, err := p.get(ctx, name, kubelabels.Everything(), info, series)
	if err != nil {
		return nil, statusOf(err)
	}
	return &values[0], nil
}

// GetMetricBySelector returns the known values of some objects. It fails if there is none.
func (p *Provider) GetMetricBySelector(ctx context.Context, namespace string, objects kubelabels.Selector, info provider.CustomMetricInfo, series kubelabels.Selector) (*custom.MetricValueList, error) {
	values, err := p.get(ctx, types.NamespacedName{Namespace: namespace}, objects, info, series)
	if err != nil {
		return nil, statusOf(err)
	}
	return &custom.MetricValueList{Items: values}, nil
}

// get returns at least one value, or an error. An empty name stands for all objects that are selected.
func (p *Provider) get(ctx context.Context, name types.NamespacedName, objects kubelabels.Selector, info provider.CustomMetricInfo, series kubelabels.Selector) ([]custom.MetricValue, error) {
	r, err := p.newRequest(name, info, series)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Evaluator.Settings().Timeout)
	defer cancel()
	end, err := p.turns.await(ctx, r.namespace)
	if err != nil {
		return nil, err
	}
	defer end()
	r.time = time.Now()
	if err := r.selectObjects(objects); err != nil {
		return nil, err
	}
	found, err := r.read(ctx)
	if err != nil {
		return nil, err
	}
	if values := r.valuesOf(found); len(values) > 0 {
		return values, nil
	}
	return nil, r.explain(ctx, found)
}

// statusOf returns an error as a Status, whose message an autoscaler shows in its conditions.
func statusOf(err error) error {
	var code query.Code
	if known, ok := errors.AsType[*query.Error](err); ok {
		code = known.Code
	}
	if _, invalid := errors.AsType[*promql.InvalidError](err); invalid || code == query.Invalid {
		return apierrors.NewBadRequest(err.Error())
	}
	if code == query.NotFound {
		notFound := apierrors.NewNotFound(schema.GroupResource{Group: custom.GroupName}, "")
		notFound.ErrStatus.Message = err.Error()
		return notFound
	}
	return apierrors.NewServiceUnavailable(err.Error())
}
