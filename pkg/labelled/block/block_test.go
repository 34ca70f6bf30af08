package block

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

func example() *Builder {
	const start = 946684800
	sample, b := labelledtest.Sample, &Builder{}
	batches := []labelled.Batch{
		labelledtest.Batch(labelled.Proc, start+3, 15*time.Second, sample("cpu", 1, "mode", "idle"), sample("load", 0.5)),
		labelledtest.Batch(labelled.Proc, start+18, 15*time.Second, sample("cpu", 2.5, "mode", "idle"), sample("cpu", 7, "mode", "user")),
		labelledtest.Batch(labelled.Proc, start+33, 15*time.Second, sample("load", 1)),
		labelledtest.Batch(labelled.Kubelet, start+40, time.Minute),
	}
	batches[2].Dropped, batches[3].Err = []string{"cpu"}, errors.New("status 403")
	for _, batch := range batches {
		b.Add(&batch, start-60)
	}
	return b
}

const exampleText = `{proc 15s [{946684800 946684845}] [{946684800 946684845}] map[cpu:[{946684830 946684845}]]  []} 946684803000 946684740
{kubelet 1m0s [{946684800 946684860}] [] map[] status 403 []} 0 946684740
proc {__name__="cpu", mode="idle"} [{946684803000 1} {946684818000 2.5}]
proc {__name__="cpu", mode="user"} [{946684803000 NaN} {946684818000 7}]
proc {__name__="load"} [{946684803000 0.5} {946684818000 NaN} {946684833000 1}]
`

// describe decodes all of a block.
func describe(encoded []byte) (text string, failed error) {
	b, err := Open(bytes.NewReader(encoded), int64(len(encoded)))
	if err != nil {
		return "", err
	}
	for _, r := range b.Records() {
		text += fmt.Sprintln(r.Collection, r.First, r.Since)
	}
	err = b.Select(new(Scanner), func(s Series) {
		points, err := s.Chunk.AppendPoints(nil)
		text, failed = text+fmt.Sprintln(s.Source, s.Labels, points), errors.Join(failed, err)
	})
	return text, errors.Join(failed, err)
}

