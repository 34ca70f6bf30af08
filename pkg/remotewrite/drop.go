package remotewrite

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Selectors is a flag's value: series selectors of PromQL, separated by commas or white space. Each use of the flag adds to them.
// The agent has no parser of PromQL, so values must be in double quotes or backquotes.
type Selectors struct {
	texts []string
}

// Set implements [pflag.Value]. It leaves errors to [Config.Validate].
func (s *Selectors) Set(text string) error {
	if text != "" {
		s.texts = append(s.texts, text)
	}
	return nil
}

// String implements [pflag.Value].
func (s *Selectors) String() string { return strings.Join(s.texts, ",") }

// Type implements [pflag.Value].
func (s *Selectors) Type() string { return "selectors" }

const separators = ", \t\r\n"

var (
	metricPattern = regexp.MustCompile(`^[a-zA-Z_:][\w:]*`)
	// matcherPattern matches the label and the operator of a matcher.
	matcherPattern = regexp.MustCompile(`^([a-zA-Z_]\w*)\s*(=~|!~|!=|=)\s*`)
)

func (s *Selectors) parse() (filter, error) {
	var all filter
	for _, list := range s.texts {
		for text := strings.TrimLeft(list, separators); text != ""; {
			matchers, rest, err := cutSelector(text)
			if err != nil {
				return nil, invalid("drop", `is not a list of selectors such as {__name__=~"go_.+"} at %.40q: %w`, text, err)
			}
			all = append(all, matchers)
			text = strings.TrimLeft(rest, separators)
		}
	}
	return all, nil
}

// cutSelector parses the selector at the start of a text.
func cutSelector(text string) (matchers model.Matchers, rest string, err error) {
	name := metricPattern.FindString(text)
	if name != "" {
		matchers = append(matchers, model.Equal(model.NameLabel, name))
	}
	rest = text[len(name):]
	if inner, hasBraces := strings.CutPrefix(strings.TrimLeft(rest, " \t"), "{"); hasBraces {
		var more model.Matchers
		more, rest, err = cutMatchers(inner)
		if err != nil {
			return nil, "", err
		}
		matchers = append(matchers, more...)
	}
	if matchers.MatchSeries(labels.EmptyLabels()) { // as in PromQL
		return nil, "", errors.New(`a selector needs a metric name, or a matcher that requires a label, such as __name__=~".+"`)
	}
	return matchers, rest, nil
}

// cutMatchers parses matchers up to a closing brace.
func cutMatchers(text string) (matchers model.Matchers, rest string, _ error) {
	for {
		text = strings.TrimLeft(text, separators)
		if rest, isClosed := strings.CutPrefix(text, "}"); isClosed {
			return matchers, rest, nil
		}
		head := matcherPattern.FindStringSubmatch(text)
		if head == nil {
			return nil, "", errors.New("a matcher or the closing brace is missing")
		}
		text = text[len(head[0]):]
		quoted, err := strconv.QuotedPrefix(text)
		if err != nil {
			return nil, "", fmt.Errorf("the value of %s needs double quotes, within which a backslash is written twice", head[1])
		}
		value, _ := strconv.Unquote(quoted) // QuotedPrefix has validated it.
		m, err := model.NewMatcher(head[1], head[2], value)
		if err != nil {
			return nil, "", err
		}
		matchers = append(matchers, m)
		text = text[len(quoted):]
	}
}

// A filter has the selectors of the series that are not sent.
type filter []model.Matchers

func (f filter) drops(series []exposition.Label) bool {
	fails := func(m *labels.Matcher) bool {
		i := slices.IndexFunc(series, func(l exposition.Label) bool { return l.Name == m.Name })
		if i < 0 {
			return !m.Matches("")
		}
		return !m.Matches(series[i].Value)
	}
	return slices.ContainsFunc(f, func(selector model.Matchers) bool { return !slices.ContainsFunc(selector, fails) })
}
