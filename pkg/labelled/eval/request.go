package eval

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp/syntax"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// Path is the route of the peer API to which a [Request] is posted, in JSON or with [Standing] operations. It responds with status 409
// for [state.ErrGap].
const Path = "/peer/v1/series"

const (
	// MaxBody limits the encoded operations of a request, in bytes. The tail may be larger.
	MaxBody = 1 << 20
	// MaxOperations limits the operations of a request.
	MaxOperations = 256
	// MaxPatternSize limits the distinct regular expressions of a request, in characters and operators
	// after repetitions are expanded. That bounds the memory of their programs, and allows a list of 2000 pods.
	MaxPatternSize = 128 << 10
)

// A Request is a batch of operations on one node. An operation with a join must be the only one.
type Request struct {
	Operations []Operation `json:"operations"`
	// Encoded, if not nil, has the JSON of each operation. A fan-out sends the same ones to thousands of nodes.
	Encoded [][]byte `json:"-"`
	// Standing, if not nil, has another encoding of each operation, for agents with roster.CanAbridge.
	Standing []*Standing `json:"-"`
	// Shared is set if the operations belong to several queries. The node then defers any that fails, or is slow or large.
	// Agents up to ddd9cfb ignore it.
	Shared bool `json:"shared,omitempty"`
	// Repeated is set in a shared request whose operations were too slow for an earlier one. That many of its first operations then
	// get more time, and the request ends after RepeatedFor. Agents up to 9bb9f453 ignore both.
	Repeated    int           `json:"repeated,omitempty"`
	RepeatedFor time.Duration `json:"repeatedFor,omitempty"`
	// Compact requests the encoding of [Report.AppendCompact] and, for a shared request, a [Bundle]. Standing operations imply it.
	// Agents up to 9bb9f453 ignore it.
	Compact bool `json:"compact,omitempty"`
	// Ended is the end of the last slot of a node that is gone for good, in Unix seconds, and otherwise 0.
	// All its series end there.
	Ended int64 `json:"ended,omitempty"`
	// Vacancies has the time after the last slot of each earlier Node with this name, until the next was created. Series end
	// where each period begins. Agents up to ddd9cfb ignore it.
	Vacancies period.Set `json:"vacancies,omitempty"`
	// Outage applies to the operations with [Operation.Checked].
	Outage Outage `json:"outage,omitzero"`
	// HasWholeLog is set if the node's own agent has confirmed all its changes, and pods were watched at the step of each
	// operation with [Ratio.States].
	HasWholeLog bool `json:"hasWholeLog,omitempty"`
	// Tail has the changes that the node's log may lack, for a join. It must not be filtered by time.
	Tail state.Update `json:"tail,omitzero"`
}

// Encode returns the JSON of the request.
func (r *Request) Encode() ([]byte, error) {
	if len(r.Encoded) == 0 {
		return json.Marshal(r)
	}
	rest := *r
	rest.Operations = []Operation{}
	envelope, err := json.Marshal(rest)
	if err != nil {
		return nil, err
	}
	const head = len(`{"operations":[`)
	parts := make([][]byte, 0, 2*len(r.Encoded)+1)
	parts = append(parts, envelope[:head])
	comma := []byte(",")
	for _, operation := range r.Encoded {
		parts = append(parts, operation, comma)
	}
	parts[len(parts)-1] = envelope[head:]
	return bytes.Join(parts, nil), nil
}

// ReadsSummary reports whether any operation reads the kubelet's summary.
func (r *Request) ReadsSummary() bool {
	return slices.ContainsFunc(r.Operations, func(o Operation) bool { return o.Summary })
}

// ReadsSources reports whether any operation reads the series of sources.
func (r *Request) ReadsSources() bool {
	return slices.ContainsFunc(r.Operations, func(o Operation) bool { return !o.Summary })
}

// ReadsScraped reports whether any operation reads scraped series.
func (r *Request) ReadsScraped() bool {
	return slices.ContainsFunc(r.Operations, func(o Operation) bool { return o.Scraped })
}

// ComputesQuantiles reports whether any operation applies [aggregate.Quantile].
func (r *Request) ComputesQuantiles() bool {
	return slices.ContainsFunc(r.Operations, func(o Operation) bool { return o.Kind == Aggregate && o.Function == aggregate.Quantile })
}

// HasSubsets reports whether any operation has a [Subset].
func (r *Request) HasSubsets() bool {
	return slices.ContainsFunc(r.Operations, func(o Operation) bool { return !o.Subset.IsZero() })
}

// checkedPeriod returns the time of the operations with [Operation.Checked]. It is empty if there are none.
func (r *Request) checkedPeriod() period.Period {
	var all []period.Period
	for i := range r.Operations {
		if o := &r.Operations[i]; o.Checked {
			all = append(all, o.checkedPeriod())
		}
	}
	return period.Of(all...).Bounds()
}

// LogFilter returns the filter for the change log that a valid request reads, or nil if it reads none.
func (r *Request) LogFilter() *state.Filter {
	if r.Operations[0].Join == nil {
		return nil
	}
	return new(r.Operations[0].LogFilter())
}

// Period returns the time that a valid request reads. For sources, its margin shows whether one was only
// just started or is only a little late.
func (r *Request) Period(resolution time.Duration) period.Period {
	all := period.Period{From: math.MaxInt64, To: math.MinInt64}
	for i := range r.Operations {
		o := &r.Operations[i]
		p := o.Slots(resolution)
		if !o.Summary {
			margin := seconds(2 * Reach(resolution))
			p = period.Period{From: o.Period().From - margin, To: o.Period().To + margin}
		}
		all = period.Period{From: min(all.From, p.From), To: max(all.To, p.To)}
	}
	return all
}

