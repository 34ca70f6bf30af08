package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/web"
)

// newPage returns the command that serves the aggregator's web page on a local port.
func newPage(o *options) *cobra.Command {
	var port uint16
	c := &cobra.Command{Use: "page", Short: "Show the page in a browser, until Ctrl-C", Args: cobra.NoArgs,
		Long: "Show the page in a browser, until Ctrl-C. Meanwhile, other users of this machine\ncan open it with your permissions.",
		RunE: func(c *cobra.Command, _ []string) error {
			api, stop, err := o.connection.open(c.Context())
			if err != nil {
				return err
			}
			defer stop()
			listener, err := listenLocally(c.Context(), port)
			if err != nil {
				return err
			}
			fmt.Fprintf(o.out, "Open http://%s/ in a browser.\n", listener.Addr())
			return o.connection.servePage(c.Context(), listener, api)
		}}
	addPort(c, &port)
	return c
}

func addPort(c *cobra.Command, port *uint16) {
	c.Flags().Uint16Var(port, "port", 8000, "the port on 127.0.0.1; 0 selects a free port")
}

func listenLocally(ctx context.Context, port uint16) (net.Listener, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(port))))
	if err != nil {
		return nil, fmt.Errorf("--port: %w", err)
	}
	return listener, nil
}

// servePage proxies a browser's requests to the aggregator until ctx ends.
func (c *connection) servePage(ctx context.Context, listener net.Listener, api *client.Client) error {
	to, err := url.Parse(api.API)
	if err != nil {
		return err
	}
	proxy := &httputil.ReverseProxy{
		Transport: api.HTTP.Transport,
		Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(to) },
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, c.noResponse(to.Host, err).Error(), http.StatusBadGateway)
		},
	}
	return serveLocally(ctx, listener, web.WithCluster(c.contextName(), proxy))
}

// contextName returns the kubeconfig's context, or "" if the connection does not use its cluster.
func (c *connection) contextName() string {
	config, err := c.config().RawConfig()
	if err != nil || c.server != "" {
		return ""
	}
	return cmp.Or(c.overrides.Context.Cluster, c.overrides.CurrentContext, config.CurrentContext)
}

// serveLocally serves a browser on this machine until ctx ends.
func serveLocally(ctx context.Context, listener net.Listener, next http.Handler) error {
	handler := obs.CheckHost(next, "open http://"+listener.Addr().String()+"/")
	return obs.Serve(ctx, slog.New(slog.DiscardHandler), obs.Server{
		Name: "page", Listener: listener, Handler: handler,
		ReadHeaderTimeout: timeout, Grace: time.Second, MaxHeaderBytes: http.DefaultMaxHeaderBytes,
	})
}
