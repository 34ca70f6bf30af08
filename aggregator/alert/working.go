package alert

import (
	"errors"
	"fmt"
	"time"
)

// maxStall is how long a working manager may go without publishing its state. It publishes about once a minute
// even if no rule is due, and an evaluation may take another minute.
const maxStall = 3 * time.Minute

// Working returns an error unless the manager evaluates its rules, and at most half of them fail. The failures of
// confined rules do not count, so a tenant cannot cause the error.
func (m *Manager) Working() error {
	v := m.view.Load()
	switch {
	case v.started.IsZero():
		return errors.New("the aggregator is not ready")
	case len(v.groups) == 0:
		return errors.New("no rule is loaded")
	case time.Since(v.at) > maxStall:
		return fmt.Errorf("no evaluation has finished for %v", maxStall)
	}
	var evaluated bool
	var succeeded, failed int
	for _, g := range v.groups {
		evaluated = evaluated || !g.Evaluated.IsZero()
		for _, r := range g.Rules {
			switch {
			case g.Namespace != "" || r.Alert == "":
			case r.Health == OK:
				succeeded++
			case r.Health == Failing:
				failed++
			}
		}
	}
	// With long intervals, the first evaluation may be hours away.
	if !evaluated && time.Since(v.started) < 2*DefaultInterval {
		return errors.New("no rule has been evaluated yet")
	}
	if failed > succeeded {
		return fmt.Errorf("%d of %d alerting rules fail", failed, failed+succeeded)
	}
	return nil
}
