package export

import (
	"sync"

	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

// marks implements [remotewrite.Marks] in memory, from where the exporter shares them. See [report] for the fields.
type marks struct {
	mu      sync.Mutex
	mark    remotewrite.Mark
	earlier remotewrite.EarlierMarks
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
	m.mark = m.earlier.Switch(m.mark, store)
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
