package kubectl

import (
	"fmt"

	"k8s.io/client-go/rest"
)

// outageGuide describes how to reach an aggregator without the API server.
const outageGuide = "https://github.com/rollcall-metrics/rollcall/blob/main/docs/troubleshooting.md#the-api-server-is-down"

// noResponse returns the error for a request that got no response. It names the server behind host, which includes the port.
func (c *connection) noResponse(host string, cause error) error {
	switch {
	case c.isAPIServer(host):
		return fmt.Errorf("no response from the API server at %s: %w; %s", host, cause, c.outageAdvice())
	case c.server == "": // The host is a forwarded port, which does not show whether the API server or the aggregator has failed.
		return fmt.Errorf("no response through the port forwarding of the API server: %w; run the command again to reconnect", cause)
	}
	return fmt.Errorf("no response from the aggregator at %s: %w; check that it is running, and so is any kubectl port-forward or ssh tunnel to it", host, cause)
}

func (c *connection) isAPIServer(host string) bool {
	config, err := c.config().ClientConfig()
	if err != nil {
		return false
	}
	at, _, err := rest.DefaultServerUrlFor(config)
	return err == nil && at.Host == host
}

// outageAdvice ends the error for a request that has failed at the API server.
func (c *connection) outageAdvice() string {
	if c.server != "" {
		return "this command needs the API server even with --server"
	}
	return "if the API server is down, query an aggregator with --server: see " + outageGuide
}
