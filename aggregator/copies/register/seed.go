package register

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

// Seed stores a register that began at since, in Unix seconds, and has nodes that have departed. It
// is for simulations of the past.
func Seed(ctx context.Context, store sharedstate.Store, since int64, departed []*Node) error {
	s := &state{entries: map[string]entry{}, since: since}
	for _, n := range departed {
		machine, err := json.Marshal(n.Machine)
		if err != nil {
			return fmt.Errorf("encode the machine of %s: %w", n.Name, err)
		}
		end := n.Periods.Bounds().To
		s.entries[n.Name] = entry{
			sampled: n.Periods, seen: end, gone: end, retention: n.Retention,
			machine: string(machine), address: n.Address, copied: n.Copied,
		}
	}
	content, err := encode(s, sharedstate.MaxContent)
	if err != nil {
		return err
	}
	_, version, err := store.Load(ctx)
	if err != nil {
		return err
	}
	return store.Save(ctx, content, version)
}
