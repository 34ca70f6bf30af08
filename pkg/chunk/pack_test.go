package chunk_test

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// unevenChunk returns a chunk by row with restarts, absent rows and values, and changes of all sizes.
func unevenChunk(t testing.TB, rng *rand.Rand, name string) chunk.Chunk {
	interval := []int64{5, 15, 15, 100, 900}[rng.IntN(5)]
	h := chunk.Header{Pod: model.PodRef{Namespace: "shop", Name: name}, Block: 9000, Resolution: time.Duration(interval) * time.Second}
	b := chunk.NewBuilder(h)
	entities := []model.Sample{{Name: "app"}, {}, {Name: "proxy"}}[:1+rng.IntN(3)]
	metrics := model.Metrics(rng.Uint32()).List()
	unevenness := rng.IntN(3) * 10 // in percent
	sometimes := func() bool { return rng.IntN(100) < unevenness }
	size := rng.IntN(65)
	for slot := h.Block; slot < h.Block+model.BlockSeconds; slot += interval {
		var samples []model.Sample
		for i := range entities {
			e := &entities[i]
			if sometimes() && rng.IntN(5) == 0 {
				e.Start = slot
			}
			for _, m := range metrics {
				v, _ := e.Get(m)
				if rng.IntN(4) < int(m%5) {
					v += rng.Uint64() >> size << (m % 13)
				}
				e.Set(m, v)
				if sometimes() {
					e.Unset(m)
				}
			}
			if !sometimes() {
				samples = append(samples, *e)
			}
		}
		if err := b.Append(slot, samples); err != nil && len(samples) > 0 {
			t.Fatal(err)
		}
	}
	return mustParse(t, b.AppendChunk(nil))
}

func mustParse(t testing.TB, b []byte) chunk.Chunk {
	t.Helper()
	c, err := chunk.Parse(b)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func anyNames(chunk.Names) bool { return true }

// byColumn packs some chunks, and returns them with some columns.
func byColumn(t testing.TB, wanted chunk.ColumnSet, chunks ...chunk.Chunk) [][]byte {
	t.Helper()
	p, err := new(chunk.Converter).Pack(chunks)
	if err != nil {
		t.Fatal(err)
	}
	var r chunk.PackReader
	has, err := r.Open(p.Directory, anyNames)
	if err != nil {
		t.Fatal(err)
	}
	for id := range (has & wanted).All() {
		if err := r.Add(id, p.Columns[id]); err != nil {
			t.Fatal(err)
		}
	}
	return slices.Collect(r.Chunks())
}

func TestColumnsAreLossless(t *testing.T) {
	var converter chunk.Converter
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 0))
		chunks := []chunk.Chunk{unevenChunk(t, rng, "a"), unevenChunk(t, rng, "b"), unevenChunk(t, rng, "c")}
		packed := byColumn(t, chunk.AllColumns, chunks...)
		for i, c := range chunks {
			got, err := converter.Rows(mustParse(t, packed[i]))
			if err != nil || !bytes.Equal(got, c.Append(nil)) {
				t.Fatalf("seed %d: chunk %d differs, with the error %v", seed, i, err)
			}
		}
	}
}

func TestBothFormatsHaveTheSameTables(t *testing.T) {
	var d chunk.Decoder
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 1))
		rows := unevenChunk(t, rng, "a")
		columns := []model.Metric{model.Metric(rng.IntN(8)), model.Metric(rng.IntN(8))}
		q := model.Query{Metrics: model.MetricsOf(columns...), From: 8800 + rng.Int64N(600), To: 9500 + rng.Int64N(600)}
		if seed%2 == 0 {
			q.Container = "app"
		}
		d.Only(q.Metrics, func(name string) bool { return q.Container == "" || name == q.Container })
		want := fmt.Sprint(d.Tables(rows, columns, q.From, q.To))
		got := fmt.Sprint(d.Tables(mustParse(t, byColumn(t, chunk.ColumnsOf(&q), rows)[0]), columns, q.From, q.To))
		if got != want {
			t.Fatalf("seed %d: got %s, want %s", seed, got, want)
		}
	}
}

// A chunk that decodes must keep its rows when it is packed again.
func FuzzColumns(f *testing.F) {
	for seed := range uint64(12) {
		f.Add(byColumn(f, 0x19_00000019, unevenChunk(f, rand.New(rand.NewPCG(seed, 2)), "a"))[0])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := chunk.Parse(b)
		if err != nil || !chunk.IsByColumn(b) {
			return
		}
		_, _ = new(chunk.Decoder).Tables(c, []model.Metric{model.Usage, model.Measured}, 0, math.MaxInt64)
		_ = new(chunk.Decoder).Runs(&c, &chunk.RunRequest{
			Columns: []model.Metric{model.Usage, model.Measured}, To: math.MaxInt64, Buffer: new(chunk.RunBuffer),
			Visit: func(name string, runs []chunk.Run) error {
				if slices.ContainsFunc(runs, func(r chunk.Run) bool { return r.Len == 0 || r.Has == 0 }) {
					t.Errorf("%q has an empty run", name)
				}
				return nil
			},
		})
		var converter chunk.Converter
		want, err := converter.Rows(c)
		if err != nil {
			return
		}
		got, err := converter.Rows(mustParse(t, byColumn(t, chunk.AllColumns, mustParse(t, want))[0]))
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("got %x, %v; want %x", got, err, want)
		}
	})
}

func FuzzPackReader(f *testing.F) {
	rng := rand.New(rand.NewPCG(1, 3))
	p, err := new(chunk.Converter).Pack([]chunk.Chunk{unevenChunk(f, rng, "a"), unevenChunk(f, rng, "b")})
	if err != nil {
		f.Fatal(err)
	}
	for _, column := range p.Columns[:4] {
		f.Add(p.Directory, column)
	}
	f.Fuzz(func(t *testing.T, directory, column []byte) {
		var r chunk.PackReader
		if _, err := r.Open(directory, anyNames); err != nil || r.Add(0, column) != nil {
			return
		}
		for b := range r.Chunks() {
			_, _ = new(chunk.Converter).Rows(mustParse(t, b))
		}
	})
}

// The working set is encoded relative to the usage.
func TestWorkingSetWithoutUsage(t *testing.T) {
	b := chunk.NewBuilder(chunk.Header{Resolution: 15 * time.Second})
	b.Without = model.MetricsOf(model.Usage)
	var s model.Sample
	s.Set(model.Usage, 9000)
	s.Set(model.WorkingSet, 5000)
	if err := b.Append(0, []model.Sample{s}); err != nil {
		t.Fatal(err)
	}
	tables, err := new(chunk.Decoder).Tables(mustParse(t, b.AppendChunk(nil)), []model.Metric{model.WorkingSet}, 0, 0)
	if err != nil || tables[0].Values[0] != 5000 {
		t.Errorf("got %v, %v; want 5000", tables, err)
	}
}
