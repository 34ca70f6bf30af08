//go:build !linux

package node

import (
	"errors"

	"github.com/rollcall-metrics/rollcall/agent/collect"
)

// readTimex needs Linux. The demo also compiles the agent on other systems.
func readTimex(*collect.Samples) error { return errors.ErrUnsupported }
