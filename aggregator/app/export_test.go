package app

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

// Handlers returns the handlers of the servers, by name.
func (a *Aggregator) Handlers() map[string]http.Handler {
	all := map[string]http.Handler{}
	for _, s := range a.servers {
		all[s.Name] = s.Handler
	}
	return all
}

func (a *Aggregator) CallerRoutes() *routes          { return a.callers }
func (a *Aggregator) Registry() *prometheus.Registry { return a.registry }
func (a *Aggregator) RosterConfig() roster.Config    { return a.members.cfg }

// SkipRestore lets an aggregator that is not run serve its alerts.
func (a *Aggregator) SkipRestore() { a.restored = func() bool { return true } }
