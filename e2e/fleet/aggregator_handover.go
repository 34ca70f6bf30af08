package main

import (
	"context"
	"net/http"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// handoverPort stands in for the enrolment port, at which aggregators reach each other.
const handoverPort = 9810

// handoverServer returns the server from which other aggregators fetch the change logs.
func handoverServer(ctx context.Context, env app.Env, b app.Backend) (obs.Server, error) {
	listener, err := b.Listen(ctx, "handover", at(env.Config.Roster.Bind, handoverPort))
	mux := http.NewServeMux()
	mux.Handle("GET "+changelog.HandoverPath, b.Handover)
	return obs.Server{Name: "handover", Listener: listener, TLS: env.Identity.ServerConfig(identity.Aggregator), Handler: mux}, err
}
