// Package fleettest provides the collaborators of a fleet for tests in which no node has departed or has a copy.
package fleettest

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
)

// Inventory is an inventory that is ready, and has no nodes. Each expected node is then queried at its own agent.
type Inventory struct{ view *inventory.View }

// NewInventory returns the inventory of an aggregator that has just been installed.
func NewInventory() Inventory {
	return Inventory{inventory.NewView(register.NewView(time.Now().Unix(), nil))}
}

// View returns the empty view.
func (i Inventory) View() *inventory.View { return i.view }

// Wait returns at once.
func (Inventory) Wait(context.Context) error { return nil }
