package query_test

import (
	"bytes"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
)

const unevenBlocks = 6

var unevenColumns = []model.Metric{model.CPU, model.Usage, model.Measured}

// An unevenEntity describes the rows of an entity in one chunk.
type unevenEntity struct {
	model.Sample
	from, to int64 // offsets in the block
	// every has the distance between the rows that have each metric, or 0.
	every map[model.Metric]int64
}

// newUnevenEntity returns an entity that usually has all values of a block.
func newUnevenEntity(rng *rand.Rand, name string) unevenEntity {
	e := unevenEntity{Sample: model.Sample{Name: name, Start: rng.Int64N(4)}, to: model.BlockSeconds, every: map[model.Metric]int64{}}
	if rng.IntN(5) == 0 {
		e.from = rng.Int64N(model.BlockSeconds)
		e.to = e.from + rng.Int64N(model.BlockSeconds)
	}
	for _, m := range append([]model.Metric{model.WorkingSet}, unevenColumns...) {
		e.every[m] = []int64{0, 4, 1}[min(2, rng.IntN(20))]
	}
	return e
}

// unevenChunk returns a chunk by row that may have restarts, holes, rare metrics and an unusual interval.
func unevenChunk(t *testing.T, rng *rand.Rand, pod model.PodRef, block int64) []byte {
	interval := []int64{10, 60, 15}[min(2, rng.IntN(12))]
	b := chunk.NewBuilder(chunk.Header{Pod: pod, Block: block, Resolution: time.Duration(interval) * time.Second})
	var entities []unevenEntity
	for _, name := range []string{"", "proxy", "app"}[rng.IntN(2) : 2+rng.IntN(2)] {
		entities = append(entities, newUnevenEntity(rng, name))
	}
	restart := rng.Int64N(5 * model.BlockSeconds)
	for offset := int64(0); offset < model.BlockSeconds; offset += interval {
		var samples []model.Sample
		for _, e := range entities {
			if offset < e.from || offset >= e.to {
				continue
			}
			if offset >= restart && e.Name == "app" {
				e.Start += 10
			}
			for _, m := range model.AllMetrics.List() {
				if every := e.every[m]; every > 0 && offset/interval%every == 0 {
					e.Set(m, rng.Uint64N(1<<rng.IntN(60)))
				}
			}
			samples = append(samples, e.Sample)
		}
		if len(samples) == 0 {
			continue
		}
		if err := b.Append(block+offset, samples); err != nil {
			t.Fatal(err)
		}
	}
	return b.AppendChunk(nil)
}

// toColumns converts a chunk by row.
func toColumns(t *testing.T, rows []byte) []byte {
	c, err := chunk.Parse(rows)
	if err != nil {
		t.Fatal(err)
	}
	pack, err := new(chunk.Converter).Pack([]chunk.Chunk{c})
	if err != nil {
		t.Fatal(err)
	}
	var r chunk.PackReader
	columns, err := r.Open(pack.Directory, func(chunk.Names) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	for id := range columns.All() {
		if err := r.Add(id, pack.Columns[id]); err != nil {
			t.Fatal(err)
		}
	}
	return bytes.Clone(slices.Collect(r.Chunks())[0])
}

// unevenHistory returns the chunks of two pods in both formats. Some blocks have two chunks of one pod.
func unevenHistory(t *testing.T, rng *rand.Rand) func(model.Query) iter.Seq2[[]byte, error] {
	var all [unevenBlocks][][]byte
	for block := range all {
		for _, name := range []string{"cart", "web", "web"}[:2+rng.IntN(5)/4] {
			pod := model.PodRef{Namespace: "shop", Name: name, UID: fmt.Sprint(rng.IntN(2))}
			c := unevenChunk(t, rng, pod, int64(block+1)*model.BlockSeconds)
			if rng.IntN(4) > 0 {
				c = toColumns(t, c)
			}
			all[block] = append(all[block], c)
		}
	}
	return func(q model.Query) iter.Seq2[[]byte, error] {
		return func(yield func([]byte, error) bool) {
			for _, c := range slices.Concat(all[q.From/model.BlockSeconds-1 : q.To/model.BlockSeconds]...) {
				if !yield(c, nil) {
					return
				}
			}
		}
	}
}

func unevenQuery(rng *rand.Rand) model.Query {
	q := model.Query{Pods: true, From: model.BlockSeconds + rng.Int64N(2*model.BlockSeconds)}
	q.To = q.From + rng.Int64N((unevenBlocks-2)*model.BlockSeconds)
	switch rng.IntN(4) {
	case 0, 1:
		q.Sum = true
	case 2:
		q.Where = model.Select(model.Present(model.ContainerLabel))
	}
	return q
}

// A listing has a line for each sample.
type listing []string

func (l *listing) addPoints(e query.Entity, s *columnar.Series) {
	for _, p := range s.Points() {
		*l = append(*l, fmt.Sprintln(e.Pod, e.Container, e.Kind, p.Slot, p.Start(), p.Has, s.Values(&p)))
	}
}

func (l *listing) addRuns(s *query.RunSeries) {
	for _, run := range s.Runs {
		for i := range run.Len {
			values := make([]uint64, len(unevenColumns))
			for column := range values {
				if run.HasColumn(column) {
					values[column] = run.Column(column)[i]
				}
			}
			*l = append(*l, fmt.Sprintln(s.Pod, s.Container, s.Kind, run.Slot(i), run.Start, run.Has, values))
		}
	}
}

func TestRunsEqualPoints(t *testing.T) {
	for seed := range uint64(150) {
		rng := rand.New(rand.NewPCG(seed, 125))
		stored := query.Stored{Chunks: unevenHistory(t, rng)}
		q := query.Request{Query: unevenQuery(rng)}
		var points, runs, blocks listing
		err := stored.Read(q, unevenColumns, func(r *query.Reader) error {
			for s := range r.Series() {
				points.addPoints(s.Entity, s.Series)
			}
			for s := range r.Runs() {
				runs.addRuns(s)
			}
			return nil
		})
		if err != nil || !slices.Equal(runs, points) {
			t.Fatalf("seed %d: the runs of %+v differ from its points; error %v\n%v\n%v", seed, q, err, runs, points)
		}
		_, err = query.Blocks{Query: q.Query, Columns: unevenColumns}.Read(stored.Chunks(q.Query), blocks.addRuns)
		slices.Sort(points)
		slices.Sort(blocks)
		if err != nil || !slices.Equal(blocks, points) {
			t.Fatalf("seed %d: the blocks of %+v differ from its points; error %v", seed, q, err)
		}
	}
}
