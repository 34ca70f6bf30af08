package kubectl

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/metadata"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

const aboutSilenceSet = `Hold back the notifications of alerts for some time.

With an object, the silence covers its alerts and those of its pods. Without
one, it covers the namespace in -n, or else the cluster. An alert that still
fires at the end is then reported.

  kubectl rollcall silence set deploy/web -n shop --for 2h --reason "bad image"
  kubectl rollcall silence set node/node-4 --for 1d --reason "new disk"
  kubectl rollcall silence set --alert JobFailed -n ci --for 7d --reason "flaky"
  kubectl rollcall silence set --alert NodeNotReady --for 1h --reason "upgrade"`

// A new silence should reach the aggregator's watch within confirmAttempts times confirmEvery.
const confirmAttempts, confirmEvery = 25, 200 * time.Millisecond

var errNoEffect = errors.New("the silence would have no effect")

// operatorGroup is the API group of the Prometheus operator.
const operatorGroup = "monitoring.coreos.com"

// silenceable has the resource of each kind that can have silences.
var silenceable = map[state.Kind]schema.GroupVersionResource{
	state.KindPod:         {Version: "v1", Resource: "pods"},
	state.KindNode:        {Version: "v1", Resource: "nodes"},
	state.KindNamespace:   {Version: "v1", Resource: "namespaces"},
	state.KindClaim:       {Version: "v1", Resource: "persistentvolumeclaims"},
	state.KindVolume:      {Version: "v1", Resource: "persistentvolumes"},
	state.KindQuota:       {Version: "v1", Resource: "resourcequotas"},
	state.KindDeployment:  {Group: "apps", Version: "v1", Resource: "deployments"},
	state.KindStatefulSet: {Group: "apps", Version: "v1", Resource: "statefulsets"},
	state.KindDaemonSet:   {Group: "apps", Version: "v1", Resource: "daemonsets"},
	state.KindJob:         {Group: "batch", Version: "v1", Resource: "jobs"},
	state.KindCronJob:     {Group: "batch", Version: "v1", Resource: "cronjobs"},
	state.KindAutoscaler:  {Group: "autoscaling", Version: "v2", Resource: "horizontalpodautoscalers"},
	state.KindBudget:      {Group: "policy", Version: "v1", Resource: "poddisruptionbudgets"},

	state.KindServiceMonitor: {Group: operatorGroup, Version: "v1", Resource: "servicemonitors"},
	state.KindPodMonitor:     {Group: operatorGroup, Version: "v1", Resource: "podmonitors"},
	state.KindProbe:          {Group: operatorGroup, Version: "v1", Resource: "probes"},
	state.KindScrapeConfig:   {Group: operatorGroup, Version: "v1alpha1", Resource: "scrapeconfigs"},
	state.KindPrometheusRule: {Group: operatorGroup, Version: "v1", Resource: "prometheusrules"},
}

// newSilenceSet returns the command that sets a silence. all is the value of --all-namespaces.
func newSilenceSet(o *options, all *bool) *cobra.Command {
	var (
		s              silence.Silence
		length         time.Duration
		wholeNamespace bool
	)
	c := &cobra.Command{Use: "set [KIND/NAME]", Aliases: []string{"add"}, Short: "Set a silence", Long: aboutSilenceSet, Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			namespace := o.selectedNamespace(*all)
			switch {
			case length < time.Minute:
				return errors.New("a silence needs an end: set --for to at least 1m")
			case strings.TrimSpace(s.Reason) == "":
				return errors.New("a silence needs a --reason")
			case c.Flags().Changed("alert") && strings.TrimSpace(s.Alert) == "":
				return errors.New("--alert is empty; omit it to silence all alerts")
			case c.Flags().Changed("namespace") && namespace == "":
				return errors.New("-n needs a namespace, and cannot be combined with -A")
			case len(args) == 1:
				s.Object, err = o.silenceableObject(args[0])
			case namespace != "":
				s.Object = state.Ref{Kind: state.KindNamespace, Name: namespace}
			case s.Alert == "" && !*all:
				return errors.New("name an object, a namespace with -n or an alert with --alert; -A silences all alerts of the cluster")
			default:
				s.Object, s.Scope = state.Ref{Kind: state.KindNamespace, Name: o.connection.home}, silence.OfCluster
			}
			if err != nil {
				return err
			}
			if wholeNamespace {
				if s.Object.Namespace == "" || s.Object.Kind == state.KindPod {
					return errors.New("--whole-namespace needs a workload or a claim, such as deploy/web")
				}
				s.Scope = silence.OfNamespace
			}
			s.ID, s.Until = strings.ToLower(rand.Text()[:8]), o.now().Add(length).Truncate(time.Second)
			return o.setSilence(c.Context(), &s)
		}}
	fs := c.Flags()
	fs.SortFlags = false
	fs.StringVar(&s.Alert, "alert", "", "the name of the alert; without it, all alerts")
	timetext.DurationVar(fs, &length, "for", 0, "how long the silence lasts, such as 30m, 4h or 7d")
	fs.StringVar(&s.Reason, "reason", "", "why the alerts are silenced")
	fs.BoolVar(&wholeNamespace, "whole-namespace", false, "cover the object's namespace, if you may not patch the Namespace itself")
	return c
}

