package targets

import (
	"cmp"
	"errors"
	"fmt"
	"regexp/syntax"
	"strings"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/relabel"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// The limits of the rules of a monitor in an untrusted namespace.
const (
	maxRules, maxSourceLabels = 64, 16
	// maxText limits a replacement, a separator or a label name, in bytes.
	maxText = 256
	// maxPatterns limits the sum of [model.PatternSize] over a list of rules.
	maxPatterns = 4096
	// maxWork limits the sum of each pattern's size times the length of its input, for one set of labels. That
	// takes a few milliseconds at most.
	maxWork = 1 << 18
)

// Any list of rules may add maxGrowth bytes and maxNewLabels labels to a set. Each rule could multiply them.
const maxGrowth, maxNewLabels = 32 << 10, 256

var (
	errWork   = errors.New("the relabelling takes too much work; use fewer or shorter patterns")
	errGrowth = fmt.Errorf("the relabelling may add more than %d labels or %d KiB", maxNewLabels, maxGrowth>>10)
)

// A Rule is a relabelling rule, in the JSON of the Prometheus operator.
type Rule struct {
	SourceLabels []string `json:"sourceLabels,omitempty"`
	Separator    *string  `json:"separator,omitempty"`
	TargetLabel  string   `json:"targetLabel,omitempty"`
	Regex        string   `json:"regex,omitempty"`
	Modulus      uint64   `json:"modulus,omitempty"`
	Replacement  *string  `json:"replacement,omitempty"`
	Action       string   `json:"action,omitempty"`
}

// A Relabeler applies a list of rules. It is safe for concurrent use. The zero value has no rules.
type Relabeler struct {
	rules   []compiledRule
	limited bool
}

type compiledRule struct {
	*relabel.Config
	// size is that of the pattern, and prefix the text with which each match begins.
	size   int
	prefix string
	// copies is how often the rule may copy its input.
	copies int
}

// NewRelabeler compiles rules. If limited is set, the limits of an untrusted namespace apply.
func NewRelabeler(rules []Rule, limited bool) (Relabeler, error) {
	if limited && len(rules) > maxRules {
		return Relabeler{}, fmt.Errorf("more than %d rules", maxRules)
	}
	r := Relabeler{limited: limited}
	patterns := 0
	for i := range rules {
		rule := &rules[i]
		parsed, err := syntax.Parse(cmp.Or(rule.Regex, "(.*)"), syntax.Perl)
		if err != nil {
			return Relabeler{}, fmt.Errorf("rule %d: %.200s", i+1, err.Error())
		}
		size := model.PatternSize(parsed)
		patterns += size
		switch {
		case !limited:
		case patterns > maxPatterns:
			return Relabeler{}, fmt.Errorf("the patterns have more than %d characters, counting repetitions", maxPatterns)
		case !rule.isSmall():
			return Relabeler{}, fmt.Errorf("rule %d has more than %d source labels, or a text of more than %d bytes", i+1, maxSourceLabels, maxText)
		}
		config, err := rule.config()
		if err != nil {
			return Relabeler{}, fmt.Errorf("rule %d: %.200s", i+1, err.Error())
		}
		copies := strings.Count(config.Replacement, "$") + strings.Count(config.TargetLabel, "$")
		r.rules = append(r.rules, compiledRule{config, size, literalPrefix(parsed), copies})
	}
	return r, nil
}

func literalPrefix(re *syntax.Regexp) string {
	for (re.Op == syntax.OpConcat || re.Op == syntax.OpCapture) && len(re.Sub) > 0 {
		re = re.Sub[0]
	}
	if re.Op != syntax.OpLiteral || re.Flags&syntax.FoldCase != 0 {
		return ""
	}
	return string(re.Rune)
}

func (r *Rule) isSmall() bool {
	longest := max(len(r.TargetLabel), len(valueOr(r.Separator, "")), len(valueOr(r.Replacement, "")))
	for _, name := range r.SourceLabels {
		longest = max(longest, len(name))
	}
	return longest <= maxText && len(r.SourceLabels) <= maxSourceLabels
}

func valueOr(s *string, fallback string) string {
	if s == nil {
		return fallback
	}
	return *s
}

// config returns the valid rule of Prometheus.
func (r *Rule) config() (*relabel.Config, error) {
	c := relabel.DefaultRelabelConfig
	c.TargetLabel = r.TargetLabel
	c.Modulus = r.Modulus
	c.Separator = valueOr(r.Separator, c.Separator)
	c.Replacement = valueOr(r.Replacement, c.Replacement)
	for _, name := range r.SourceLabels {
		c.SourceLabels = append(c.SourceLabels, prommodel.LabelName(name))
	}
	switch action := relabel.Action(strings.ToLower(r.Action)); action {
	case "":
	case relabel.Replace, relabel.Keep, relabel.Drop, relabel.KeepEqual, relabel.DropEqual, relabel.HashMod,
		relabel.LabelMap, relabel.LabelDrop, relabel.LabelKeep, relabel.Lowercase, relabel.Uppercase:
		c.Action = action
	default:
		return nil, fmt.Errorf("unknown action %q", r.Action)
	}
	if r.Regex != "" && r.Regex != c.Regex.String() {
		var err error
		c.Regex, err = relabel.NewRegexp(r.Regex)
		if err != nil {
			return nil, err
		}
	}
	return &c, c.Validate(prommodel.UTF8Validation)
}

// Bytes estimates the memory of the rules.
func (r Relabeler) Bytes() (n int) {
	const perRule, perInstruction = 512, 64
	for _, rule := range r.rules {
		n += perRule + perInstruction*rule.size
	}
	return n
}

// Apply relabels the labels in b, and reports whether they are kept.
func (r Relabeler) Apply(b *labels.Builder) (keep bool, _ error) {
	if len(r.rules) == 0 {
		return true, nil
	}
	count, bytes := measure(b)
	work := 0
	for _, rule := range r.rules {
		input := rule.inputBytes(b)
		work += rule.size * input
		adds := rule.Action != relabel.Keep && rule.Action != relabel.Drop && rule.Action != relabel.LabelKeep && rule.Action != relabel.LabelDrop
		switch {
		case r.limited && work > maxWork:
			return false, errWork
		case adds && rule.copies*input > maxGrowth:
			return false, errGrowth
		case !relabel.ProcessBuilder(b, rule.Config):
			return false, nil
		case !adds:
			continue
		}
		if newCount, newBytes := measure(b); newCount > count+maxNewLabels || newBytes > bytes+maxGrowth {
			return false, errGrowth
		}
	}
	return true, nil
}

// DropsMetric reports whether the rules drop all series of a metric, whatever their other labels are.
func (r Relabeler) DropsMetric(name string) bool {
	if len(name) > maxText { // The work would have no limit.
		return false
	}
	for _, rule := range r.rules {
		mayRename := rule.TargetLabel == model.NameLabel || strings.Contains(rule.TargetLabel, "$") || rule.Action == relabel.LabelMap
		if mayRename {
			return false
		}
		filters := rule.Action == relabel.Keep || rule.Action == relabel.Drop
		readsName := len(rule.SourceLabels) == 1 && rule.SourceLabels[0] == model.NameLabel
		if filters && readsName && rule.Regex.MatchString(name) == (rule.Action == relabel.Drop) {
			return true
		}
	}
	return false
}

// inputBytes returns the length of the text to which the rule applies its pattern. Of the names of labels, only those
// with its prefix count.
func (r compiledRule) inputBytes(b *labels.Builder) (n int) {
	if r.Action == relabel.LabelMap || r.Action == relabel.LabelDrop || r.Action == relabel.LabelKeep {
		b.Range(func(l labels.Label) {
			if strings.HasPrefix(l.Name, r.prefix) {
				n += len(l.Name)
			}
		})
		return n
	}
	for _, name := range r.SourceLabels {
		n += len(b.Get(string(name))) + len(r.Separator)
	}
	return n
}

func measure(b *labels.Builder) (count, bytes int) {
	b.Range(func(l labels.Label) {
		count++
		bytes += len(l.Name) + len(l.Value)
	})
	return count, bytes
}
