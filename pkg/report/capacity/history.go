package capacity

import (
	"cmp"
	"encoding/json"
	"errors"
	"math"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxTime bounds times and steps, in seconds, so that no arithmetic on them overflows.
const maxTime = 1 << 40

// nanocores is the number of a sample's units of CPU in a millicore.
const nanocores = 1e6

// History is the operation that adds up a node's allocatable resources, and the requests and the usage of its pods, over time.
type History struct {
	Grid
	// Label, if not empty, is the label of the node whose value is returned.
	Label string `json:"label,omitempty"`
	// Packed requests the record in binary. Older agents ignore it, and return JSON.
	Packed bool `json:"packed,omitempty"`
}

// A HistoryRecord is the result of [History] for one node. All its amounts are products with seconds.
type HistoryRecord struct {
	// HasNode is set if the log has the Node. Label is nil unless its last state has the requested label.
	HasNode bool    `json:"hasNode,omitempty"`
	Label   *string `json:"label,omitempty"`
	// Watched is the time in which the log has the Node or a pod, and Sampled the time in which the node has samples.
	Watched period.Set `json:"watched,omitempty"`
	Sampled period.Set `json:"sampled,omitempty"`
	// These have an element for each step.
	Allocatable []Amounts `json:"allocatable,omitempty"`
	Requested   []Amounts `json:"requested,omitempty"`
	Used        []Amounts `json:"used,omitempty"`

	Namespaces map[string]Total `json:"namespaces,omitempty"`
}

// A Total holds the requests and the usage of some pods over a whole period.
type Total struct {
	Requested Amounts `json:"requested"`
	Used      Amounts `json:"used"`
}

// Plus returns the sum of t and o.
func (t Total) Plus(o Total) Total { return Total{t.Requested.Plus(o.Requested), t.Used.Plus(o.Used)} }

// Run yields a [HistoryRecord]. If some samples are unreadable, it yields the record and then returns the error.
func (h *History) Run(s *state.Source, f *state.Filter, yield func([]byte) error) error {
	isInRange := min(h.From, h.Step) >= 0 && max(h.From, h.To, h.Step) <= maxTime
	if !isInRange || h.Len() > MaxSteps {
		return errors.New("the period or the step of the capacity is invalid")
	}
	if s.Node == "" || h.Empty() {
		return nil
	}
	n := h.Len()
	sums := summer{History: h, record: HistoryRecord{
		Allocatable: make([]Amounts, n), Requested: make([]Amounts, n), Used: make([]Amounts, n), Namespaces: map[string]Total{},
	}}
	sums.readLog(&s.Log)
	unreadable := sums.readSamples(s, f)
	for i, used := range sums.record.Used { // Fractions would double the size of the record.
		sums.record.Used[i] = Amounts{math.Round(used[CPU]), math.Round(used[Memory])}
	}
	if err := h.yieldRecord(&sums.record, yield); err != nil {
		return err
	}
	return unreadable
}

func (h *History) yieldRecord(r *HistoryRecord, yield func([]byte) error) error {
	if h.Packed {
		return yield(r.pack())
	}
	return yieldJSON(*r, yield)
}

// Read decodes a record of the operation, in binary or in JSON.
func (h *History) Read(encoded []byte) (*HistoryRecord, error) {
	r := new(HistoryRecord)
	if err := r.decode(encoded); err != nil {
		return nil, err
	}
	for _, curve := range [][]Amounts{r.Allocatable, r.Requested, r.Used} {
		if len(curve) != h.Len() {
			return nil, errors.New("the record has a wrong number of steps")
		}
	}
	r.Watched = period.Of(r.Watched...)
	r.Sampled = period.Of(r.Sampled...)
	return r, nil
}

func (r *HistoryRecord) decode(b []byte) error {
	if len(b) > 0 && b[0] == packedMark {
		return r.unpack(b[1:])
	}
	return json.Unmarshal(b, r)
}

func yieldJSON[T HistoryRecord | OccupancyRecord](record T, yield func([]byte) error) error {
	b, err := json.Marshal(record)
	if err != nil {
		return err
	}
	return yield(b)
}

// A summer holds the state of one run of a [History].
type summer struct {
	*History
	record HistoryRecord
}

// add adds amounts that last for a period to a curve, and returns their product with its seconds in the grid.
func (s *summer) add(curve []Amounts, during period.Period, a Amounts) Amounts {
	during = s.clip(during)
	if during.Empty() {
		return Amounts{}
	}
	for i, seconds := range s.overlaps(during) {
		curve[i] = curve[i].Plus(a.Times(seconds))
	}
	return a.Times(float64(during.To - during.From))
}

// readLog adds the states of the Node and its pods. A state counts only while it was watched.
func (s *summer) readLog(log *state.Log) {
	r := &s.record
	var watched []period.Period
	var nodeSince int64 // A Node that was created anew has several histories.
	for i := range log.Histories {
		h := &log.Histories[i]
		for during, o := range h.States() {
			if o.Node != nil && during.From >= nodeSince {
				nodeSince = during.From
				s.noteNode(o)
			}
			for _, p := range log.Watched.Within(s.clip(during)) {
				watched = append(watched, p)
				s.addState(h.Namespace, o, p)
			}
		}
	}
	r.Watched = period.Of(watched...)
}

func (s *summer) noteNode(o *state.Object) {
	s.record.HasNode = true
	s.record.Label = nil
	if value, ok := o.Labels.Get(s.Label); ok {
		s.record.Label = &value
	}
}

func (s *summer) addState(namespace string, o *state.Object, during period.Period) {
	r := &s.record
	switch {
	case o.Node != nil:
		s.add(r.Allocatable, during, allocatableOf(o.Node))
	case o.Pod != nil && !o.Pod.Finished():
		requested := s.add(r.Requested, during, requestsOf(o.Pod))
		r.Namespaces[namespace] = r.Namespaces[namespace].Plus(Total{Requested: requested})
	}
}

// readSamples adds the usage of the pods. The node's own samples show when a node without pods was sampled.
func (s *summer) readSamples(source *state.Source, f *state.Filter) error {
	columns := []model.Metric{CPU: model.CPU, Memory: model.WorkingSet}
	resolution := max(1, int64(source.Resolution.Seconds()))
	own := model.Query{From: s.From - s.From%resolution, To: s.To - 1, Metrics: model.MetricsOf(columns...)}
	_, ownErr := query.Blocks{Query: own, Columns: columns}.Read(source.Chunks(own), s.noteSampled)

	pods := own
	pods.Pods = true
	pods.Namespace = f.Namespace
	pods.Where = f.Where.Without(model.NodeLabel)
	stored := pods
	stored.WillSum = true // With Sum, a source that is another agent would add up the containers itself.
	pods.Sum = true
	_, podsErr := query.Blocks{Query: pods, Columns: columns}.Read(source.Chunks(stored), s.addUsage)
	return cmp.Or(ownErr, podsErr)
}

func (s *summer) noteSampled(series *query.RunSeries) {
	for _, run := range series.Runs {
		slots := period.Of(s.clip(period.Period{From: run.From, To: run.End()}))
		if !s.record.Sampled.Contains(slots) {
			s.record.Sampled = s.record.Sampled.Union(slots)
		}
	}
}

// addUsage adds the samples of one pod in one block. A sample stands for its whole slot.
func (s *summer) addUsage(series *query.RunSeries) {
	s.noteSampled(series)
	var total Amounts
	for _, rest := range series.Runs {
		for rest.Len > 0 {
			run := rest.Slice(0, s.slotsOfOneStep(&rest))
			rest = rest.Slice(run.Len, rest.Len)
			during := period.Period{From: run.From, To: run.End()}
			total = total.Plus(s.add(s.record.Used, during, meanUsage(&run)))
		}
	}
	s.record.Namespaces[series.Namespace] = s.record.Namespaces[series.Namespace].Plus(Total{Used: total})
}

// slotsOfOneStep returns how many of the first slots of a run lie wholly in the same step of the period. It returns 1 if
// the first slot does not.
func (s *summer) slotsOfOneStep(run *chunk.Run) int {
	if run.From < s.From {
		return 1
	}
	end := min(s.To, run.End())
	if s.Step > 0 {
		end = min(end, (run.From/s.Step+1)*s.Step)
	}
	return int(max(1, (end-run.From)/run.Interval))
}

func meanUsage(run *chunk.Run) (mean Amounts) {
	perUnit := Amounts{CPU: 1 / nanocores, Memory: 1}
	for resource := range mean {
		if run.HasColumn(resource) {
			mean[resource] = chunk.Sum(run.Column(resource)) / float64(run.Len) * perUnit[resource]
		}
	}
	return mean
}
