package kubectl

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
)

// expandDirectories replaces each directory with the rule files that an aggregator would read in it.
func expandDirectories(paths []string) (files []string, _ error) {
	for _, path := range paths {
		names := []string{path}
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			if names, err = rule.List(path); err != nil {
				return nil, fmt.Errorf("%s: %w", path, err)
			}
		}
		if len(names) == 0 {
			return nil, fmt.Errorf("%s has no rule files", path)
		}
		files = append(files, names...)
	}
	return files, nil
}

// readRuleFile returns the groups of a rule file or a manifest. The path - stands for stdin.
func readRuleFile(path string, stdin io.Reader) (_ []rule.Group, err error) {
	var content []byte
	if path == "-" {
		content, err = io.ReadAll(io.LimitReader(stdin, rule.MaxFileBytes+1))
	} else {
		content, err = rule.ReadFile(path)
	}
	if err != nil {
		return nil, err
	}
	groups, err := rule.Parse(path, content)
	if err == nil {
		err = validateRecordings(groups)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", path, err)
	case !slices.ContainsFunc(groups, func(g rule.Group) bool { return len(g.Rules) > 0 }):
		return nil, fmt.Errorf("%s has no rules", path)
	}
	return groups, nil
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
