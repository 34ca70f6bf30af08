package prometheus

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// federate serves /federate: the latest samples of the selected series, in the text format.
func (c *call) federate(ctx context.Context, s *promql.Session) error {
	selectors, err := s.ParseSelectors(ctx, c.r.Form["match[]"])
	if err != nil {
		return err
	}
	metadata, out, current := s.Metadata(), &writer{w: c.w}, ""
	omitted := 0
	c.w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	err = s.Latest(ctx, selectors, func(name string, l labels.Labels, p aggregate.Point) {
		l, ok := legacyLabels(l)
		if !ok {
			omitted++
			return
		}
		d, described := metadata[name]
		name = legacyName(name)
		switch family := cmp.Or(d.Family, name); {
		case family == current:
		case described:
			out.text("# HELP " + family + " " + d.Help + "\n# TYPE " + family + " " + strings.Replace(d.Type, "unknown", "untyped", 1) + "\n")
		default: // It is scraped. Prometheus federates all metrics like this.
			out.text("# TYPE " + family + " untyped\n")
		}
		current = cmp.Or(d.Family, name)
		out.sample(name, l, p)
	})
	if err != nil {
		if out.began {
			// Without a broken connection, the scraper would accept the part as complete.
			panic(http.ErrAbortHandler)
		}
		return err
	}
	if text := s.Warning(); text != "" {
		out.text("# " + text + "\n")
	}
	if omitted > 0 {
		out.text("# " + strconv.Itoa(omitted) + " series are left out, because two of their label names differ only in characters that this format lacks\n")
	}
	for _, text := range c.leftOut() {
		out.text("# " + text + "\n")
	}
	out.flush()
	return nil
}

// legacyName replaces the characters that the text format 0.0.4 does not allow in a name, as Prometheus does. Only scraped
// series have any.
func legacyName(name string) string { return model.EscapeName(name, model.UnderscoreEscaping) }

// legacyLabels is like [legacyName] for the names of labels. It returns false if two become the same.
func legacyLabels(series labels.Labels) (labels.Labels, bool) {
	valid := true
	series.Range(func(l labels.Label) { valid = valid && model.LegacyValidation.IsValidLabelName(l.Name) })
	if valid {
		return series, true
	}
	var b labels.ScratchBuilder
	series.Range(func(l labels.Label) { b.Add(strings.ReplaceAll(legacyName(l.Name), ":", "_"), l.Value) })
	b.Sort()
	_, collides := b.Labels().HasDuplicateLabelNames()
	return b.Labels(), !collides
}

var escapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// sample writes a line of the text format.
func (w *writer) sample(name string, l labels.Labels, p aggregate.Point) {
	w.buf = append(w.buf, name...)
	separator := byte('{')
	l.Range(func(l labels.Label) {
		if l.Name != "__name__" {
			w.buf = append(append(append(w.buf, separator), l.Name...), `="`...)
			w.buf = append(append(w.buf, escapes.Replace(l.Value)...), '"')
			separator = ','
		}
	})
	if separator == ',' {
		w.buf = append(w.buf, '}')
	}
	w.buf = strconv.AppendFloat(append(w.buf, ' '), p.V, 'g', -1, 64)
	w.buf = strconv.AppendInt(append(w.buf, ' '), p.T, 10)
	w.text("\n")
}
