package ring

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// In a closed block of format 2, the chunks of pods are in packs, in the order of their names; see [chunk.Pack]. The chunk of
// the node and the extension chunks are few, and stay as they are. The names of a pack's entries are:
//
//	\xff d <uint16 number of the pack>             its directory
//	\xff v <uint16 number of the pack> <ColumnID>  a column
//
// The directories are adjacent, because a query of all namespaces reads them all.
const (
	packLead                      = 0xff
	directoryPrefix, columnPrefix = "\xffd", "\xffv"
)

func directoryName(pack uint16) []byte {
	return binary.BigEndian.AppendUint16([]byte(directoryPrefix), pack)
}

func columnName(pack uint16, id chunk.ColumnID) []byte {
	return append(binary.BigEndian.AppendUint16([]byte(columnPrefix), pack), byte(id))
}

// parsePackName is the inverse of directoryName and columnName. column is empty for a directory.
func parsePackName(name []byte) (pack uint16, column chunk.ColumnSet, ok bool) {
	if rest, found := bytes.CutPrefix(name, []byte(directoryPrefix)); found && len(rest) == 2 {
		return binary.BigEndian.Uint16(rest), 0, true
	}
	if rest, found := bytes.CutPrefix(name, []byte(columnPrefix)); found && len(rest) == 3 && rest[2] < chunk.NumColumns {
		return binary.BigEndian.Uint16(rest), 1 << rest[2], true
	}
	return 0, 0, false
}

func (e entry) isOfPack() bool { return len(e.key) > prefixSize && e.key[prefixSize] == packLead }

// isOfPod is false for the node's chunk and for extension chunks, which come first.
func (e entry) isOfPod() bool { return e.name()[0] != 0 }

func (all entryList) isPacked() bool { return len(all) > 0 && all[len(all)-1].isOfPack() }

// packed returns the entries of a block in format 2. They stay as they are if that cannot hold them.
func (all entryList) packed() entryList {
	firstPod := slices.IndexFunc(all, entry.isOfPod)
	if firstPod < 0 || all.isPacked() || len(all) > maxGroups/4 { // A pack has up to twice as many entries as chunks.
		return all
	}
	prefix := all[0].key[:prefixSize]
	result := slices.Clone(all[:firstPod])
	var converter chunk.Converter
	var number uint16
	for pods := range slices.Chunk(all[firstPod:], chunk.PackSize) {
		p, err := packOf(&converter, pods)
		if err != nil {
			return all
		}
		result = append(result, entry{slices.Concat(prefix, directoryName(number)), p.Directory})
		for id, column := range p.Columns {
			if column != nil {
				result = append(result, entry{slices.Concat(prefix, columnName(number, chunk.ColumnID(id))), column})
			}
		}
		number++
	}
	sortEntries(result)
	return result
}

func packOf(converter *chunk.Converter, pods entryList) (_ *chunk.Pack, err error) {
	chunks := make([]chunk.Chunk, len(pods))
	for i, e := range pods {
		chunks[i], err = chunk.Parse(e.value)
		if err != nil {
			return nil, err
		}
	}
	return converter.Pack(chunks)
}

// unpacked returns the entries of a block in format 1. With an error, which wraps [ErrDamaged], some chunks are missing.
func (all entryList) unpacked() (result entryList, failed error) {
	if !all.isPacked() {
		return all, nil
	}
	seq, _ := keySeq(all[0].key)
	result = slices.DeleteFunc(slices.Clone(all), entry.isOfPack)
	var converter chunk.Converter
	size := 0
	err := new(packScan).run(all, &model.Query{}, chunk.AllColumns, func(b []byte) bool {
		c, _ := chunk.Parse(b) // Its header is valid.
		rows, err := converter.Rows(c)
		size += len(rows)
		switch {
		case err != nil:
			failed = fmt.Errorf("%w: %w", ErrDamaged, err)
		case size > maxValue:
			failed = fmt.Errorf("%w: the block is too large", ErrDamaged)
		default:
			result = append(result, entry{chunkKey(seq, c.Pod), rows})
		}
		return size <= maxValue
	})
	return result, cmp.Or(failed, err)
}