func seconds(d time.Duration) int64 { return int64(d / time.Second) }

// Validate returns an error unless agents accept the request.
func (r *Request) Validate() error {
	if err := checkOperations(len(r.Operations)); err != nil {
		return err
	}
	if r.Ended < 0 || r.Ended > maxTime/1000 {
		return fmt.Errorf("the end of the node, %d, is out of range", r.Ended)
	}
	if err := r.Outage.validate(); err != nil {
		return err
	}
	var all patterns
	for i := range r.Operations {
		o := &r.Operations[i]
		if err := o.Validate(); err != nil {
			return err
		}
		if o.Join != nil && len(r.Operations) > 1 {
			return errors.New("a join must be the only operation")
		}
		for _, m := range o.Matchers.With(o.Join.matchers()...) {
			if err := all.add(matcherText{m.Name, m.Type.String(), m.Value}); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkOperations(n int) error {
	if n == 0 || n > MaxOperations {
		return fmt.Errorf("%d operations are not between 1 and %d", n, MaxOperations)
	}
	return nil
}

// A matcherText is the label name, the operator and the value of a matcher.
type matcherText [3]string

// patterns limits the size of the distinct regular expressions of a request.
type patterns struct {
	size    int
	counted map[matcherText]bool
}

func (p *patterns) add(m matcherText) error {
	if !strings.HasSuffix(m[1], "~") || p.counted[m] {
		return nil
	}
	if p.counted == nil {
		p.counted = map[matcherText]bool{}
	}
	p.counted[m] = true
	parsed, err := syntax.Parse(m[2], syntax.Perl)
	if err != nil {
		return fmt.Errorf("the matcher of %.64q: %w", m[0], err)
	}
	p.size += model.PatternSize(parsed)
	if p.size > MaxPatternSize {
		return fmt.Errorf("the regular expressions have more than %d characters, counting repetitions", MaxPatternSize)
	}
	return nil
}

// PatternSize returns the share of a valid operation in [MaxPatternSize].
func (o *Operation) PatternSize() int {
	var all patterns
	for _, m := range o.Matchers {
		_ = all.add(matcherText{m.Name, m.Type.String(), m.Value}) // It is valid.
	}
	return all.size
}

// ParseRequest decodes and validates a request, apart from its tail. It checks the size of the operations
// and of their regular expressions before it decodes or compiles them.
func ParseRequest(body []byte) (*Request, error) {
	var decoded struct {
		Request
		Operations json.RawMessage `json:"operations"`
	}
	if err := json.Unmarshal(body, &decoded); err != nil {
		return nil, err
	}
	if len(decoded.Operations) > MaxBody {
		return nil, fmt.Errorf("the operations take %d bytes, and the limit is %d", len(decoded.Operations), MaxBody)
	}
	var operations []json.RawMessage
	if len(decoded.Operations) > 0 {
		if err := json.Unmarshal(decoded.Operations, &operations); err != nil {
			return nil, err
		}
	}
	if err := checkOperations(len(operations)); err != nil {
		return nil, err
	}
	r := decoded.Request
	p := newOperationParser()
	for _, encoded := range operations {
		o, err := p.parse(encoded)
		if err != nil {
			return nil, err
		}
		r.Operations = append(r.Operations, o)
	}
	if err := r.Validate(); err != nil {
		return nil, err
	}
	return &r, nil
}

// An operationParser decodes the operations of one request. They share their compiled matchers.
type operationParser struct {
	patterns patterns
	compiled map[matcherText]*labels.Matcher
}

func newOperationParser() *operationParser {
	return &operationParser{compiled: map[matcherText]*labels.Matcher{}}
}

// A selectionText is a selection whose matchers are not compiled yet.
type selectionText struct {
	kubemetrics.Selection
	Matchers []matcherText `json:"matchers"`
}

func (p *operationParser) parse(encoded []byte) (o Operation, err error) {
	var text struct {
		Operation
		Matchers []matcherText `json:"matchers"`
		Join     *struct {
			Join
			Owners selectionText  `json:"owners"`
			Info   *selectionText `json:"info"`
		} `json:"join"`
	}
	if err := json.Unmarshal(encoded, &text); err != nil {
		return o, err
	}
	o = text.Operation
	o.Matchers, err = p.matchers(text.Matchers)
	if err != nil || text.Join == nil {
		return o, err
	}
	o.Join = &text.Join.Join
	o.Join.Owners = text.Join.Owners.Selection
	o.Join.Owners.Matchers, err = p.matchers(text.Join.Owners.Matchers)
	if err != nil || text.Join.Info == nil {
		return o, err
	}
	o.Join.Info = &text.Join.Info.Selection
	o.Join.Info.Matchers, err = p.matchers(text.Join.Info.Matchers)
	return o, err
}

// matchers compiles the matchers that are new, after it has checked their size.
func (p *operationParser) matchers(texts []matcherText) (all model.Matchers, _ error) {
	for _, text := range texts {
		if p.compiled[text] == nil {
			if err := p.patterns.add(text); err != nil {
				return nil, err
			}
			m, err := model.NewMatcher(text[0], text[1], text[2])
			if err != nil {
				return nil, err
			}
			p.compiled[text] = m
		}
		all = append(all, p.compiled[text])
	}
	return all, nil
}
