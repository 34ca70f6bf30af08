package chunk

import "bytes"

// OwnColumns is the set of the columns of pods themselves. All other columns belong to containers.
const OwnColumns = AllColumns &^ (1<<ownColumns - 1)

// A packedEntity describes an entity of a chunk by column, without its values.
type packedEntity struct {
	name  []byte
	start int64 // relative to the block, in seconds
	slots bitmap
	// complete has the columns with a value in each of the slots. It is set only for containers.
	complete ColumnSet
}

// SumNeeds reports whether the sums of the selected chunks depend on some of [OwnColumns]; see model.Query.Sum. The columns of
// the containers must have been added, and no others.
//
// The result assumes that no other chunk has the same pod name and slot, because a container of that chunk could replace
// the container that has the values.
func (r *PackReader) SumNeeds(own ColumnSet) bool {
	for b := range r.Chunks() {
		if !r.readEntities(b) || !isCovered(r.entities, own>>ownColumns) {
			return true
		}
	}
	return false
}

// readEntities sets r.entities to the entities of a chunk without own columns, and reports whether they are valid.
func (r *PackReader) readEntities(b []byte) (isValid bool) {
	c, _, _ := Peek(b) // Open has checked the header.
	in := input{all: c.body}
	list := input{all: in.string()}
	r.entities = r.entities[:0]
	for list.more() {
		if len(r.entities) == maxEntities {
			return false
		}
		var e packedEntity
		e.name = list.string()
		e.start = int64(unzigzag(list.uvarint()))
		e.slots = list.string()
		r.entities = append(r.entities, e)
	}
	for in.more() {
		id := in.byte()
		column := input{all: in.string()}
		for i := range r.entities {
			e := &r.entities[i]
			if len(e.name) == 0 {
				continue
			}
			strip := column.string()
			if len(strip) > 0 && strip[0]&partialFlag == 0 {
				e.complete |= 1 << id
			}
		}
	}
	return !in.failed && !list.failed
}

// isCovered reports whether one container makes the pod's own values of some metrics irrelevant to their sum. columns has
// the containers' columns of these metrics.
func isCovered(all []packedEntity, columns ColumnSet) bool {
	for i := range all {
		container := &all[i]
		if len(container.name) == 0 || columns&^container.complete != 0 {
			continue
		}
		if container.coversAll(all[:i]) && container.coversAll(all[i+1:]) {
			return true
		}
	}
	return false
}

// coversAll reports whether a container counts in each slot that the pod itself has among some other entities.
func (e *packedEntity) coversAll(others []packedEntity) bool {
	for i := range others {
		other := &others[i]
		if bytes.Equal(other.name, e.name) { // After a restart, its rows may replace those of e.
			return false
		}
		if len(other.name) > 0 {
			continue
		}
		hasSlots := len(e.slots) == 0 || bytes.Equal(e.slots, other.slots)
		if !hasSlots || other.start > e.start { // A sum has the latest start time of its parts.
			return false
		}
	}
	return true
}
