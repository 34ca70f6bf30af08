package export

import (
	"slices"
	"sync"

	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

// marks implements [remotewrite.Marks] in memory, from where the exporter shares them. See [report] for the fields.
type marks struct {
	mu      sync.Mutex
	mark    remotewrite.Mark
	earlier [3]remotewrite.Mark
}

func (m *marks) report() report {
	m.mu.Lock()
	defer m.mu.Unlock()
	return report{Mark: m.mark, Earlier: m.earlier}
}

// Load makes a store the current one.
func (m *marks) Load(store string) (remotewrite.Mark, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := append([]remotewrite.Mark{m.mark}, m.earlier[:]...)
	m.mark = remotewrite.Mark{Store: store}
	if i := slices.IndexFunc(all, func(mark remotewrite.Mark) bool { return mark.Store == store }); i >= 0 {
		m.mark = all[i]
		all = slices.Delete(all, i, i+1)
	}
	copy(m.earlier[:], all)
	return m.mark, nil
}

// Save omits the progress within a batch, because a successor may divide the batch into other groups.
func (m *marks) Save(mark remotewrite.Mark) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mark = mark
	m.mark.After = nil
	return nil
}