func encode(t testing.TB, b *Builder) []byte {
	t.Helper()
	encoded, err := b.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

// The recorded block must never change: agents have such blocks on their disks.
func TestFormat(t *testing.T) {
	encoded := encode(t, example())
	recorded, err := os.ReadFile("testdata/format1.block")
	if err != nil {
		t.Fatal(err)
	}
	for name, block := range map[string][]byte{"recorded": recorded, "encoded": encoded} {
		if got, err := describe(block); err != nil || got != exampleText {
			t.Errorf("%s: %v\n%s", name, err, got)
		}
	}
}

func TestDamage(t *testing.T) {
	encoded := encode(t, example())
	for i := range encoded {
		if _, err := describe(encoded[:i]); !errors.Is(err, ErrInvalid) {
			t.Errorf("cut at %d: %v", i, err)
		}
		damaged, want := slices.Clone(encoded), ErrInvalid
		if damaged[i] ^= 0x10; i == 0 {
			want = ErrFormat
		}
		if _, err := describe(damaged); !errors.Is(err, want) {
			t.Errorf("a wrong bit at %d: %v", i, err)
		}
	}
}

func TestLongLabelsDropTheMetric(t *testing.T) {
	b, sample := &Builder{}, labelledtest.Sample
	b.Add(new(labelledtest.Batch(labelled.Proc, 900, time.Minute, sample("a", 1), sample("a", 1, "x", strings.Repeat("x", MaxLabelBytes)), sample("b", 1))), 900)
	if got, err := describe(encode(t, b)); err != nil || !strings.Contains(got, "map[a:[{900 960}]]") || strings.Contains(got, `"a"`) || !strings.Contains(got, `"b"`) {
		t.Errorf("%v\n%s", err, got)
	}
}

// A countingReader counts the bytes that are read.
type countingReader struct {
	*bytes.Reader
	count int
}

func (r *countingReader) ReadAt(b []byte, at int64) (int, error) {
	r.count += len(b)
	return r.Reader.ReadAt(b, at)
}

func TestSelectReadsOnlyItsSections(t *testing.T) {
	const n = 100 * sectionSeries
	samples := make([]labelled.Sample, n)
	for i := range samples {
		samples[i] = labelledtest.Sample("m", float64(i), "a", fmt.Sprintf("%03d", i/100), "b", fmt.Sprintf("%02d", i%100))
	}
	builder := &Builder{}
	builder.Add(new(labelledtest.Batch(labelled.Proc, 900, time.Minute, samples...)), 900)
	encoded := encode(t, builder)
	for _, from := range []int{0, sectionSeries - 1, sectionSeries, n / 2, n - 201} {
		in := &countingReader{Reader: bytes.NewReader(encoded)}
		b, err := Open(in, int64(len(encoded)))
		if err != nil {
			t.Fatal(err)
		}
		f := Filter{From: Key{"m", samples[from].Labels}, Until: &Key{"m", samples[from+200].Labels}}
		var got []Key
		if err := b.Select(&Scanner{Filter: f}, func(s Series) { got = append(got, s.Key) }); err != nil {
			t.Fatal(err)
		}
		if len(got) != 200 || got[0].Compare(f.From) != 0 || in.count > len(encoded)/5 {
			t.Errorf("from %d: %d series from %d of %d bytes", from, len(got), in.count, len(encoded))
		}
	}
}

const validHead = `[{"source":"proc","interval":15000000000,"enabled":[{"from":0,"to":15}]}]`

// assemble returns a block with correct checksums and one section, whose metric and source are the
// first two symbols.
func assemble(head, symbols, section string) []byte {
	var e encoder
	all := strings.Split(symbols, ",")
	index := binary.AppendUvarint(nil, uint64(len(all)))
	for _, s := range all {
		index = appendString(index, []byte(s))
	}
	part := e.appendPart(nil, []byte(section))
	index = binary.AppendUvarint(append(index, 0, 1), uint64(len(part)))
	return append(e.appendPart(e.appendPart([]byte{format}, []byte(head)), index), part...)
}

const (
	validSymbols = "m,proc,__name__,x"
	validSeries  = "\x01\x02\x00\x02\x00\x00"
)

func TestLimits(t *testing.T) {
	if _, err := describe(assemble(validHead, validSymbols, validSeries)); err != nil {
		t.Fatal(err)
	}
	for name, block := range map[string][]byte{
		"large head":       assemble(validHead+strings.Repeat(" ", maxHead), validSymbols, ""),
		"no interval":      assemble(`[{"source":"proc","enabled":[{"from":0,"to":15}]}]`, validSymbols, ""),
		"many symbols":     assemble(validHead, validSymbols+strings.Repeat(",", maxSymbols), ""),
		"unknown symbol":   assemble(validHead, validSymbols, "\x01\x02\x09\x02\x00\x00"),
		"another metric":   assemble(validHead, validSymbols, "\x01\x02\x03\x02\x00\x00"),
		"repeated label":   assemble(validHead, validSymbols, "\x02\x02\x00\x02\x00\x02\x00\x00"),
		"long labels":      assemble(validHead, validSymbols+strings.Repeat("x", MaxLabelBytes), "\x02\x02\x00\x03\x03\x02\x00\x00"),
		"chunk too short":  assemble(validHead, validSymbols, "\x01\x02\x00\x01\x00"),
		"points missing":   assemble(validHead, validSymbols, "\x01\x02\x00\x02\x00\x05"),
		"too many points":  assemble(validHead, validSymbols, "\x01\x02\x00\x02\xff\xff"),
		"repeated time":    assemble(validHead, validSymbols, "\x01\x02\x00\x0d\x00\x02"+strings.Repeat("\x00", 11)),
		"chunk beyond end": assemble(validHead, validSymbols, "\x01\x02\x00\x03\x00\x00"),
	} {
		if _, err := describe(block); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// FuzzDecode also varies the parts behind correct checksums, which random bytes would never pass.
func FuzzDecode(f *testing.F) {
	f.Add(encode(f, example()), validHead, validSymbols, validSeries)
	_ = example().Select(new(Scanner), func(s Series) {
		f.Add([]byte{format}, validHead, validSymbols, string(appendString([]byte("\x02\x02\x00\x03\x03"), s.Chunk)))
	})
	f.Fuzz(func(t *testing.T, raw []byte, head, symbols, section string) {
		for _, block := range [][]byte{raw, assemble(head, symbols, section)} {
			if _, err := describe(block); err != nil && !errors.Is(err, ErrInvalid) && !errors.Is(err, ErrFormat) {
				t.Fatal(err)
			}
		}
	})
}