// columnsOf returns the columns that a query needs of each pack.
func columnsOf(q *model.Query) chunk.ColumnSet {
	columns := chunk.ColumnsOf(q)
	containers, isListed := q.Where.Values(model.ContainerLabel)
	if isListed && slices.Equal(containers, []string{""}) {
		return columns & chunk.OwnColumns
	}
	return columns
}

// needsOnlySums reports whether a query adds up all containers of each pod, and uses only the values in packs.
func needsOnlySums(q *model.Query) bool {
	isSum := q.Sum || q.WillSum
	hasAllContainers := !q.Where.Constrains(model.ContainerLabel)
	hasExtensions := q.Metrics&model.Extended != 0
	return isSum && hasAllContainers && !hasExtensions
}

// A packScan reads the packs of blocks for one query, and reuses its memory.
type packScan struct {
	// index is the index of the block that run reads next. It may be nil.
	index *blockIndex
	// onlySums is set if that block needs only the pods' own columns on which a sum depends.
	onlySums bool

	filter      podFilter
	directories []packDirectory
	reader      chunk.PackReader
}

// reset prepares the scan for another query.
func (s *packScan) reset() {
	s.index = nil
	s.filter = podFilter{}
}

type packDirectory struct {
	number uint16
	value  []byte
}

// run calls visit with the chunk of each pod that a query selects, until it returns false. The chunk has only some columns,
// and is valid during the call. If a pack is unreadable, run reads the others and then returns its error.
func (s *packScan) run(from entryReader, q *model.Query, columns chunk.ColumnSet, visit func([]byte) bool) error {
	failed := s.readDirectories(from, q)
	selects := func(n chunk.Names) bool { return s.filter.selects(q, n) }
	for _, d := range s.directories {
		if err := s.readPack(from, d, selects, columns); err != nil {
			failed = cmp.Or(failed, err)
			continue
		}
		for b := range s.reader.Chunks() {
			if !visit(b) {
				return failed
			}
		}
	}
	return failed
}

// readDirectories sets s.directories to the packs that may have pods of a query.
func (s *packScan) readDirectories(from entryReader, q *model.Query) error {
	s.directories = s.directories[:0]
	namespaces, isRestricted := s.filter.namespaces(q)
	if s.index == nil || !isRestricted {
		return from.scan(nameRange{prefix: []byte(directoryPrefix)}, func(e entry) bool {
			s.addDirectory(e)
			return true
		})
	}
	for _, p := range s.index.packs {
		if !p.mayHave(namespaces) {
			continue
		}
		err := from.scan(nameRange{prefix: directoryName(p.number)}, func(e entry) bool {
			s.addDirectory(e)
			return false // A further step may load another block of Pebble.
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// addDirectory appends a copy of a directory to s.directories.
func (s *packScan) addDirectory(e entry) {
	n := len(s.directories)
	s.directories = slices.Grow(s.directories, 1)[:n+1]
	d := &s.directories[n]
	d.number, _, _ = parsePackName(e.name())
	d.value = append(d.value[:0], e.value...)
}

// readPack passes a pack to s.reader.
func (s *packScan) readPack(from entryReader, d packDirectory, selects func(chunk.Names) bool, wanted chunk.ColumnSet) error {
	has, err := s.reader.Open(d.value, selects)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if err := s.readColumns(from, d.number, has&wanted&^chunk.OwnColumns); err != nil {
		return err
	}
	own := has & wanted & chunk.OwnColumns
	if s.onlySums && !s.reader.SumNeeds(own) {
		return nil
	}
	return s.readColumns(from, d.number, own)
}

// readColumns adds some columns of a pack to s.reader.
func (s *packScan) readColumns(from entryReader, pack uint16, columns chunk.ColumnSet) error {
	for id := range columns.All() {
		valid := false
		err := from.scan(nameRange{prefix: columnName(pack, id)}, func(e entry) bool {
			valid = s.reader.Add(id, e.value) == nil
			return false
		})
		if err != nil {
			return err
		}
		if !valid {
			return fmt.Errorf("%w: column %d of pack %d is lost or invalid", ErrDamaged, id, pack)
		}
	}
	return nil
}
