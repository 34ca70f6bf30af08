package kubectl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// expandDirectories replaces each directory with the files that an aggregator would read in it.
func expandDirectories(paths []string) (files []rule.File, _ error) {
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil || !info.IsDir() {
			files = append(files, rule.File{Name: path})
			continue
		}
		names, err := rule.List(path)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		for _, name := range names {
			files = append(files, rule.File{Name: name, Listed: true})
		}
	}
	return files, nil
}

// readRuleFile returns the content of a rule file or a manifest. The name - stands for stdin.
func readRuleFile(file rule.File, stdin io.Reader) (_ rule.Content, err error) {
	var text []byte
	if file.Name == "-" && !file.Listed {
		text, err = io.ReadAll(io.LimitReader(stdin, rule.MaxFileBytes+1))
	} else {
		text, err = file.Read()
	}
	if err != nil {
		return rule.Content{}, err
	}
	content, err := file.Parse(text)
	if err == nil {
		err = validateRecordings(content.Groups)
	}
	if err != nil {
		return rule.Content{}, fmt.Errorf("%s: %w", file.Name, err)
	}
	return content, nil
}

// ruleFiles is what some files contain.
type ruleFiles struct {
	rules []candidate
	// withRules counts the files that have rules, and omitted the manifests whose rules are not loaded.
	withRules, omitted int
}

// readRuleFiles returns the rules of all files. It prints the faults of each invalid file, and names the
// files and manifests whose rules an aggregator would not load. It names a file without rules only
// if the user has named it.
func (o *options) readRuleFiles(files []rule.File, stdin io.Reader, allNamespaces bool) (found ruleFiles, _ error) {
	invalid := 0
	for _, file := range files {
		content, err := readRuleFile(file, stdin)
		hasNoRules := errors.Is(err, rule.ErrNoRules)
		ignored := hasNoRules && file.Listed
		if err != nil && !ignored {
			fmt.Fprintln(o.err, printable(err.Error()))
		}
		if err != nil && !hasNoRules && !errors.Is(err, rule.ErrSkipped) {
			invalid++
		}
		for _, omitted := range content.Omitted {
			found.omitted++
			fmt.Fprintln(o.err, printable(omitted.Error()))
		}
		before := len(found.rules)
		for _, g := range content.Groups {
			namespace := cmp.Or(o.connection.overrides.Context.Namespace, manifestNamespace(file.Name, g))
			if allNamespaces {
				namespace = ""
			}
			for _, r := range g.Rules {
				found.rules = append(found.rules, candidate{r, file.Name, g, namespace})
			}
		}
		if len(found.rules) > before {
			found.withRules++
		}
	}
	switch {
	case invalid > 0:
		return found, fmt.Errorf("found %s", obs.Count(invalid, "invalid file"))
	case len(found.rules) == 0:
		return found, fmt.Errorf("found no rules in %s; a file needs a list of groups or a PrometheusRule", obs.Count(len(files), "file"))
	}
	return found, nil
}

// validateRecordings returns the error of the first recording rule that an aggregator would load, but
// never evaluate.
func validateRecordings(groups []rule.Group) error {
	for _, g := range groups {
		for _, r := range g.Rules {
			if r.Record == "" {
				continue
			}
			if err := (recording.Rule{Name: r.Record, Expr: r.Expr, Labels: r.Labels}).Validate(); err != nil {
				return err
			}
		}
	}
	return nil
}

// manifestNamespace returns the namespace of the manifest in a file that a group is from, or "".
func manifestNamespace(path string, g rule.Group) string {
	object, ok := strings.CutPrefix(g.Origin, path+"#")
	if namespace, _, named := strings.Cut(object, "/"); ok && named {
		return namespace
	}
	return ""
}

// A candidate is a rule to check.
type candidate struct {
	rule.Rule
	path  string
	group rule.Group
	// namespace is the only one that the rule sees, or empty.
	namespace string
}

// needs returns the rule, and then the recording rules among all that it may depend on. It stops
// beyond the number that a rule can use.
func (c *candidate) needs(all []candidate) []rule.Rule {
	needed, taken := []rule.Rule{c.Rule}, make([]bool, len(all))
	for next := 0; next < len(needed) && len(needed) <= 1+expression.MaxSelectors; next++ {
		for i, other := range all {
			if other.Record != "" && !taken[i] && strings.Contains(needed[next].Expr, other.Record) {
				needed, taken[i] = append(needed, other.Rule), true
			}
		}
	}
	return needed
}

// missingMetrics returns the metrics that some rules read, and that neither they nor Rollcall provide.
func missingMetrics(rules []rule.Rule) (missing []string, err error) {
	for _, r := range rules {
		names, err := recording.MissingMetrics(r.Expr)
		if err != nil {
			return nil, err
		}
		missing = append(missing, names...)
	}
	missing = slices.DeleteFunc(missing, func(name string) bool {
		return slices.ContainsFunc(rules, func(r rule.Rule) bool { return r.Record == name })
	})
	slices.Sort(missing)
	return slices.Compact(missing), nil
}

// withoutScrapable returns those of the [missingMetrics] of some rules that no target is likely to have.
func withoutScrapable(rules []rule.Rule, missing []string) []string {
	var exprs []string
	for _, r := range rules {
		exprs = append(exprs, r.Expr)
	}
	missing, _ = promql.Scrapable(exprs, missing, func(string) bool { return false })
	return missing
}

// unreachable returns what the first of some rules can never see. The others are its recording rules.
func unreachable(ctx context.Context, rules []rule.Rule, scope reach.Scope) reach.Report {
	var records []recording.Rule
	for _, r := range rules[1:] {
		records = append(records, recording.Rule{Name: r.Record, Expr: r.Expr, Labels: r.Labels, Namespace: scope.Namespace})
	}
	scope.Recordings = recording.NewSet(records)
	return reach.Check(ctx, rules[0].Expr, scope)
}

// ruleFile returns a rule file in which a group has other rules.
func ruleFile(g rule.Group, rules []rule.Rule) string {
	type fileRule struct {
		Alert         string            `json:"alert,omitempty"`
		Record        string            `json:"record,omitempty"`
		Expr          string            `json:"expr"`
		For           model.Duration    `json:"for,omitempty"`
		KeepFiringFor model.Duration    `json:"keep_firing_for,omitempty"`
		Labels        map[string]string `json:"labels,omitempty"`
		Annotations   map[string]string `json:"annotations,omitempty"`
	}
	type fileGroup struct {
		Name     string         `json:"name"`
		Interval model.Duration `json:"interval,omitempty"`
		Offset   model.Duration `json:"query_offset,omitempty"`
		Limit    int            `json:"limit,omitempty"`
		Rules    []fileRule     `json:"rules"`
	}
	group := fileGroup{Name: g.Name, Interval: model.Duration(g.Interval), Offset: model.Duration(g.Offset), Limit: g.Limit}
	for _, r := range rules {
		group.Rules = append(group.Rules, fileRule{r.Alert, r.Record, r.Expr, model.Duration(r.For), model.Duration(r.KeepFiringFor), r.Labels, r.Annotations})
	}
	text, _ := json.Marshal(map[string][]fileGroup{"groups": {group}}) // cannot fail for these types
	return string(text)
}
