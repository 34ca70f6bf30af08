package alert

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/template"
)

const (
	// maxText limits an annotation, and all labels of an alert together, in bytes.
	maxText = 4 << 10
	// maxAnnotationBytes limits all annotations of an alert together.
	maxAnnotationBytes = 4 * maxText
	// maxTrustedString limits a string within a template that is not confined, in bytes.
	maxTrustedString = 64 << 10
	// maxQueries limits the different queries of one rule's templates in one evaluation. Each may go to all nodes.
	maxQueries = 50
)

// variables precedes each template. All but $activeAt, which is in Unix seconds, are Prometheus'.
const variables = "{{$labels := .Labels}}{{$externalLabels := .ExternalLabels}}{{$externalURL := .ExternalURL}}{{$value := .Value}}{{$activeAt := %d}}"

// An expander expands the templates of one rule at one evaluation.
type expander struct {
	ctx     context.Context
	cfg     *Config
	tracker *tracker
	at      time.Time
	// run evaluates a query at that time, within the rule's namespace.
	run     func(ctx context.Context, text string) (prom.Vector, error)
	queries map[string]queried
	// metered caches the results of [metered].
	metered map[string]string
}

type queried struct {
	samples prom.Vector
	err     error
}

var errLongLabels = fmt.Errorf("the labels of an alert are longer than %d bytes", maxText)

// labels returns the labels of the alert for a sample.
func (x *expander) labels(s prom.Sample) (labels.Labels, error) {
	if s.Metric.ByteSize() > maxText {
		return labels.EmptyLabels(), errLongLabels
	}
	b := labels.NewBuilder(s.Metric).Del(model.MetricNameLabel)
	size := 0
	for name, text := range x.tracker.rule.Labels {
		value := x.expand(text, s, x.at)
		if value != "" {
			size += len(name) + len(value)
		}
		if size > maxText {
			return labels.EmptyLabels(), errLongLabels
		}
		b.Set(name, value)
	}
	b.Set(labels.AlertName, x.tracker.rule.Alert)
	if namespace := x.tracker.group.Namespace; namespace != "" {
		b.Set(namespaceLabel, namespace)
	}
	l := b.Labels()
	if err := context.Cause(x.ctx); err != nil {
		return l, fmt.Errorf("expand the labels: %w", err)
	}
	if l.ByteSize() > maxText {
		return l, errLongLabels
	}
	return l, nil
}

// annotate sets the annotations of an alert from its sample.
func (x *expander) annotate(e *entry) {
	b := labels.NewBuilder(labels.EmptyLabels())
	room := maxAnnotationBytes
	for _, name := range sortedKeys(x.tracker.rule.Annotations) {
		text := x.expand(x.tracker.rule.Annotations[name], e.sample, e.ActiveAt)
		text = cutOff(text, min(room, maxText))
		b.Set(name, text)
		room -= len(name) + len(text)
		if room <= 0 {
			break
		}
	}
	e.Annotations = b.Labels()
}

// cutOff replaces the part of a text after its first n bytes by an ellipsis.
func cutOff(text string, n int) string {
	if len(text) <= n {
		return text
	}
	return strings.ToValidUTF8(text[:n], "") + "…"
}

// expand returns the text of a template. Like Prometheus, it returns an error as text.
func (x *expander) expand(text string, s prom.Sample, activeAt time.Time) string {
	if !strings.Contains(text, "{{") {
		return text
	}
	expanded, err := x.execute(text, s, activeAt)
	if err != nil {
		return fmt.Sprintf("<error expanding template: %s>", err)
	}
	return expanded
}

// execute runs a template under a [meter].
func (x *expander) execute(text string, s prom.Sample, activeAt time.Time) (string, error) {
	if err := context.Cause(x.ctx); err != nil {
		return "", err
	}
	base := strings.TrimRight(x.cfg.ExternalURL, "/")
	external, err := url.Parse(base)
	if err != nil {
		return "", err
	}
	if x.metered == nil {
		x.metered = map[string]string{}
	}
	rewritten, ok := x.metered[text]
	if !ok {
		if rewritten, err = metered(text); err != nil {
			return "", err
		}
		x.metered[text] = rewritten
	}
	m := meter{ctx: x.ctx, maxString: maxTrustedString}
	if x.tracker.confined {
		m.maxString = maxText
	}
	data := s.Metric.Map()
	if namespace := x.tracker.group.Namespace; namespace != "" && data[namespaceLabel] == "" {
		data[namespaceLabel] = namespace // The alert has this label, even if the series does not.
	}
	t := template.NewTemplateExpander(x.ctx, fmt.Sprintf(variables, activeAt.Unix())+rewritten, "__alert_"+x.tracker.rule.Alert,
		template.AlertTemplateData(data, x.cfg.Labels, base, s), model.TimeFromUnixNano(x.at.UnixNano()), x.query, external, nil)
	t.Funcs(boundedFuncs())
	t.Funcs(m.funcs())
	return t.Expand()
}

// query implements the template function of that name.
func (x *expander) query(ctx context.Context, text string, _ time.Time) (prom.Vector, error) {
	q, ok := x.queries[text]
	if ok {
		return q.samples, q.err
	}
	if len(x.queries) >= maxQueries {
		return nil, fmt.Errorf("the templates of one rule may run %d different queries", maxQueries)
	}
	q.samples, q.err = x.run(ctx, text)
	if q.err == nil && x.tracker.confined {
		q.err = checkQueried(q.samples)
	}
	if q.err != nil {
		q.samples = nil
	}
	if x.queries == nil {
		x.queries = map[string]queried{}
	}
	x.queries[text] = q
	return q.samples, q.err
}
