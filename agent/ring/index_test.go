package ring

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// packedBlock returns a closed block with one slot. It has 100 pods in the namespaces ns-0 to ns-9, and so four packs.
func packedBlock() closedBlock {
	scrape := at(t0, 100)
	for i := range scrape.Groups[1:] {
		scrape.Groups[1+i].Pod.Namespace = fmt.Sprint("ns-", i/10)
	}
	b := newBlock(1, t0, 15*time.Second)
	b.append(t0, scrape)
	closed := b.closed()
	closed.pack()
	return closed
}

func TestIndexSelectsDirectories(t *testing.T) {
	closed := packedBlock()
	closed.buildIndex()
	var anywhere *model.Selector
	for _, c := range []struct {
		name  string
		query model.Query
		want  []uint16
	}{
		{"all namespaces", model.Query{}, []uint16{0, 1, 2, 3}},
		{"within a pack", model.Query{Namespace: "ns-4"}, []uint16{1}},
		{"across packs", model.Query{Namespace: "ns-3"}, []uint16{0, 1}},
		{"before all packs", model.Query{Namespace: "a"}, nil},
		{"after all packs", model.Query{Namespace: "z"}, nil},
		{"a list", model.Query{Where: anywhere.And(model.NamespaceLabel, []string{"ns-8", "ns-0"})}, []uint16{0, 2}},
		{"alternatives", model.Query{Where: model.Select(model.Matching(model.NamespaceLabel, "ns-8|ns-0"))}, []uint16{0, 2}},
		{"a pattern", model.Query{Where: model.Select(model.Matching(model.NamespaceLabel, ".*8"))}, []uint16{0, 1, 2, 3}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := packScan{index: closed.info.index}
			if err := s.readDirectories(closed.entries, &c.query); err != nil {
				t.Fatal(err)
			}
			var got []uint16
			for _, d := range s.directories {
				got = append(got, d.number)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("read the directories %v, want %v", got, c.want)
			}
		})
	}
}

func TestDamagedBlockHasNoIndex(t *testing.T) {
	truncate := func(name []byte) func(*closedBlock) {
		return func(b *closedBlock) {
			i := slices.IndexFunc(b.entries, func(e entry) bool { return slices.Equal(e.name(), name) })
			value := b.entries[i].value
			b.entries[i].value = value[:len(value)-1]
		}
	}
	for name, damage := range map[string]func(*closedBlock){
		"the node's chunk": truncate([]byte(nodePrefix)),
		"a directory":      truncate(directoryName(1)),
		"a lost entry":     func(b *closedBlock) { b.info.Lost = 1 },
	} {
		t.Run(name, func(t *testing.T) {
			closed := packedBlock()
			damage(&closed)
			closed.buildIndex()
			if closed.info.index != nil {
				t.Error("the block has an index")
			}
		})
	}
}

func TestIndexFollowsTheStore(t *testing.T) {
	cfg := config(vfs.NewMem())
	r := open(t, cfg)
	mustAppend(t, r, slots(t0, 2*60+1)...)
	check := func(when string, packs int) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(r.stored) != 2 {
			t.Fatalf("%s: %d blocks, want 2", when, len(r.stored))
		}
		for _, b := range r.stored {
			header, _, err := chunk.Peek(b.index.slots)
			if err != nil || header.Block != b.Start || len(b.index.packs) != packs {
				t.Errorf("%s: the block of %d has the slots of %d (%v) and %d packs", when, b.Start, header.Block, err, len(b.index.packs))
			}
		}
	}
	reopen := func(format chunk.Format) {
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
		cfg.Format = format
		r = open(t, cfg)
	}
	check("written", 1)
	reopen(chunk.Columns)
	check("reopened", 1)
	reopen(chunk.Rows)
	check("rewritten", 0)
}