// silenceableObject parses KIND/NAME, and adds the namespace.
func (o *options) silenceableObject(text string) (state.Ref, error) {
	named, err := parseObject(text)
	if err != nil {
		return state.Ref{}, err
	}
	short := map[state.Kind]state.Kind{
		"pv": state.KindVolume, "quota": state.KindQuota, "pdb": state.KindBudget, "promrule": state.KindPrometheusRule,
		"smon": state.KindServiceMonitor, "pmon": state.KindPodMonitor, "prb": state.KindProbe, "scfg": state.KindScrapeConfig,
	}
	for kind, r := range silenceable {
		isKind := strings.EqualFold(string(named.Kind), string(kind)) || string(named.Kind) == r.Resource || short[named.Kind] == kind
		if !isKind {
			continue
		}
		object := state.Ref{Kind: kind, Name: named.Name}
		if !slices.Contains([]state.Kind{state.KindNode, state.KindNamespace, state.KindVolume}, kind) {
			object.Namespace, _, err = o.connection.config().Namespace()
		}
		return object, err
	}
	return state.Ref{}, fmt.Errorf("a %s cannot have a silence; name a pod, workload, claim, monitor, PrometheusRule, node or namespace as KIND/NAME, and set its namespace with -n", named.Kind)
}

func (o *options) setSilence(ctx context.Context, s *silence.Silence) error {
	key, text := s.Annotation()
	if len(text) > silence.MaxBytes {
		return fmt.Errorf("the reason is too long: a silence may take %d bytes", silence.MaxBytes)
	}
	err := o.annotate(ctx, s.Object, key, &text)
	if apierrors.IsForbidden(err) && s.Object.Kind == state.KindNamespace {
		return fmt.Errorf("%w; name a workload that you may patch, with --whole-namespace to cover its namespace", err)
	}
	if err != nil {
		return err
	}
	remarks, err := o.confirmSilence(ctx, s)
	if errors.Is(err, errNoEffect) {
		return errors.Join(err, o.annotate(ctx, s.Object, key, nil))
	}
	if err != nil {
		remarks = []string{"The annotation is set, but no aggregator has confirmed it: " + sentence(o.connection.explain(err).Error())}
	}
	fmt.Fprintln(o.out, printable(fmt.Sprintf("Silence %s covers %s %s.", s.ID, describeSilence(s), lastingUntil(s.Until, o.now()))))
	for _, line := range o.remarkLines(remarks) {
		fmt.Fprintln(o.err, line)
	}
	return nil
}

// confirmSilence waits until an aggregator has a new silence, and returns the reasons why it may not work as expected.
func (o *options) confirmSilence(ctx context.Context, s *silence.Silence) (remarks []string, _ error) {
	c, stop, err := o.connection.open(ctx)
	if err != nil {
		return nil, err
	}
	defer stop()
	list, err := awaitSilence(ctx, c, s)
	switch {
	case err != nil:
		return nil, err
	case !list.Enabled:
		return []string{alertsOff}, nil
	case list.Silences[0].Error != "":
		return nil, fmt.Errorf("%w: %s", errNoEffect, list.Silences[0].Error)
	case list.Alertmanager:
		remarks = append(remarks, alertmanagerRemark(list))
	}
	if s.Alert == "" {
		return remarks, nil
	}
	// A request for one namespace omits the cluster's rules that have no alert in it.
	if rules, err := readRules(ctx, c, ""); err == nil {
		remarks = append(remarks, remarksOnName(s.Alert, rules.Groups)...)
	}
	return remarks, nil
}

// remarksOnName reports a silenced alert that has no rule, and its twins that are evaluated.
func remarksOnName(name string, groups []alerts.Group) (remarks []string) {
	evaluated := map[string]bool{}
	for _, g := range groups {
		for _, r := range g.Rules {
			evaluated[r.Name] = evaluated[r.Name] || len(r.ReplacedBy) == 0
		}
	}
	if _, exists := evaluated[name]; !exists {
		remarks = append(remarks, fmt.Sprintf("No rule that you can see is named %s. See: kubectl rollcall alerts rules", name))
	}
	for _, twin := range rule.TwinsOf(name) {
		if evaluated[twin] {
			remarks = append(remarks, fmt.Sprintf("The alert %s reports the same fault, so this silence covers it too.", twin))
		}
	}
	return remarks
}

