package kubectl

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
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

// recordingsByNamespace returns [recordingsOf] the candidates for each of their namespaces.
func recordingsByNamespace(all []candidate) map[string]*recording.Set {
	sets := map[string]*recording.Set{}
	for _, c := range all {
		if sets[c.namespace] == nil {
			sets[c.namespace] = recordingsOf(all, c.namespace)
		}
	}
	return sets
}

// recordingsOf returns the recording rules among some candidates, as the rules of a namespace.
func recordingsOf(all []candidate, namespace string) *recording.Set {
	var records []recording.Rule
	for _, c := range all {
		if c.Record != "" {
			schedule := recording.Schedule{Interval: c.group.Interval, Offset: c.group.Offset}
			records = append(records, recording.Rule{Name: c.Record, Expr: c.Expr, Labels: c.Labels, Namespace: namespace, Schedule: schedule})
		}
	}
	return recording.NewSet(records).For(namespace)
}

// withRecordings returns the rule in its group, and then a group for each recording rule that it uses.
func (c *candidate) withRecordings(records *recording.Set) ([]rule.Group, error) {
	in, err := records.Inputs(c.Expr)
	if err != nil {
		return nil, err
	}
	own := c.group
	own.Rules = []rule.Rule{c.Rule}
	groups := []rule.Group{own}
	for i, input := range in.Exprs[1:] {
		used := input.Rule
		g := rule.Group{Name: fmt.Sprintf("%s/%d", own.Name, i), Interval: used.Interval, Offset: used.Offset}
		g.Rules = []rule.Rule{{Record: used.Name, Expr: used.Expr, Labels: used.WrittenLabels()}}
		groups = append(groups, g)
	}
	return groups, nil
}

// ruleFile returns the text of a rule file.
func ruleFile(groups []rule.Group) string {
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
	var all []fileGroup
	for _, g := range groups {
		group := fileGroup{Name: g.Name, Interval: model.Duration(g.Interval), Offset: model.Duration(g.Offset), Limit: g.Limit}
		for _, r := range g.Rules {
			group.Rules = append(group.Rules, fileRule{r.Alert, r.Record, r.Expr, model.Duration(r.For), model.Duration(r.KeepFiringFor), r.Labels, r.Annotations})
		}
		all = append(all, group)
	}
	text, _ := json.Marshal(map[string][]fileGroup{"groups": all}) // cannot fail for these types
	return string(text)
}
