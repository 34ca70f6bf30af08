package app

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// shareWithLabel matches "SELECTOR by LABEL", and "SELECTOR by (LABEL)" as in PromQL.
var shareWithLabel = regexp.MustCompile(`(?s)^(.*\})\s*by(?:\s+(\w+)|\s*\(\s*(\w+)\s*\))\s*$`)

// shares parses the values of --scrape-share.
func (c *Config) shares() (all query.Shares, _ error) {
	for _, text := range c.Scrape.Shares {
		share, err := parseShare(text, c.Namespaces)
		if err != nil {
			return nil, fmt.Errorf("--scrape-share %#q: %w", text, err)
		}
		all = append(all, share)
	}
	return all, nil
}

// parseShare parses a selector with an optional "by LABEL". served is the value of --namespaces.
func parseShare(text string, served []string) (share query.Share, err error) {
	if parts := shareWithLabel.FindStringSubmatch(text); parts != nil {
		text = parts[1]
		share.ReaderLabel = cmp.Or(parts[2], parts[3])
	}
	share.Matchers, err = expression.NewParser().ParseMetricSelector(text)
	if err != nil {
		return query.Share{}, fmt.Errorf("it is neither SELECTOR nor SELECTOR by LABEL: %w", err)
	}
	namespaces := share.Matchers.Only(model.NamespaceLabel)
	if len(namespaces) != 1 || namespaces[0].Type != labels.MatchEqual {
		return query.Share{}, errors.New(`it must have one matcher namespace="NAME" with the exporter's namespace, or namespace="" for series without that label`)
	}
	share.Namespace = namespaces[0].Value
	isServed := len(served) == 0 || share.Namespace == "" || slices.Contains(served, share.Namespace)
	switch {
	case share.Matchers.Match(model.NameLabel, ""):
		return query.Share{}, errors.New(`it must select metrics by name, as in {__name__=~"aws_.+"}`)
	case !catalog.MayBeScraped(share.Matchers):
		return query.Share{}, errors.New("it selects Rollcall's own metrics, and only scraped series can be shared")
	case share.ReaderLabel == model.NamespaceLabel || share.ReaderLabel == model.NameLabel:
		return query.Share{}, errors.New("the label after by must name the reader's namespace, as exported_namespace does")
	case !isServed:
		return query.Share{}, errors.New("its namespace is not among --namespaces")
	}
	return share, nil
}
