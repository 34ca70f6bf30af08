package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/rollcall-metrics/rollcall/aggregator/kubectl-rollcall/comparison"
)

const aboutAutoscalers = `Compare Rollcall with the registered provider of custom and external metrics,
such as prometheus-adapter, before you switch. Each Pods, Object and External
metric of each HorizontalPodAutoscaler is read from both. Without -n, the list
covers the cluster.

RATIO is Rollcall's value divided by the registered provider's. The exit code
is 0 only if all values exist, and differ by at most a tenth.

The command forwards the authenticated port of an aggregator, and sends it the
token or the client certificate of your kubeconfig.`

// newAutoscalers returns the command that compares the metrics of autoscalers.
func newAutoscalers(o *options) *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use: "autoscalers", Aliases: []string{"autoscaler", "hpa"}, Short: "Compare the metrics of autoscalers with another provider's",
		Long: aboutAutoscalers, Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			for _, flag := range []string{"server", "watch"} {
				if c.Flags().Changed(flag) {
					return fmt.Errorf("--%s does not apply to autoscalers", flag)
				}
			}
			r, err := o.connection.compareAutoscalers(c.Context(), o.selectedNamespace(all))
			if err != nil {
				return err
			}
			if err := o.print(r); err != nil {
				return err
			}
			if err := r.failure(); err != nil {
				return err
			}
			_, err = fmt.Fprintln(o.err, r.summary()+".")
			return err
		},
	}
	c.Flags().BoolVarP(&all, "all-namespaces", "A", false, "cover the cluster, as without -n")
	return c
}

func (c *connection) compareAutoscalers(ctx context.Context, namespace string) (*autoscalerReport, error) {
	config, err := c.config().ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("no cluster configured: %w; set --kubeconfig and --context as for kubectl", err)
	}
	config.QPS = -1 // The requests are sent one at a time, so they need no rate limit.
	kube, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	aggregator, stop, err := c.openAuthenticated(ctx, config, kube)
	if err != nil {
		return nil, err
	}
	defer stop()
	service := types.NamespacedName{Namespace: c.home, Name: authenticatedService}
	result, err := comparison.Run(ctx, comparison.Config{Cluster: kube, Rollcall: aggregator, Service: service, Namespace: namespace})
	if err != nil {
		return nil, err
	}
	return &autoscalerReport{Result: result, namespace: namespace}, nil
}

// An autoscalerReport lists the metrics of autoscalers, with the values of both providers.
type autoscalerReport struct {
	comparison.Result

	namespace string
}

func (r *autoscalerReport) tables() []table {
	t := table{columns: []column{
		{title: "NAMESPACE", rank: when(r.namespace == "", 0)}, {title: "AUTOSCALER"}, {title: "METRIC"}, {title: "TARGET"},
		{title: "REGISTERED"}, {title: "ROLLCALL"}, {title: "RATIO"}, {title: "OUTCOME"},
		{title: "TYPE", rank: 1}, {title: "OBJECT", rank: onlyWide}, {title: "SELECTOR", rank: onlyWide},
	}}
	ratio := func(v float64) string { return fmt.Sprintf("%.2f", v) }
	for _, m := range r.Metrics {
		t.rows = append(t.rows, []string{
			m.Namespace, m.Autoscaler, m.Name, targetCell(m),
			figure(m.Registered, metricValue), figure(m.Rollcall, metricValue), figure(m.Ratio, ratio), string(m.Outcome),
			string(m.Type), cmp.Or(m.Object, "-"), cmp.Or(m.Selector, "-"),
		})
	}
	return []table{t}
}

func (r *autoscalerReport) records() [][]string {
	rows := [][]string{{"namespace", "autoscaler", "type", "name", "selector", "object", "targetType", "target", "registered", "rollcall", "ratio", "outcome", "errors"}}
	for _, m := range r.Metrics {
		rows = append(rows, []string{
			m.Namespace, m.Autoscaler, string(m.Type), m.Name, m.Selector, m.Object, string(m.Target.Type), decimal(targetOf(m)),
			decimal(m.Registered), decimal(m.Rollcall), decimal(m.Ratio), string(m.Outcome), strings.Join(m.Errors, "; "),
		})
	}
	return rows
}

func (r *autoscalerReport) remarks() (lines []string) {
	idle := 0
	for _, m := range r.Metrics {
		for _, message := range m.Errors {
			if !slices.Contains(lines, message) {
				lines = append(lines, message)
			}
		}
		if m.Outcome == comparison.Agrees && *m.Registered == 0 {
			idle++
		}
	}
	if idle > 0 {
		lines = append(lines, fmt.Sprintf("Both values are 0 for %d of the metrics. Compare them again under load.", idle))
	}
	if r.SkippedKEDA > 0 {
		lines = append(lines, fmt.Sprintf("The autoscalers of KEDA (%d) are left out, because only KEDA serves their metrics.", r.SkippedKEDA))
	}
	return lines
}

// failure returns an error unless some metrics agree, and all others have moved.
func (r *autoscalerReport) failure() error {
	switch {
	case len(r.Metrics) == 0:
		return fmt.Errorf("nothing was compared: found no Pods, Object or External metric of an autoscaler in %s", scope(r.namespace))
	case r.count(comparison.Agrees) == 0, r.count(comparison.Agrees)+r.count(comparison.Moved) < len(r.Metrics):
		return errors.New(r.summary())
	}
	return nil
}

func (r *autoscalerReport) summary() string {
	return fmt.Sprintf("%d of %d metrics agree, %d differ by more than a tenth, and %d lack a value",
		r.count(comparison.Agrees), len(r.Metrics)-r.count(comparison.Moved), r.count(comparison.Differs), r.count(comparison.Incomplete))
}

func (r *autoscalerReport) count(outcome comparison.Outcome) (n int) {
	for _, m := range r.Metrics {
		if m.Outcome == outcome {
			n++
		}
	}
	return n
}

// targetOf returns the value that the autoscaler aims for, or nil if it has none.
func targetOf(m comparison.Metric) *float64 {
	target := m.Target.Value
	if m.Target.Type == autoscalingv2.AverageValueMetricType {
		target = m.Target.AverageValue
	}
	if target == nil {
		return nil
	}
	return new(target.AsApproximateFloat64())
}

// targetCell formats a target. It adds "/pod" if the target is an average, but the values are totals.
func targetCell(m comparison.Metric) string {
	cell := figure(targetOf(m), metricValue)
	if m.Target.Type == autoscalingv2.AverageValueMetricType && m.Type != autoscalingv2.PodsMetricSourceType {
		return cell + "/pod"
	}
	return cell
}

// metricValue formats a value to a thousandth, which is the precision of the controller of autoscalers.
func metricValue(v float64) string {
	return strconv.FormatFloat(math.Round(v*1000)/1000, 'f', -1, 64)
}
