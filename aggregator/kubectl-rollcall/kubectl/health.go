package kubectl

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// podReadiness returns the words that follow the phase of a pod. ready is nil if it is unknown.
func podReadiness(ready *bool) string {
	switch {
	case ready == nil:
		return ""
	case *ready:
		return " and ready"
	default:
		return " and not ready"
	}
}

// isUnreadyIn reports whether a running container keeps its pod from being ready.
func (s *podState) isUnreadyIn(c *apiv1.Container) bool {
	isUnready := s.Ready != nil && !*s.Ready
	serves := c.State == "running" && c.Role != state.Init
	return isUnready && serves && !c.Ready
}

// readyColumn returns the column READY. While all pods are ready, only wide output has room for it.
// It must be the last column, because scripts read the others by position.
func readyColumn[T any](items []T, readinessOf func(T) *health.Readiness) column {
	if slices.ContainsFunc(items, func(item T) bool { return readinessOf(item).Lacks() }) {
		return column{title: "READY", rank: withHeader}
	}
	return column{title: "READY", rank: onlyWide}
}

// readyCell returns a single word, because scripts read cells by position.
func readyCell(r *health.Readiness) string {
	switch {
	case r == nil:
		return "-"
	case !r.DesiredUnknown:
		return fmt.Sprintf("%d/%d", r.Ready, r.Desired)
	case r.Lacks():
		return fmt.Sprintf("%d+%dunready", r.Ready, r.Desired-r.Ready)
	default:
		return strconv.Itoa(r.Ready)
	}
}

// readyFields returns the ready and the desired pods for CSV. They are empty if r is nil.
func readyFields(r *health.Readiness) []string {
	if r == nil {
		return []string{"", ""}
	}
	return []string{strconv.Itoa(r.Ready), strconv.Itoa(r.Desired)}
}

// readHealth returns the current state of a workload, or nil if it is gone or the aggregator cannot report it.
func readHealth(ctx context.Context, c *client.Client, namespace string, w state.Owner) (*apiv1.WorkloadHealth, error) {
	all, err := listHealth(ctx, c, namespace, url.Values{"workload": {string(w.Kind) + "/" + w.Name}})
	if len(all) == 0 {
		return nil, err
	}
	return &all[0], nil
}

