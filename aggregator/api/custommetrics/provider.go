package custommetrics

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubelabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	custom "k8s.io/metrics/pkg/apis/custom_metrics"
	external "k8s.io/metrics/pkg/apis/external_metrics"
	"sigs.k8s.io/custom-metrics-apiserver/pkg/provider"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/missed"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/autoscalers"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// The default and the limits of [Config.Window].
const DefaultWindow, MinWindow, MaxWindow = 2 * time.Minute, 30 * time.Second, 10 * time.Minute

// Pods has the running pods. *pods.Store implements it.
type Pods interface {
	All(namespace string) iter.Seq[*pods.Pod]
	Get(namespace, name string) (*pods.Pod, bool)
	Synced() error
}

// Discovery has the current targets. *discovery.Discovery implements it.
type Discovery interface {
	TargetsOf(namespace, pod string) []*targets.Target
}

// Autoscalers has the autoscalers. *autoscalers.Store implements it.
type Autoscalers interface {
	CannotScaleDown(namespace string, metric autoscalers.Metric, value float64) bool
	ScaleOnly(namespace string, metric autoscalers.Metric, workload state.Owner) bool
}

// A Config holds the settings and the collaborators of a [Provider].
type Config struct {
	// Window is the shortest window of a rate.
	Window time.Duration
	// HidesNames limits discovery to the metrics of containers. Any authenticated user may read it.
	HidesNames bool
	// Namespaces, unless it is empty, lists the only ones that are served.
	Namespaces []string
	// Evaluator must have scraped series, and may read all namespaces.
	Evaluator   *promql.Evaluator
	Router      *routing.Router
	Targets     missed.TargetHistory
	Discovery   Discovery
	Pods        Pods
	Objects     autoscalers.Workloads
	Autoscalers Autoscalers
	Log         *slog.Logger
}

// A Provider implements [provider.MetricsProvider]. It does not authorize requests, but confines each to the namespace
// in its path. It is safe for concurrent use.
type Provider struct {
	cfg           Config
	turns         turns
	subscriptions subscriptions
	listing       *listing
	hints         *hints
	ownSeries     *ownSeries
}

// New returns a provider. Until [Provider.Run] is called, each request queries the nodes.
func New(cfg Config) *Provider {
	return &Provider{cfg: cfg, listing: &listing{evaluator: cfg.Evaluator, isPrivate: cfg.HidesNames}, hints: newHints(), ownSeries: newOwnSeries()}
}

// Run evaluates the metrics that are polled once in each slot, until ctx ends. They share their requests to the nodes.
func (p *Provider) Run(ctx context.Context) {
	p.subscriptions.open()
	for {
		next := sleep.NextTick(time.Now().Add(-refreshOffset), refreshEvery).Add(refreshOffset)
		if !sleep.For(ctx, time.Until(next)) {
			return
		}
		p.refresh(ctx)
	}
}

func (p *Provider) refresh(ctx context.Context) {
	var queries []batch.Query
	for _, s := range p.subscriptions.due() {
		queries = append(queries, batch.Query{Tenant: s.namespace, Run: func(ctx context.Context) {
			_ = obs.Guard(p.cfg.Log, func() error { // It logs a panic.
				p.evaluateAndStore(ctx, s)
				return nil
			})
		}})
	}
	ctx, cancel := context.WithTimeout(ctx, refreshEvery-time.Second) // A slow namespace must not cost the others the next slot.
	defer cancel()
	batch.Run(ctx, batch.InTurns(queries))
}

// evaluateAndStore keeps the previous result if the time has run out.
func (p *Provider) evaluateAndStore(ctx context.Context, s *subject) *result {
	res := p.evaluate(ctx, s)
	if ctx.Err() == nil {
		p.subscriptions.store(s, res)
	}
	return res
}

// GetMetricByName returns the value of one object.
func (p *Provider) GetMetricByName(ctx context.Context, name types.NamespacedName, info provider.CustomMetricInfo, series kubelabels.Selector) (*custom.MetricValue, error) {
	key := subjectKey{resource: info.GroupResource, namespace: name.Namespace, name: name.Name, metric: info.Metric}
	values, err := p.get(ctx, key, kubelabels.Everything(), series)
	if err != nil {
		return nil, statusOf(custom.GroupName, err)
	}
	return &values[0], nil
}

// GetMetricBySelector returns the known values of some objects. It fails if there is none.
func (p *Provider) GetMetricBySelector(ctx context.Context, namespace string, objects kubelabels.Selector, info provider.CustomMetricInfo, series kubelabels.Selector) (*custom.MetricValueList, error) {
	values, err := p.get(ctx, subjectKey{resource: info.GroupResource, namespace: namespace, metric: info.Metric}, objects, series)
	if err != nil {
		return nil, statusOf(custom.GroupName, err)
	}
	return &custom.MetricValueList{Items: values}, nil
}

// GetExternalMetric returns one item: the sum of the selected series that a namespace may read.
func (p *Provider) GetExternalMetric(ctx context.Context, namespace string, series kubelabels.Selector, info provider.ExternalMetricInfo) (*external.ExternalMetricValueList, error) {
	key := subjectKey{resource: namespaceResource, name: namespace, metric: info.Metric, isExternal: true}
	values, err := p.get(ctx, key, kubelabels.Everything(), series)
	if err != nil {
		return nil, statusOf(external.GroupName, err)
	}
	sum := &values[0]
	item := external.ExternalMetricValue{MetricName: info.Metric, MetricLabels: map[string]string{}, Timestamp: sum.Timestamp, WindowSeconds: sum.WindowSeconds, Value: sum.Value}
	return &external.ExternalMetricValueList{Items: []external.ExternalMetricValue{item}}, nil
}

// get returns at least one value, or an error.
func (p *Provider) get(ctx context.Context, key subjectKey, objects, series kubelabels.Selector) ([]custom.MetricValue, error) {
	s, err := p.newSubject(key, objects, series)
	if err != nil {
		return nil, err
	}
	res, err := p.recentResult(ctx, s)
	if err != nil {
		return nil, err
	}
	values, err := p.servedValues(s, res)
	if err != nil {
		return nil, err
	}
	metric := s.identifier()
	items := make([]custom.MetricValue, len(values))
	for i, v := range values {
		items[i] = custom.MetricValue{
			DescribedObject: s.referenceTo(v.object), Metric: metric, Timestamp: metav1.NewTime(res.time), WindowSeconds: res.windowSeconds, Value: v.quantity(),
		}
	}
	return items, nil
}

// recentResult returns the result of a subscription, or else queries the nodes.
func (p *Provider) recentResult(ctx context.Context, s *subject) (*result, error) {
	if res := p.subscriptions.poll(s.subjectKey); res != nil {
		return res, nil
	}
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Evaluator.Settings().Timeout)
	defer cancel()
	end, err := p.turns.await(ctx, s.namespace)
	if err != nil {
		return nil, err
	}
	defer end()
	return p.evaluateAndStore(ctx, s), nil
}

// statusOf returns an error as a Status of an API group. An autoscaler shows its message in its conditions.
func statusOf(group string, err error) error {
	var code query.Code
	if known, ok := errors.AsType[*query.Error](err); ok {
		code = known.Code
	}
	if _, invalid := errors.AsType[*promql.InvalidError](err); invalid || code == query.Invalid {
		return apierrors.NewBadRequest(err.Error())
	}
	if code == query.NotFound {
		notFound := apierrors.NewNotFound(schema.GroupResource{Group: group}, "")
		notFound.ErrStatus.Message = err.Error()
		return notFound
	}
	return apierrors.NewServiceUnavailable(err.Error())
}
