package app

import (
	"context"

	"github.com/rollcall-metrics/rollcall/aggregator/api/promcompat"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// serveCompat adds the server of --prometheus-compat-listen, unless that is off.
func (a *Aggregator) serveCompat(ctx context.Context, cfg promcompat.Config, s obs.Server) (err error) {
	if cfg.Listen == "" {
		return nil
	}
	s.Listener, err = a.listen(ctx, "--prometheus-compat-listen", cfg.Listen)
	switch {
	case err == nil:
		a.servers = append(a.servers, s)
	case cfg.Optional():
		a.log.Warn("metrics of metrics-server-prom are not served; set --prometheus-compat-listen to another address, or to nothing", "err", err)
		return nil
	}
	return err
}
