// Package alert evaluates alerting rules.
package alert

import "context"

// A Manager evaluates rules on a schedule. The methods that read its state accept a nil Manager.
type Manager struct{}

// Run evaluates the rules until ctx ends.
func (m *Manager) Run(ctx context.Context) { <-ctx.Done() }

// Groups returns the groups that a caller may see.
func (m *Manager) Groups(visible Visible) []GroupStatus { return nil }

// Alerts returns the pending and firing alerts that a caller may see.
func (m *Manager) Alerts(visible Visible) []Alert { return nil }
