package fleet

import (
	"encoding/binary"
	"slices"
	"sync"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
)

// maxOperationLists limits the lists that a round keeps. Each takes about 500 bytes for an operation.
const maxOperationLists = 32

// An operationList has the operations of a request, with their encodings. It is immutable.
type operationList struct {
	eval.Request
	// indexes has the place of each distinct operation of the round in the list, or -1.
	indexes []int
}

// operationLists lets the nodes with the same operations share a list. Most nodes get only the built-in rules. It is safe for
// concurrent use.
type operationLists struct {
	mu sync.Mutex
	// lists is keyed by the indexes of the distinct operations, in two bytes each.
	lists map[string]*operationList
}

// operationsFor returns the operations to send for some tasks.
func (r *roundRun) operationsFor(tasks []sharedTask) *operationList {
	key := make([]byte, 0, 2*eval.MaxOperations)
	for _, t := range tasks {
		if r.isRepeated || !r.distinct[t.distinct].isWithdrawn() {
			key = binary.LittleEndian.AppendUint16(key, t.distinct)
		}
	}
	return r.lists.get(key, r.distinct)
}

func (l *operationLists) get(key []byte, distinct []*sharedOperation) *operationList {
	l.mu.Lock()
	defer l.mu.Unlock()
	if list := l.lists[string(key)]; list != nil {
		return list
	}
	list := &operationList{indexes: slices.Repeat([]int{-1}, len(distinct))}
	list.Operations = make([]eval.Operation, 0, len(key)/2)
	for at := 0; at < len(key); at += 2 {
		if i := binary.LittleEndian.Uint16(key[at:]); list.indexes[i] < 0 {
			list.indexes[i] = distinct[i].appendTo(&list.Request)
		}
	}
	if l.lists == nil || len(l.lists) == maxOperationLists {
		l.lists = map[string]*operationList{}
	}
	l.lists[string(key)] = list
	return list
}