// listHealth returns the current workloads that a query selects, without reading their requests. Their problems begin
// with the failures of the control plane.
func listHealth(ctx context.Context, c *client.Client, namespace string, q url.Values) ([]apiv1.WorkloadHealth, error) {
	q.Set("cached", "true")
	q.Set("limit", strconv.Itoa(maxWorkloads))
	resp, err := c.Get(ctx, below("health", namespace), q)
	if e, refused := errors.AsType[*client.Error](err); refused && e.Status == http.StatusNotFound { // Earlier releases lack the route.
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for i := range resp.Health {
		resp.Health[i].Problems = slices.Concat(resp.ControlPlane, resp.Health[i].Problems)
	}
	return resp.Health, nil
}

// currentKinds returns the kinds of the existing workloads that have a name. Unlike a ranking, it finds those without samples.
func currentKinds(ctx context.Context, c *client.Client, namespace, name string) (kinds []state.Kind, _ error) {
	all, err := listHealth(ctx, c, namespace, url.Values{"q": {namespace + "/" + name}})
	for _, w := range all {
		if w.Name == name {
			kinds = append(kinds, w.Kind)
		}
	}
	return kinds, err
}

// scaledWorkload returns the workload that an autoscaler scales.
func scaledWorkload(ctx context.Context, c *client.Client, namespace, autoscaler string) (state.Owner, error) {
	all, err := listHealth(ctx, c, namespace, url.Values{})
	if err != nil {
		return state.Owner{}, err
	}
	for _, w := range all {
		if slices.ContainsFunc(w.Autoscalers, func(a health.Autoscaler) bool { return a.Name == autoscaler }) {
			return state.Owner{Kind: w.Kind, Name: w.Name}, nil
		}
	}
	return state.Owner{}, fmt.Errorf("no known workload in the namespace %s has the autoscaler %s; see kubectl rollcall health -n %[1]s", namespace, autoscaler)
}

// workloadState returns the lines with which the report of a workload begins. current may be nil.
func workloadState(w *client.Workload, current *apiv1.WorkloadHealth, now time.Time) (lines []table) {
	var sentences []string
	if w.Readiness != nil {
		sentences = append(sentences, fmt.Sprintf("The pods of %s: %v.", reference(state.Kind(w.Kind), w.Name), w.Readiness))
	}
	if current == nil {
		return []table{{title: strings.Join(append(sentences, autoscalerSentences(w.Autoscalers)...), " ")}}
	}
	if version := versionText(current); version != "-" {
		sentences = append(sentences, "Its version is "+version+".")
	}
	if current.Schedule != nil {
		sentences = append(sentences, scheduleSentences(current.Schedule, now)...)
	}
	sentences = append(sentences, autoscalerSentences(current.Autoscalers)...)
	listed := table{needsHeader: true, columns: []column{{title: "SEVERITY"}, {title: "PROBLEM"}, {title: "DETAIL", text: true}}}
	for _, p := range current.Problems {
		listed.rows = append(listed.rows, []string{string(p.Severity), string(p.Type), p.Detail})
	}
	lines = []table{{title: strings.Join(sentences, " ")}, listed}
	if current.Undo != "" {
		title := "To undo the rollout of " + clock(current.LastRollout, now) + ", run this. If a GitOps tool manages the workload, revert the change there instead."
		lines = append(lines, table{title: title, command: current.Undo})
	}
	return lines
}

func scheduleSentences(s *health.Schedule, now time.Time) []string {
	last := "No run has succeeded yet."
	if s.LastSuccess != 0 {
		last = "Its last success was at " + clock(s.LastSuccess, now) + "."
	}
	switch {
	case s.Suspended:
		return []string{last, "It is suspended."}
	case s.NextRun == 0:
		return []string{last}
	case s.NextRun < now.Unix():
		return []string{last, "Its next run has been due since " + clock(s.NextRun, now) + "."}
	default:
		return []string{last, "Its next run is at " + clock(s.NextRun, now) + "."}
	}
}

// unlistedVerdict returns the verdict on a rollout without the sentences that a current problem has. current may be nil.
func unlistedVerdict(verdict string, current *apiv1.WorkloadHealth) string {
	if current == nil {
		return verdict
	}
	sentences := strings.Split(verdict, ". ")
	for _, p := range current.Problems {
		listed := strings.Split(p.Detail, ". ")
		if p.Type != problems.BadRollout || wording(listed[0]) != wording(sentences[0]) {
			continue
		}
		sentences = slices.DeleteFunc(sentences, func(sentence string) bool {
			return slices.ContainsFunc(listed, func(other string) bool { return wording(other) == wording(sentence) })
		})
		break
	}
	return strings.Join(sentences, ". ")
}

// wording returns a sentence without its figures, which differ between two computations.
func wording(sentence string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) || r == '.' {
			return -1
		}
		return r
	}, sentence)
}

func autoscalerSentences(all []health.Autoscaler) (sentences []string) {
	for _, a := range all {
		switch {
		case a.Trouble != "":
			sentences = append(sentences, fmt.Sprintf("Its autoscaler %s %s.", a.Name, a.Trouble))
		case a.Desired != nil:
			sentences = append(sentences, fmt.Sprintf("Its autoscaler %s allows %d to %d pods, and wants %d.", a.Name, a.MinReplicas, a.MaxReplicas, *a.Desired))
		default:
			sentences = append(sentences, fmt.Sprintf("Its autoscaler %s allows %d to %d pods.", a.Name, a.MinReplicas, a.MaxReplicas))
		}
		if a.Explanation != "" {
			sentences = append(sentences, a.Explanation)
		}
	}
	return sentences
}