// awaitSilence returns a list that has the silence, unless alerts are off.
func awaitSilence(ctx context.Context, c *client.Client, s *silence.Silence) (alerts.Silences, error) {
	for range confirmAttempts {
		list, err := readSilences(ctx, c, s.Namespace(), s.ID)
		if err != nil || !list.Enabled || len(list.Silences) > 0 {
			return list, err
		}
		if !sleep.For(ctx, confirmEvery) {
			return list, ctx.Err()
		}
	}
	return alerts.Silences{}, fmt.Errorf("it may not watch this %s; see its flags %s and --namespaces", s.Object.Kind, watchFlag(s.Object.Kind))
}

// watchFlag returns the aggregator's flag that turns on the watch of a kind.
func watchFlag(kind state.Kind) string {
	switch {
	case kind == state.KindPrometheusRule:
		return "--alert-prometheus-rules"
	case kind.IsOfOperator():
		return "--scrape"
	}
	return "--record-states"
}

// newSilenceEnd returns the command that ends a silence. all is the value of --all-namespaces.
func newSilenceEnd(o *options, all *bool) *cobra.Command {
	return &cobra.Command{Use: "end ID [KIND/NAME]", Aliases: []string{"expire", "delete"}, Short: "End a silence", Args: cobra.RangeArgs(1, 2),
		Long: "End a silence by removing its annotation. Name the annotated object if several\nsilences have the ID.",
		RunE: func(c *cobra.Command, args []string) error {
			s, err := o.findSilence(c.Context(), o.selectedNamespace(*all), args[0], args[1:])
			if err != nil {
				return err
			}
			if err := o.annotate(c.Context(), s.Object, silence.Prefix+s.ID, nil); err != nil {
				return err
			}
			fmt.Fprintln(o.out, printable(fmt.Sprintf("Silence %s has ended.", s.ID)))
			return nil
		}}
}

// findSilence returns the only silence with an ID. object is empty, or has KIND/NAME.
func (o *options) findSilence(ctx context.Context, namespace, id string, object []string) (*silence.Silence, error) {
	c, stop, err := o.connection.open(ctx)
	if err != nil {
		return nil, err
	}
	defer stop()
	list, err := readSilences(ctx, c, namespace, id)
	if err != nil {
		return nil, err
	}
	found := slices.DeleteFunc(list.Silences, func(s silence.Silence) bool { return s.ID != id })
	if len(object) > 0 {
		ref, err := o.silenceableObject(object[0])
		if err != nil {
			return nil, err
		}
		found = slices.DeleteFunc(found, func(s silence.Silence) bool { return s.Object != ref })
	}
	switch len(found) {
	case 0:
		return nil, fmt.Errorf("there is no silence %s; it may have expired. See: kubectl rollcall silence", id)
	case 1:
		return &found[0], nil
	}
	return nil, fmt.Errorf("%d silences have the ID %s; add the annotated object, which kubectl rollcall silence -o wide shows", len(found), id)
}

// annotate sets an annotation of an object, or removes it if text is nil. It then removes the object's expired silences.
func (o *options) annotate(ctx context.Context, object state.Ref, key string, text *string) error {
	config, err := o.connection.config().ClientConfig()
	if err != nil {
		return fmt.Errorf("silences are annotations, and need the API server: %w", err)
	}
	kube, err := metadata.NewForConfig(config)
	if err != nil {
		return err
	}
	patch := func(annotations map[string]*string) (*metav1.PartialObjectMetadata, error) {
		body, _ := json.Marshal(map[string]map[string]map[string]*string{"metadata": {"annotations": annotations}}) // cannot fail for strings
		options := metav1.PatchOptions{FieldManager: "kubectl-rollcall"}
		return kube.Resource(silenceable[object.Kind]).Namespace(object.Namespace).Patch(ctx, object.Name, types.MergePatchType, body, options)
	}
	patched, err := patch(map[string]*string{key: text})
	if err != nil {
		return err
	}
	all := silence.Parse(object, patched.Annotations, o.connection.home)
	expired := map[string]*string{}
	for _, s := range all {
		if s.Expired(o.now()) {
			expired[silence.Prefix+s.ID] = nil
		}
	}
	if len(expired) > 0 {
		_, _ = patch(expired) // They have no effect, and the next change tries again.
	}
	limit := silence.Limit(object.Kind)
	if text != nil && len(all)-len(expired) > limit { // The new silence could displace another.
		_, err := patch(map[string]*string{key: nil})
		return errors.Join(fmt.Errorf("a %s may have %d silences; end one first", object.Kind, limit), err)
	}
	return nil
}
